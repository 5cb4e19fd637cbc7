#include "groups/member/follower_lag.hpp"

#include <algorithm>

namespace troupe::groups {

std::vector<story_line> follower_lag::look(const raft::core_status& status, time_point now) {
  next_look_ = now + pause;
  std::vector<story_line> lines;
  for (const auto& follower : status.progress) {
    if (follower.id == status.self) continue;
    const auto missing = status.commit.value() - std::min(status.commit, follower.match).value();
    const auto who = "node " + to_string(follower.id);
    if (missing < entries_min) {
      const auto at = behind_.find(follower.id);
      if (at == behind_.end()) continue;
      if (at->second.is_logged) lines.push_back({false, who + " has caught up"});
      behind_.erase(at);
      continue;
    }
    auto& known = behind_.try_emplace(follower.id, lag{now}).first->second;
    if (known.is_logged || now - known.since < patience) continue;
    known.is_logged = true;
    lines.push_back({true, who + " is behind by " + std::to_string(missing) + " entries" +
                               (follower.recently_active ? "" : ", and does not respond")});
  }
  return lines;
}

}  // namespace troupe::groups
