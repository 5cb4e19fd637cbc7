// troupectl finish-upgrade: ends the rollback window. docs/how-to/upgrade.md.
#include <thread>

#include "apps/ctl/commands.hpp"
#include "codec/group_level.hpp"

namespace troupe::apps {
namespace {

constexpr std::chrono::milliseconds level_poll_interval{100};

/// The level is permanent once a group has committed it. Waits for all groups of one node.
outcome await_level(session& s, std::uint32_t level) {
  const auto deadline = cluster_client::clock::now() + s.client.timeout();
  for (;; std::this_thread::sleep_for(level_poll_interval)) {
    const auto listing = send_for_json(s, {"GET", "/admin/v1/groups", {}, {}});
    std::string obstacle = listing ? "" : listing.error().message;
    for (const auto& group : listing ? listing->at("groups") : nlohmann::json::array()) {
      // A group that is not founded yet has no entries.
      if (group.value("last", 0ULL) == 0 || group.value("level", level) >= level) continue;
      obstacle = "group " + cell(group.at("name")) + " is at level " + cell(group.at("level"));
    }
    if (obstacle.empty()) return {};
    if (cluster_client::clock::now() < deadline) continue;
    return raft::unexpected<failure>(
        {exit_outcome_unknown, "the level is rising, but " + obstacle +
                                   "; see troupectl status, and run the command again"});
  }
}

outcome finish_upgrade(session& s) {
  const auto raised = send_for_json(s, {"POST", "/admin/v1/level", {}, {}});
  if (!raised) return raft::unexpected(raised.error());
  const auto level = raised->at("level").get<std::uint32_t>();
  if (auto reached = await_level(s, level); !reached) return reached;
  if (level < static_cast<std::uint32_t>(codec::newest_group_level)) {
    return raft::unexpected<failure>(
        {exit_refused, "an older release runs at the endpoint, so the cluster is only at level " +
                           std::to_string(level) + "; upgrade every node first"});
  }
  return report(s, *raised,
                "the cluster is at feature level " + std::to_string(level) +
                    "; a rollback is no longer possible");
}

}  // namespace

void add_finish_upgrade_command(CLI::App& app, command& selected) {
  app.add_subcommand("finish-upgrade", "enable this release's features, and give up the rollback")
      ->footer(
          "Raises the feature level although nodes have --level-max; no restart is needed.\n"
          "Changes nothing unless every node responds and runs this release.")
      ->callback([&selected] { selected = finish_upgrade; });
}

}  // namespace troupe::apps
