#include "groups/peers/standing.hpp"

#include "raft/quorum.hpp"

namespace troupe::groups {

bool is_said_by_most(const raft::configuration& peers, raft::node_id self,
                     const std::map<raft::node_id, rejection_reason>& rejections,
                     rejection_reason what) {
  auto others = peers;
  std::erase(others.voters, self);
  std::erase(others.outgoing, self);
  if (others.voters.empty()) return false;
  raft::votes agreeing;
  for (const auto& [node, reason] : rejections) agreeing.record(node, reason == what);
  return agreeing.result(others) == raft::vote_result::won;
}

standing standing_of(raft::node_id self, const raft::configuration& newest,
                     const std::map<raft::node_id, rejection_reason>& rejections) {
  if (newest.voters.empty()) return standing::waits;
  if (!newest.contains(self)) return standing::removed;
  if (is_said_by_most(newest, self, rejections, rejection_reason::lost_data)) {
    return standing::lost_its_data;
  }
  if (is_said_by_most(newest, self, rejections, rejection_reason::not_member)) {
    return standing::removed;
  }
  return standing::belongs;
}

}  // namespace troupe::groups
