// troupectl node: prepares a node for a restart or for its removal.
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/placement/node_changes.hpp"
#include "apps/ctl/placement/reasons.hpp"
#include "apps/ctl/placement/stop_check.hpp"
#include "apps/ctl/shown_text.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

struct node_arguments {
  std::uint64_t id = 0;
  bool cancels = false;
  bool returns_at_once = false;

  [[nodiscard]] std::string name() const { return "node " + std::to_string(id); }
};

outcome run_drain(session& s, const node_arguments& given) {
  if (given.cancels) {
    const auto done = send_for_json(s, {"DELETE", node_target(given.id) + "/drain", {}, {}});
    if (!done) return raft::unexpected(done.error());
    return report(s, *done, given.name() + " is not draining, and can take shards again");
  }
  const auto state = drain_node(s, given.id, !given.returns_at_once);
  if (!state) return raft::unexpected(state.error());
  return report(s, *state,
                given.name() + (state->at("done") == true ? " is drained" : " is draining"));
}

outcome run_can_stop(session& s, const node_arguments& given) {
  const auto judged = check_node_stop(s, given.id);
  if (!judged) return raft::unexpected(judged.error());
  if (judged->at("can_stop") == true) {
    return report(s, *judged, given.name() + " can stop: every group keeps its quorum");
  }
  std::string text;
  for (const auto& line : wait_lines(judged->at("obstacles"))) {
    text.append(text.empty() ? "" : "\n").append(printable(line));
  }
  static_cast<void>(report(s, *judged, text));
  return raft::unexpected<failure>({exit_refused, given.name() + " cannot stop safely now"});
}

}  // namespace

void add_node_commands(CLI::App& app, command& selected) {
  auto* node =
      app.add_subcommand("node", "prepare a node for a restart or removal")->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, decltype(&run_drain) run) {
    auto added = add_command(*node, name, help, selected, run);
    added.first->add_option("id", added.second->id, "id of the node")
        ->required()
        ->check(CLI::Range(std::uint64_t{1}, node_id_max));
    return added;
  };
  add("can-stop", "exit with code 1 if a group would lose its quorum without the node",
      run_can_stop);
  const auto [drain, given] =
      add("drain", "move all shards, votes and leaders off a node, and wait for that", run_drain);
  auto* cancel = drain->add_flag("--cancel", given->cancels, "let the node take shards again");
  drain->add_flag("--no-wait", given->returns_at_once, "start the drain and return")
      ->excludes(cancel);
  drain->footer(
      "Needs placement. Changes nothing if the other nodes cannot take the replicas. The drain\n"
      "continues if the command is interrupted, and the node stays empty until --cancel.");
}

}  // namespace troupe::apps
