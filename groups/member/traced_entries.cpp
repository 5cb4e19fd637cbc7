#include "groups/member/traced_entries.hpp"

#include <utility>

#include "groups/requests/write_trace.hpp"

namespace troupe::groups {

void traced_entries::appended(trace_ptr trace, raft::log_index index, raft::term term) {
  trace->reached("appended as entry " + to_string(index) + " of term " + to_string(term));
  entries_.push_back({std::move(trace), index, term});
}

void traced_entries::follow(const raft::core_status& core) {
  for (auto& e : entries_) {
    if (!e.follow(core)) e.trace = nullptr;
  }
  std::erase_if(entries_, [](const entry& e) { return !e.trace; });
}

bool traced_entries::entry::follow(const raft::core_status& core) {
  // Another entry may take its index from now on.
  if (core.soft.role != raft::role::leader || core.soft.term != term) {
    trace->reached("leadership ended");
    return false;
  }
  const auto holds = [this](raft::node_id node, raft::log_index upto) {
    if (upto >= index && durable_on.insert(node).second) {
      trace->reached("durable on node " + to_string(node));
    }
  };
  holds(core.self, core.stable);
  for (const auto& follower : core.progress) holds(follower.id, follower.match);
  if (core.commit >= index && !std::exchange(is_committed, true)) trace->reached("committed");
  return !is_committed || core.stable < index;
}

}  // namespace troupe::groups
