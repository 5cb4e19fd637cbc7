// simulated_disk: what a simulated node keeps over a crash: its Raft log and a checkpoint of its
// state. Writes are durable at once; tests/simulation covers Raft with slow and failing disks.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "persistence/memory_state.hpp"
#include "raft/output.hpp"
#include "raft/restored_state.hpp"
#include "troupe/kinds.hpp"

namespace troupe::durable {

/// A replica's whole state. Also serves as a snapshot.
struct checkpoint {
  raft::snapshot_point point;
  std::uint32_t version = 1;  ///< the active processor version
  persistence::memory_keys keys;
  persistence::memory_keys own_keys;  ///< sessions, the level and the time
};
using checkpoint_ptr = std::shared_ptr<const checkpoint>;

struct simulated_backup {
  std::vector<checkpoint_ptr> shards;
  std::vector<group_identity> groups;  ///< of `shards`
  int attempts = 1;
};

class simulated_disk {
 public:
  explicit simulated_disk(checkpoint_ptr initial);

  [[nodiscard]] const checkpoint_ptr& state() const { return state_; }
  [[nodiscard]] raft::restored_state restore() const;
  [[nodiscard]] raft::entries read(const raft::fetch& wanted) const;

  /// `received` is the state of the write's snapshot, if it has one.
  void write(const raft::write& change, const checkpoint_ptr& received);
  /// Also compacts the log up to the previous checkpoint, whose index it returns.
  raft::log_index save(checkpoint_ptr next);

 private:
  raft::hard_state hard_;
  raft::snapshot_point base_;  ///< the log starts after it
  std::deque<raft::entry_ptr> log_;
  checkpoint_ptr state_;
};

}  // namespace troupe::durable
