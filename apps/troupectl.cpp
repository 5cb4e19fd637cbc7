// troupectl: shows and changes a cluster from the command line, over its HTTP interface.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <iostream>
#include <memory>

#include "actors/tls/context.hpp"
#include "apps/ctl/access_files.hpp"
#include "apps/ctl/command_tree.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/endpoints.hpp"
#include "apps/ctl/nacos_module.hpp"
#include "apps/ctl/release_check.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/standard_output.hpp"
#include "codec/release.hpp"
#include "codec/saved_text.hpp"

namespace {

using namespace troupe::apps;

struct arguments {
  std::string endpoints = "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103";
  std::string output = "table";
  double timeout_s = 10;
  std::string token;
  std::string token_file;
  std::string tls_authority;
};

std::string check_endpoints(const std::string& text) {
  const auto endpoints = read_endpoints(text);
  return endpoints ? "" : endpoints.error();
}

void describe(CLI::App& app, arguments& given) {
  app.name("troupectl");
  app.description(
      "Inspect and manage a cluster of Troupe, an actor server that can also replace Nacos.");
  app.set_version_flag("--version", "troupectl " + troupe::codec::release_version() + " (commit " +
                                        troupe::codec::release_commit() + ")");
  app.add_option("--endpoints", given.endpoints,
                 "HTTP addresses of nodes, host:port,https://host:port; tried in turn\n"
                 "(default 127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103)")
      ->envname("TROUPE_ENDPOINTS")
      ->check(check_endpoints);
  app.add_option("--output", given.output, "table or json (default table)")
      ->check(CLI::IsMember({"table", "json"}));
  app.add_option("--timeout", given.timeout_s, "request timeout in seconds (default 10)")
      ->check(CLI::Range(0.1, 3600.0));
  app.add_option("--token", given.token,
                 "access token for nodes that run with --auth; see \"troupectl login\"")
      ->envname("TROUPE_TOKEN");
  app.add_option("--token-file", given.token_file,
                 "file whose first line is the token; read again for each request")
      ->envname("TROUPE_TOKEN_FILE");
  app.add_option("--tls-authority", given.tls_authority,
                 "CA file to trust instead of the system's CAs; makes https:// the default\n"
                 "scheme of endpoints")
      ->envname("TROUPE_TLS_AUTHORITY");
  app.require_subcommand(1);
  app.fallthrough();
  app.footer(
      "Exit codes: 0 success; 1 rejected, not found or version mismatch; 2 usage error; 3 no "
      "endpoint\n"
      "reachable, or a retriable failure (nothing was changed); 4 outcome unknown: a write was "
      "sent\n"
      "and may or may not have been applied.");
}

/// An option overrides the other one's variable.
void drop_overridden_token(arguments& given, const std::vector<std::string>& words) {
  const auto has = [&words](const std::string& option) {
    return std::any_of(words.begin(), std::ranges::find(words, "--"), [&](const auto& word) {
      return word == option || word.starts_with(option + '=');
    });
  };
  if (has("--token") && !has("--token-file")) given.token_file.clear();
  if (has("--token-file") && !has("--token")) given.token.clear();
}

troupe::raft::expected<std::string, std::string> token_of(const arguments& given) {
  if (!given.token_file.empty()) {
    if (given.token.empty()) return read_token_file(given.token_file);
    return troupe::raft::unexpected<std::string>(
        "both a token and a token file are given; unset TROUPE_TOKEN or TROUPE_TOKEN_FILE");
  }
  if (const auto fault = troupe::codec::decode_variable(given.token).fault) {
    return troupe::raft::unexpected("--token: " + troupe::codec::describe(*fault));
  }
  auto token = checked_token(given.token);
  if (!token) return troupe::raft::unexpected("--token: " + token.error());
  return token;
}

troupe::raft::expected<session, std::string> open_session(const arguments& given) {
  // CLI11 ignores an empty variable, which here would send passwords and tokens unencrypted.
  if (given.tls_authority.empty() && std::getenv("TROUPE_TLS_AUTHORITY") != nullptr) {
    return troupe::raft::unexpected<std::string>(
        "TROUPE_TLS_AUTHORITY is empty; name a CA file, or unset it");
  }
  const auto token = token_of(given);
  if (!token) return troupe::raft::unexpected(token.error());
  auto endpoints = read_endpoints(given.endpoints, !given.tls_authority.empty()).value();
  std::shared_ptr<troupe::actors::tls_context> tls;
  if (std::any_of(endpoints.begin(), endpoints.end(),
                  [](const auto& e) { return e.starts_with(tls_scheme); })) {
    const auto loaded = troupe::actors::tls_context::load({given.tls_authority});
    if (!loaded) return troupe::raft::unexpected("--tls-authority: " + loaded.error().message);
    tls = *loaded;
  }
  const auto timeout = std::chrono::milliseconds(std::lround(given.timeout_s * 1'000));
  cluster_client client(std::move(endpoints), timeout, *token, tls);
  client.follow(std::make_shared<access_files>(given.token_file, *token, tls));
  return session{std::move(client),
                 given.output == "json" ? output_format::json : output_format::table};
}

void add_commands(CLI::App& app, command& selected) {
  add_new_command(app, selected);
  add_local_command(app, selected);
  add_status_command(app, selected);
  add_top_command(app, selected);
  add_doctor_command(app, selected);
  add_group_commands(app, selected);
  add_member_commands(app, selected);
  add_node_commands(app, selected);
  add_placement_commands(app, selected);
  add_actor_commands(app, selected);
  add_workflow_commands(app, selected);
  add_app_commands(app, selected);
  add_kv_commands(app, selected);
  add_watch_commands(app, selected);
  add_login_command(app, selected);
  add_certificates_command(app, selected);
  add_backup_command(app, selected);
  add_restore_command(app, selected);
  add_rescue_command(app, selected);
  add_erase_command(app, selected);
  add_finish_upgrade_command(app, selected);
  add_user_commands(app, selected);
  add_role_commands(app, selected);
  add_page_commands(app, selected);
  add_nacos_commands(app, selected);
}

/// The options and arguments whose empty value gives up no guarantee.
std::vector<std::string> may_be_empty() {
  return {// Data.
          "kv put value", "actor call message", "group call text", "group query text",
          "workflow start message", "workflow signal message", "namespace add --name",
          "namespace add --description",
          // Reads from the start, or without a filter.
          "kv list --prefix", "kv watch --prefix", "config list --prefix", "service list --name",
          "actor list --prefix", "workflow list --prefix", "app effects --from",
          "app dead-letters --from",
          // In Nacos, the empty name is the default one.
          "--namespace", "--group-name", "--cluster",
          // No credentials, and therefore no rights.
          "--token", "--user", "--from-user"};
}

/// One line, whatever a server said.
int complain(const std::string& message, int exit_code) {
  std::cerr << "troupectl: " << printable(message) << '\n';
  return exit_code;
}

int run(const command& selected, session s) {
  const auto releases = std::make_shared<release_check>();
  s.client.check_releases(releases);
  try {
    const auto done = selected(s);
    // A command may have taken the rejected endpoints for unreachable ones.
    const bool is_unsure = !done && done.error().exit_code == exit_outcome_unknown;
    if (const auto rejection = releases->rejection_of_all(); rejection && !is_unsure) {
      return complain(rejection->message, rejection->exit_code);
    }
    return done.has_value() ? 0 : complain(done.error().message, done.error().exit_code);
  } catch (const nlohmann::json::exception& failed) {
    return complain(std::string("unexpected response format: ") + failed.what(), exit_refused);
  }
}

int parse_and_run(int argc, char** argv) {
  CLI::App app;
  arguments given;
  command selected;
  describe(app, given);
  add_commands(app, selected);
  ignore_leading_zeros(app);
  decode_variables(app);
  reject_empty_values(app, may_be_empty());
  const auto program = describe_commands(app);
  const auto words = with_explicit_empty_values(program, {argv + 1, argv + argc});
  if (!words) return complain(words.error(), exit_usage);
  try {
    app.parse(std::vector(words->rbegin(), words->rend()));  // CLI11 expects the reverse order
    reject_invalid_variables(app);
  } catch (const CLI::ParseError& stopped) {
    const auto unknown = unknown_word(program, *words);
    const bool is_question = stopped.get_exit_code() == 0;
    if (!is_question && !unknown.empty()) return complain(unknown, exit_usage);
    return app.exit(stopped) == 0 ? 0 : exit_usage;
  }
  drop_overridden_token(given, *words);
  // These send no token, and may be about to write the file.
  const bool is_first_admin =
      app.got_subcommand("user") && app.get_subcommand("user")->got_subcommand("first-admin");
  if (app.got_subcommand("login") || is_first_admin) given.token_file.clear();
  auto opened = open_session(given);
  return opened ? run(selected, std::move(*opened)) : complain(opened.error(), exit_usage);
}

}  // namespace

int main(int argc, char** argv) {
  standard_output out;
  const int code = parse_and_run(argc, argv);
  const auto lost = out.finish();
  // What was asked for may be done, and still nobody can read so.
  return code == 0 && !lost.empty() ? complain(lost, exit_refused) : code;
}
