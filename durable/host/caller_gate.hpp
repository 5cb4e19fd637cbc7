// caller_gate: applies caller_shares to the calls that a node receives for one app. Independent of
// what the calls are. Thread-safe and non-blocking.
//
// Requests without a caller pass untouched: without authentication there is only one.
//
// A C++ shard runs one handler at a time, so slow calls delay others long before a limit is
// reached. It therefore gets only a call_window of one end user's calls and queries. A queued call
// whose timeout has passed at its turn gets `overloaded`. Accounts have no window, because their
// batches need many calls in one commit.
//
//   bound   one entry for each request in progress; queued_max calls wait for their turn
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "durable/host/caller_shares.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

/// Whether other callers' pending requests may be the cause. That is assumed of any `overloaded`
/// that is not known to have another cause, so a new limit needs no change here.
[[nodiscard]] bool is_shared_limit(const error& why);

/// Create it with std::make_shared.
class caller_gate : public std::enable_shared_from_this<caller_gate> {
 public:
  static constexpr std::size_t queued_max = 65'536;

  struct queue_id {
    std::string caller;
    std::uint32_t shard = 0;
    std::string tenant{};  ///< see hosted_app::tenant_name()

    auto operator<=>(const queue_id&) const = default;
  };
  /// Sends a call with this timeout, from any thread.
  using call_sender = std::function<void(std::chrono::milliseconds, completion)>;

  /// Returns the completion with which to send the call. If that is empty, `done` has an error.
  [[nodiscard]] completion admit_call(const std::string& caller, completion done);
  /// For an admitted call to a shard that runs its handlers itself, one after another. A caller has
  /// only its call_window there, so others wait for no more than that. The rest wait here.
  void send_in_turn(const queue_id& id, std::chrono::milliseconds timeout, call_sender send,
                    completion done);

 private:
  struct queued_call {
    std::chrono::steady_clock::time_point deadline;
    call_sender send;
    completion done;
  };
  struct call_queue {
    std::list<queued_call> waiting;
    std::size_t in_flight = 0;
    call_window window;
    bool is_sending = false;
  };

  void send_queued(const queue_id& id, std::unique_lock<std::mutex> lock);

  std::mutex mutex_;
  caller_shares calls_;
  std::map<queue_id, call_queue> queues_;
  std::size_t queued_ = 0;
};

}  // namespace troupe::durable
