#include "raft/majority_check.hpp"

#include <algorithm>
#include <utility>

#include "raft/rescue.hpp"

namespace troupe::raft {

majority_check check_majority(const configuration& now, const configuration& target,
                              std::span<const node_id> responding) {
  if (target.voters == now.voters && target.outgoing == now.outgoing) {
    return {};
  }
  auto unresponsive = target.members();
  std::erase_if(unresponsive, [&](node_id id) {
    return !target.is_voter(id) || std::ranges::find(responding, id) != responding.end();
  });
  if (has_quorum_without(target, unresponsive)) {
    return {};
  }
  return {.result = vote_result::lost, .unresponsive = std::move(unresponsive)};
}

std::string describe(const majority_check& lost) {
  std::string nodes;
  for (const node_id id : lost.unresponsive) {
    nodes += (nodes.empty() ? "node " : ", node ") + to_string(id);
  }
  return "the change would leave no responding majority of voters (no response from " + nodes +
         "); start or remove the unresponsive nodes first";
}

}  // namespace troupe::raft
