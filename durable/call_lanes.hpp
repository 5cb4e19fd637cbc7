// call_lanes: the client's side of calls that take effect once. Gives each call a call_id.
// Independent of clocks, threads and how calls are sent.
//
// A lane has one call at a time, so a shard keeps only each lane's last response, and no client
// registers or closes anything. A shard forgets unused lanes. It then rejects as stale any call
// that may be older than what it has forgotten, so correctness does not depend on any clock.
//
// For each call:
//   1. begin(), and send that call_id in every attempt.
//   2. Pass every call_reply to observe().
//   3. If the reply is_stale, call renew(). Send the call again if it returns true; otherwise the
//      result is outcome_unknown.
//   4. end(), whatever the result.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "durable/protocol.hpp"

namespace troupe::durable {

/// One per client and shard. Not thread-safe. `now_ms` is any monotonic clock.
class call_lanes {
 public:
  /// `random` must not repeat the numbers of any other client.
  explicit call_lanes(std::function<std::uint64_t()> random) : random_(std::move(random)) {}

  /// The position is 0 if the client has not had a reply lately. The first attempt is then stale.
  [[nodiscard]] call_id begin(std::uint64_t now_ms);
  void observe(const call_reply& reply, std::uint64_t now_ms);
  /// Gives the call the position of its stale reply, unless one of its attempts may have run.
  /// `has_lost_attempt`: an attempt with the current position ended with outcome_unknown. Reset
  /// that flag if this returns true.
  [[nodiscard]] static bool renew(call_id& id, const call_reply& stale, bool has_lost_attempt);
  void end(call_id id);

 private:
  std::function<std::uint64_t()> random_;
  std::vector<call_id> idle_;  ///< at most as many as there were concurrent calls
  std::uint64_t position_ = 0;
  std::uint64_t observed_ms_ = 0;
};

}  // namespace troupe::durable
