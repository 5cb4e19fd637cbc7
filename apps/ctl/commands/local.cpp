// troupectl local: the arguments of the commands that run and disturb a cluster on this machine.
#include <algorithm>
#include <array>
#include <iostream>
#include <random>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/local/advice.hpp"
#include "apps/ctl/local/chaos.hpp"
#include "apps/ctl/local/faults.hpp"
#include "apps/ctl/local/launcher.hpp"

namespace troupe::apps {
namespace {

struct local_arguments {
  const CLI::App* parsed = nullptr;
  local::cluster_layout layout;
  local::remembered_options remembered;
  std::string node;
  int seconds = 60;
  std::optional<std::uint32_t> seed;
};

/// An option of the launcher selects its cluster. Otherwise the endpoints do, as for any command.
std::vector<std::string> launcher_names(const session& s, const local_arguments& given) {
  const auto has = [&](const char* option) { return given.parsed->count(option) > 0; };
  if (has("--data-dir")) return {local::name_of_directory(given.layout.directory)};
  if (has("--http-port")) return {local::address_of_port(given.layout.http_port)};
  if (has("--peer-port")) return {local::address_of_port(given.layout.peer_port)};
  return s.client.endpoints();
}

/// Suggests other options only if they can help: not if the user has found the nodes already.
failure missing_launcher(const session& s, const std::vector<std::string>& names) {
  const auto responds = [&](const std::string& endpoint) {
    return s.client.ask(endpoint, {"GET", "/health/live", {}, {}}, std::chrono::seconds(1))
        .has_value();
  };
  const std::string missing = "found no cluster that you started with troupectl local or ./run";
  if (names == s.client.endpoints() && std::ranges::none_of(names, responds)) {
    return {exit_unreachable,
            missing + "; start one, or select it with --endpoints, --http-port or --data-dir"};
  }
  return {exit_unreachable,
          missing +
              ", and cannot disturb nodes that were started in another way; start the "
              "nodes with: troupectl local --nodes N --program PATH"};
}

outcome run_local(session& s, const local_arguments& given) {
  const auto chosen = given.parsed->get_subcommands();
  if (chosen.empty()) return local::run_launcher(s, given.layout, given.remembered);
  if (given.remembered.nodes || given.remembered.program) {
    return raft::unexpected<failure>(
        {exit_usage, "--nodes and --program only start a cluster; omit them from local " +
                         chosen.front()->get_name()});
  }
  const auto names = launcher_names(s, given);
  const auto launcher = local::find_launcher(names);
  if (!launcher) return raft::unexpected(missing_launcher(s, names));
  const auto& action = chosen.front()->get_name();
  if (action == "chaos") {
    return local::run_chaos(s, *launcher, std::chrono::seconds(given.seconds),
                            given.seed.value_or(std::random_device()()));
  }
  auto done = local::fault_injector(s, *launcher).apply(action, given.node);
  const bool lasts = action == "kill" || action == "pause" || action == "isolate";
  if (!done || !lasts || s.output == output_format::json) return done;
  if (const auto nodes = local::send_command(*launcher, "status")) {
    std::cerr << "to bring the node back: " << local::command_line(*nodes, "heal") << '\n';
  }
  return done;
}

std::string check_local_node(const std::string& text) {
  const bool is_id = text.size() <= 5 && text.find_first_not_of("0123456789") == std::string::npos;
  const bool is_leader = text.starts_with(local::leader_prefix) && text != local::leader_prefix;
  return is_id || is_leader ? "" : "must be a node id or leader:NAME, as in 2 or leader:kv";
}

void add_fault_commands(CLI::App& parent, local_arguments& given) {
  constexpr std::array<std::pair<const char*, const char*>, 5> faults{
      {{"kill", "crash a node with SIGKILL"},
       {"pause", "freeze a node with SIGSTOP"},
       {"resume", "let a paused node continue"},
       {"restart", "kill a node if it runs, and start it with its data"},
       {"isolate", "cut a node off from the other nodes, but not from clients"}}};
  for (const auto& [name, help] : faults) {
    parent.add_subcommand(name, help)
        ->add_option("node", given.node, "a node id, or leader:NAME for a group's or app's leader")
        ->required()
        ->check(check_local_node);
  }
  parent.add_subcommand("heal", "reconnect, resume and start all nodes");
  auto* chaos =
      parent.add_subcommand("chaos", "apply random faults, then check health and compare replicas");
  chaos->add_option("--seconds", given.seconds, "how long to apply faults (default 60)")
      ->check(CLI::Range(0, 1'000'000));
  chaos->add_option("--seed", given.seed, "the same seed gives the same faults (default: random)");
  chaos->footer(
      "Kills, pauses, isolates or restarts one node at a time, and heals the cluster\n"
      "at the end or after Ctrl-C. Exits with 0 only if the cluster has recovered from\n"
      "every step, no node has exited by itself, no replicas have differed, and doctor\n"
      "finds no fault. Your load may go on meanwhile.");
}

}  // namespace

void add_local_command(CLI::App& app, command& selected) {
  const auto [parent, arguments] =
      add_command(app, "local", "run a cluster on this machine until Ctrl-C", selected, run_local);
  arguments->parsed = parent;
  auto& layout = arguments->layout;
  parent
      ->add_option("--nodes", arguments->remembered.nodes,
                   "number of nodes (default: as in --data-dir, or else 3)")
      ->check(CLI::Range(1, local::node_count_max));
  parent->add_option("--program", arguments->remembered.program,
                     "path of your own server (default: as in --data-dir, or else trouped)");
  // The gRPC ports are 1000 above the HTTP ports.
  const CLI::Range ports(1, 64'533);
  parent->add_option("--data-dir", layout.directory,
                     "directory for data and logs, kept across restarts (default troupe-data)");
  parent
      ->add_option("--http-port", layout.http_port,
                   "node 1's HTTP port; the others follow (default 8101)")
      ->check(ports);
  parent
      ->add_option("--peer-port", layout.peer_port,
                   "node 1's peer port; the others follow (default 7101)")
      ->check(ports);
  parent->add_flag("--joined-nodes", layout.starts_joined_nodes,
                   "also start nodes that joined later and have their data in --data-dir");
  parent->require_subcommand(0, 1);
  add_fault_commands(*parent, *arguments);
  parent->footer(
      "The data directory remembers --nodes and --program.\n"
      "Without a program, runs the server that TROUPED names, or the trouped beside troupectl.\n"
      "The nodes read further settings from TROUPE_ variables.\n"
      "A worker may extend its schema without a new version, unless "
      "TROUPE_DEVELOPMENT=false.\n"
      "The subcommands act on the running local cluster that has --data-dir, --http-port or "
      "--endpoints.\n\n"
      "They return when each group with a quorum has a leader and the nodes that they\n"
      "brought back are ready, and exit with 1 after 30 s or a longer --timeout.\n"
      "Losing the quorum is no error. They print the pause of each group's writes;\n"
      "clients may need longer to leave a paused node. With --auth, that report,\n"
      "leader:NAME and chaos need an administrator's token.\n\n"
      "An isolated node stays isolated through a restart. To isolate nodes, the\n"
      "launcher relays their peer ports. So Ctrl-Z cuts all links, and a local cluster\n"
      "is not suitable for benchmarks.");
}

}  // namespace troupe::apps
