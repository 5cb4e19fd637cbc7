// traced_entries: follows the entries of traced writes at their leader until they are locally
// durable and committed. Independent of clocks and of the entries' content.
//
//   bound    one record for each such entry: the core limits their bytes
#pragma once

#include <set>
#include <vector>

#include "raft/core.hpp"
#include "troupe/group.hpp"

namespace troupe::groups {

class traced_entries {
 public:
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  void appended(trace_ptr trace, raft::log_index index, raft::term term);
  /// Records the stages that entries have reached since the last call.
  void follow(const raft::core_status& core);

 private:
  struct entry {
    trace_ptr trace;
    raft::log_index index;
    raft::term term;
    std::set<raft::node_id> durable_on{};
    bool is_committed = false;

    /// False: there is nothing more to record.
    bool follow(const raft::core_status& core);
  };

  std::vector<entry> entries_;
};

}  // namespace troupe::groups
