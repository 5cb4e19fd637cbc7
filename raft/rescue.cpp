#include "raft/rescue.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "raft/quorum.hpp"

namespace troupe::raft {

bool has_quorum_without(const configuration& peers, const std::vector<node_id>& unreachable) {
  votes there;
  for (const node_id id : peers.members()) {
    there.record(id, std::find(unreachable.begin(), unreachable.end(), id) == unreachable.end());
  }
  return there.result(peers) == vote_result::won;
}

configuration survivors_of(const configuration& peers, const std::vector<node_id>& lost,
                           node_id self) {
  configuration left;
  for (const node_id id : peers.members()) {
    if (std::find(lost.begin(), lost.end(), id) != lost.end()) continue;
    (id == self || peers.is_voter(id) ? left.voters : left.learners).push_back(id);
  }
  return left;
}

write forced_configuration(const hard_state& hard, log_index last, log_index unused_after,
                           configuration peers, bytes context) {
  const term beyond{hard.term.value() + rescue_term_leap};
  write forced;
  forced.hard = hard_state{.term = beyond, .vote = {}};
  if (unused_after > last) {
    forced.entries.push_back(
        std::make_shared<const entry>(entry{.term = beyond,
                                            .index = next(last),
                                            .type = entry_type::leap,
                                            .data = {},
                                            .peers = {},
                                            .count = distance(last, unused_after)}));
    last = unused_after;
  }
  forced.entries.push_back(std::make_shared<const entry>(
      entry{beyond, next(last), entry_type::configuration, std::move(context), std::move(peers)}));
  return forced;
}

}  // namespace troupe::raft
