// commands: what troupectl can do. Each command asks the cluster, prints to stdout, and says why it
// failed; the program prints that to stderr and ends with the failure's code. Help, completion and
// manual are made from what the commands tell CLI11 of themselves: command_tree.hpp.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "apps/ctl/cluster_client.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

enum class output_format { table, json };

struct session {
  cluster_client client;
  output_format output;
};

using outcome = raft::expected<void, failure>;
using command = std::function<outcome(session&)>;

/// Adds subcommands to `app`; the one that is given on the command line puts itself into
/// `selected`.
void add_status_command(CLI::App& app, command& selected);
void add_new_command(CLI::App& app, command& selected);
void add_local_command(CLI::App& app, command& selected);
void add_top_command(CLI::App& app, command& selected);
void add_group_commands(CLI::App& app, command& selected);
void add_call_commands(CLI::App& group, command& selected);
void add_control_commands(CLI::App& group, command& selected);
void add_member_commands(CLI::App& app, command& selected);
void add_node_commands(CLI::App& app, command& selected);
void add_placement_commands(CLI::App& app, command& selected);
void add_move_command(CLI::App& group, command& selected);
void add_actor_commands(CLI::App& app, command& selected);
void add_workflow_commands(CLI::App& app, command& selected);
void add_app_commands(CLI::App& app, command& selected);
void add_app_removal(CLI::App& parent, command& selected);
void add_app_resharding(CLI::App& parent, command& selected);
void add_kv_commands(CLI::App& app, command& selected);
void add_config_commands(CLI::App& app, command& selected);
void add_service_commands(CLI::App& app, command& selected);
void add_instance_commands(CLI::App& app, command& selected);
void add_namespace_commands(CLI::App& app, command& selected);
void add_watch_commands(CLI::App& app, command& selected);
void add_login_command(CLI::App& app, command& selected);
void add_certificates_command(CLI::App& app, command& selected);
void add_backup_command(CLI::App& app, command& selected);
void add_restore_command(CLI::App& app, command& selected);
void add_rescue_command(CLI::App& app, command& selected);
void add_erase_command(CLI::App& app, command& selected);
void add_finish_upgrade_command(CLI::App& app, command& selected);
void add_import_command(CLI::App& app, command& selected);
void add_doctor_command(CLI::App& app, command& selected);
void add_user_commands(CLI::App& app, command& selected);
void add_role_commands(CLI::App& app, command& selected);
/// `app` is what they describe.
void add_page_commands(CLI::App& app, command& selected);

/// A subcommand that calls `run` with its arguments, which its options fill in.
template <class Arguments>
std::pair<CLI::App*, std::shared_ptr<Arguments>> add_command(CLI::App& parent, const char* name,
                                                             const char* help, command& selected,
                                                             outcome (*run)(session&,
                                                                            const Arguments&)) {
  const auto arguments = std::make_shared<Arguments>();
  auto* app = parent.add_subcommand(name, help);
  app->callback([&selected, arguments, run] {
    selected = [arguments, run](session& s) { return run(s, *arguments); };
  });
  return {app, arguments};
}

/// Prints the one or the other, as --output says. Always succeeds.
outcome report(const session& s, const nlohmann::json& as_json, const std::string& as_text);

/// What a command that needs a password answers without one.
outcome no_password();
/// Later requests of the session carry the token. Returns the node's answer.
raft::expected<nlohmann::json, failure> log_in_as(session& s, const std::string& user,
                                                  const std::string& password);

/// The body of a successful answer as JSON.
raft::expected<nlohmann::json, failure> send_for_json(session& s, const http_request& request);
/// JSON of an endpoint whatever the status, or null when it does not answer with any.
nlohmann::json ask_for_json(const session& s, const std::string& endpoint,
                            const std::string& target);
/// The view of a group at `target`: the leader's when it is among the endpoints, as only the leader
/// knows how far the members are; else that of any node.
raft::expected<nlohmann::json, failure> best_view(session& s, const std::string& target);
/// "/admin/v1/groups/{group}".
std::string group_target(const std::string& group);
/// A cell of a table: text without quotes, "-" for null.
std::string cell(const nlohmann::json& value);

}  // namespace troupe::apps
