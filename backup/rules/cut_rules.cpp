#include "backup/rules/cut_rules.hpp"

#include <algorithm>

namespace troupe::groups {

bool may_have_peers(const std::vector<std::string>& selection,
                    const std::vector<codec::backup_app>& apps) {
  std::size_t groups = 0;
  for (const auto& name : selection) {
    const auto app = std::ranges::find(apps, name, &codec::backup_app::name);
    if (app != apps.end() && app->is_kind()) return true;
    if (app == apps.end()) ++groups;
  }
  return selection.empty() || groups > 1;
}

std::vector<std::string> groups_in_cut(const codec::backup_head& head) {
  const auto first = std::ranges::find_if(head.groups, [&](const std::string& group) {
    return codec::app_of_shard(group) == group || codec::is_of_kind(head.apps, group);
  });
  return {first, head.groups.end()};
}

channel_doubts doubts_about(std::span<const actors::saved_channels> saved,
                            std::span<const actors::broken_channel> broken,
                            const std::map<std::string, codec::tenant_id>& gone) {
  channel_doubts doubts;
  for (const auto& channel : broken) {
    const bool is_lost = channel.what == actors::broken_channel::fault::lost;
    doubts.try_emplace(
        channel.repaired_group(),
        is_lost ? "it is missing messages that " + channel.sender + " has delivered"
                : "it is missing messages that " + channel.receiver + " has received from it");
  }
  for (const auto& group : saved) {
    for (const auto& row : group.outgoing) {
      const auto removed = gone.find(row.receiver);
      if (removed == gone.end() || row.bound != removed->second || row.queued.count == 0) continue;
      doubts.try_emplace(group.group, "a restore may return messages that " + row.receiver +
                                          " received before it was removed");
    }
  }
  return doubts;
}

channel_doubts frozen_among(std::span<const actors::saved_channels> saved) {
  channel_doubts doubts;
  for (const auto& group : saved) {
    if (!group.summary.is_frozen || group.summary.rows == 0) continue;
    doubts.emplace(group.group,
                   "its restore is unfinished, so other groups may hold data of another time. Wait "
                   "for it, or if its node is lost, repeat it");
  }
  return doubts;
}

}  // namespace troupe::groups
