// troupectl node: prepares a node for a restart or for its removal.
#include <algorithm>
#include <thread>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/doctor/verdicts.hpp"
#include "apps/ctl/placement/node_changes.hpp"
#include "apps/ctl/placement/reasons.hpp"
#include "apps/ctl/shown_text.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

struct node_arguments {
  std::uint64_t id = 0;
  bool cancels = false;
  bool returns_at_once = false;
  std::string wait;
  std::vector<std::string> ignored;

  [[nodiscard]] std::string name() const { return "node " + std::to_string(id); }
};

outcome run_drain(session& s, const node_arguments& given) {
  if (given.cancels) {
    const auto done = send_for_json(s, {"DELETE", node_target(given.id) + "/drain", {}, {}});
    if (!done) return raft::unexpected(done.error());
    return report(s, *done, given.name() + " is not draining, and can take replicas again");
  }
  const auto state = drain_node(s, given.id, !given.returns_at_once);
  if (!state) return raft::unexpected(state.error());
  return report(s, *state,
                given.name() + (state->at("done") == true ? " is drained" : " is draining"));
}

/// A number without a unit would be too easy to misread.
parsed<std::uint64_t> parse_stop_wait(const std::string& text) {
  auto ms = parse_quantity(text, unit::milliseconds, 0, 86'400'000);
  if (ms && text.find_first_not_of("0123456789. ") != std::string::npos) return ms;
  return raft::unexpected<std::string>("must be at most 24h, with a unit: 90s, 5min");
}

/// A healthy group has no leader for a moment during a transfer, so even without --wait the node
/// cannot stop only if that lasts longer.
raft::expected<nlohmann::json, failure> await_safe_stop(const session& s,
                                                        const node_arguments& given) {
  using std::chrono::milliseconds;
  constexpr milliseconds transfer_time{520};
  constexpr milliseconds quick_interval{130};
  constexpr milliseconds slow_interval{1'000};
  constexpr std::size_t tolerant_cluster_size_min = 3;
  const std::set ignored(given.ignored.begin(), given.ignored.end());
  const auto start = cluster_client::clock::now();
  const auto end = start + milliseconds(given.wait.empty() ? 0 : *parse_stop_wait(given.wait));
  for (;;) {
    auto judged = stop_verdict(s, given.id, ignored);
    const auto now = cluster_client::clock::now();
    const bool is_early = now < start + transfer_time;
    const bool is_waiting = now < end;
    if (!judged) {
      if (!is_waiting || judged.error().exit_code != exit_unreachable) return judged;
    } else if (judged->at("can_stop") == true) {
      return judged;
    } else if (!is_early) {
      const auto& size = judged->at("cluster_size");
      if (!is_waiting || (size != 0 && size < tolerant_cluster_size_min)) return judged;
    }
    std::this_thread::sleep_until(is_early ? now + quick_interval
                                           : std::min(now + slow_interval, end));
  }
}

outcome run_can_stop(session& s, const node_arguments& given) {
  const auto judged = await_safe_stop(s, given);
  if (!judged) return raft::unexpected(judged.error());
  if (judged->at("can_stop") == true) {
    const auto who = given.id == 0 ? "any one node" : given.name();
    const auto* outlook = given.ignored.empty()
                              ? "every group keeps its quorum"
                              : "only what you are removing (--ignore) may lose its quorum";
    return report(s, *judged, who + " can stop: " + outlook);
  }
  std::string text;
  for (const auto& line : wait_lines(judged->at("obstacles"))) {
    text.append(text.empty() ? "" : "\n").append(printable(line));
  }
  static_cast<void>(report(s, *judged, text));
  const auto who = given.id == 0 ? "some node" : given.name();
  return raft::unexpected<failure>({exit_refused, who + " cannot stop safely now"});
}

}  // namespace

void add_node_commands(CLI::App& app, command& selected) {
  auto* node =
      app.add_subcommand("node", "prepare a node for a restart or removal")->require_subcommand(1);
  const auto is_id = CLI::Range(std::uint64_t{1}, node_id_max);
  const auto [can_stop, asked] = add_command(
      *node, "can-stop", "exit with code 1 if a group would lose its quorum without the node",
      selected, run_can_stop);
  can_stop->add_option("id", asked->id, "id of the node (default: any one node)")->check(is_id);
  can_stop->add_option("--wait", asked->wait, "wait this long for the stop to become safe: 5min")
      ->check([](const std::string& text) {
        const auto ms = parse_stop_wait(text);
        return ms ? std::string() : ms.error();
      });
  can_stop->add_option("--ignore", asked->ignored, "apps or groups that you are removing: a,b")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->envname("TROUPE_IGNORE");
  can_stop->footer(
      "A replica counts only if it is running, ready, up to date, connected to the\n"
      "others, and can write. One whose processor has a problem counts only if the one\n"
      "that stops is no better, so that you can deploy a fix. These cases can halt a\n"
      "rollout:\n\n"
      "A group that is moving needs a majority of both its old and its new voters.\n"
      "Pause placement if balancing keeps the check from passing.\n\n"
      "If nodes have the finding workflow_version, only they may stop, so that you can\n"
      "roll back a program that lacks the code of unfinished runs.\n\n"
      "The replicas of a node whose program lacks their app or processor do not count.\n"
      "And a group that no node runs is an obstacle, because a new disk would not get\n"
      "a copy of it. To remove either on purpose, name it in --ignore. That takes\n"
      "effect once a running voter lacks the group; if it is the only obstacle before\n"
      "then, restart the first node anyway.");
  const auto [drain, given] = add_command(
      *node, "drain", "move all replicas, votes and leaders off a node, and wait for that",
      selected, run_drain);
  drain->add_option("id", given->id, "id of the node")->required()->check(is_id);
  auto* cancel = drain->add_flag("--cancel", given->cancels, "let the node take replicas again");
  drain->add_flag("--no-wait", given->returns_at_once, "start the drain and return")
      ->excludes(cancel);
  drain->footer(
      "Needs placement. Changes nothing if the other nodes cannot take the replicas. The drain\n"
      "continues if the command is interrupted, and the node stays empty until --cancel.");
}

}  // namespace troupe::apps
