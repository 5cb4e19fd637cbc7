// waiting_calls: holds the reply to a call that is in an inbox until its turn has committed.
// Independent of clocks and threads. Not thread-safe.
//
//   bound   the requests that the group has admitted, each until its timeout
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "durable/shard/storage/commit_summary.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

/// Times are milliseconds of one monotonic clock.
class waiting_calls {
 public:
  /// Call them after leaving any lock.
  using replies = std::vector<std::pair<completion, result>>;

  /// Before a call is appended. Pass the ticket to applied().
  [[nodiscard]] std::uint64_t begin();
  void applied(std::uint64_t ticket, result outcome, std::uint32_t shard, std::uint64_t deadline_ms,
               completion done, replies& out);
  /// The shard's replica will not see their results, so the next expire() ends its waits.
  void abandon(std::uint32_t shard);
  void committed(const std::vector<finished_call>& calls, replies& out);
  /// Ends the waits whose time is over. Returns when to call it again.
  std::uint64_t expire(std::uint64_t now_ms, replies& out);

 private:
  struct waiter {
    response pending;
    std::uint32_t shard = 0;
    std::uint64_t deadline_ms = 0;
    completion done;
  };

  std::uint64_t last_ticket_ = 0;
  std::set<std::uint64_t> tickets_;
  std::multimap<std::string, waiter> waiting_;  ///< by the key of the call's item
  std::uint64_t expire_ms_ = never_ms;          ///< no deadline is earlier
  /// A repeated call can learn that it is pending after its result has committed. So results are
  /// kept until all the calls that began before them have been applied.
  std::map<std::string, raft::bytes> recent_;
  std::deque<std::pair<std::uint64_t, std::string>> recent_order_;  ///< with last_ticket_ then
};

}  // namespace troupe::durable
