// group_pace: keeps a replica's writes and reads within the limit of the node's tenant_pace, and
// reports what it uses. A group below the limit saves up, so its bursts pass at once. A group at
// the limit gets many small batches, because another group's write may have to wait for a whole
// one. Independent of actors and clocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "groups/tables/tenant_pace.hpp"
#include "raft/entry.hpp"

namespace troupe::groups {

class group_pace {
 public:
  using time_point = tenant_pace::time_point;
  /// Must make the owner ask may_propose() and may_read() again after this time.
  using timer = std::function<void(std::chrono::microseconds)>;

  /// Without a `pace` the group neither counts nor waits.
  group_pace(tenant_pace* pace, tenant_pace::usage usage, timer ask_after);

  void appended(const raft::entries& entries);
  void queried();
  /// Passes on what the two functions above have counted.
  void report(time_point now);

  [[nodiscard]] bool may_propose(const raft::configuration& members, time_point now);
  /// After may_propose(): the cost at which the batch must end.
  [[nodiscard]] std::uint64_t allowance() const;
  /// May exceed the allowance, since a command cannot be split. The group then waits for longer.
  void spend(std::uint64_t cost);
  /// While the group is held back, this is set at intervals: the writes that are due by then must
  /// be rejected now, so that their callers learn that they were not applied.
  [[nodiscard]] std::optional<time_point> take_cutoff(time_point now);
  /// Whether to confirm so many linearizable queries now. If not, the timer asks again.
  [[nodiscard]] bool may_read(std::size_t queries, const raft::configuration& members,
                              time_point now);

 private:
  tenant_pace* pace_;
  std::shared_ptr<tenant_pace::usage> usage_;
  timer ask_after_;
  std::uint64_t unreported_ = 0;
  std::optional<double> credit_;  ///< only under a limit
  time_point credited_at_;
  time_point asks_at_;  ///< by the timer
  time_point cuts_off_at_;
  time_point reads_at_;         ///< in the past while the group has saved up for queries
  bool is_read_asked_ = false;  ///< the timer runs for `reads_at_`
};

}  // namespace troupe::groups
