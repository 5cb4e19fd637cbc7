// factory_watch: remembers which calls of a kind's factory have failed, and which call of the
// program's code is running, so that a health report can name the cause of a replica that does not
// start. Independent of how they are reported. Thread-safe.
//
// Limit: one message of at most 200 bytes for each replica that the node should have.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "actors/result.hpp"
#include "cluster/planning/shard_replicas.hpp"

namespace troupe::groups {

class factory_watch {
 public:
  /// Names the call that runs until leave(). One thread makes all of them, so one that hangs keeps
  /// every other replica from starting too.
  void enter(std::string call);
  void leave();

  /// False if the group's last attempt has failed too.
  bool fail(raft::group_id id, failed_start failure);
  void forget(raft::group_id id);

  [[nodiscard]] std::vector<failed_start> failures() const;
  /// Empty unless one has run for over 5 s.
  [[nodiscard]] std::string slow_call() const;

 private:
  mutable std::mutex guard_;
  std::map<raft::group_id, failed_start> failed_;
  std::string running_;
  actors::clock::time_point running_since_;
};

}  // namespace troupe::groups
