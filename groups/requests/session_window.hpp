// session_window: a session's pending commands, and when to send, resend or fail each of them.
// Independent of clocks, threads and transport, so that a simulation can run it.
//
// The group enforces the order (persistence/sessions.hpp): it rejects a command whose predecessor
// is neither applied nor acknowledged. This class provides progress. After a failed attempt it
// resends in sequence and holds new commands back, like go-back-N. Each attempt acknowledges all
// sequences below the oldest pending one, which lets the group skip a command that finally failed.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <variant>

#include "actors/links/backoff.hpp"
#include "codec/session_codec.hpp"
#include "troupe/group.hpp"

namespace troupe::groups {

class session_window {
 public:
  using time_point = std::chrono::steady_clock::time_point;
  /// The size that every group allows. A session with reply slots may have a larger one.
  static constexpr std::size_t base_size = 64;
  /// With that many unfinished commands, it takes more only while they have fewer bytes than this.
  static constexpr std::size_t grown_bytes_max = 4U << 20U;

  /// Propose `entry`, and pass its result to on_result().
  struct attempt {
    std::uint64_t sequence = 0;
    raft::bytes entry;
    std::chrono::milliseconds timeout{};
    std::optional<raft::term> expected_term;
  };
  /// Pass it to on_timer() after `delay`. It may fire early, as when the node or client stops.
  struct timer {
    std::uint64_t sequence = 0;
    std::chrono::milliseconds delay{};
    bool is_deadline = false;  ///< otherwise it ends the pause before a retry
  };
  using action = std::variant<attempt, timer>;
  /// A command's final result, to be passed to `done`.
  struct completed {
    completion done;
    result outcome;
  };

  /// Every entry gets `header`, with `sequence` and `acked` filled in unless it is a registration.
  /// `size` counts from the oldest pending command, because the group stores every reply after it.
  session_window(const codec::session_header& header, std::size_t size)
      : header_(header), size_(size) {}

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool is_full() const {
    return commands_.size() >= size_ || (unfinished_ >= base_size && bytes_ >= grown_bytes_max);
  }
  /// The window must not be full.
  void add(std::string_view command, time_point deadline, completion done,
           std::optional<raft::term> expected_term = std::nullopt);
  [[nodiscard]] std::optional<completed> on_result(std::uint64_t sequence, result r,
                                                   time_point now);
  [[nodiscard]] std::optional<completed> on_timer(const timer& fired);
  /// Call it after each input until it returns nothing, and perform the actions in that order.
  [[nodiscard]] std::optional<action> next_action(time_point now);

 private:
  enum class phase : std::uint8_t {
    ready,     ///< to be sent as soon as all earlier commands are sent or finished
    sent,      ///< in flight
    stranded,  ///< in flight behind an attempt that failed, so it will probably fail too
    paused,    ///< waits for its retry timer
    blocked,   ///< arrived out of order; waits until earlier commands finish or are resent
    finished,
  };
  struct pending {
    raft::bytes entry;
    std::uint64_t acked = 0;  ///< as encoded in `entry`
    time_point deadline;
    std::optional<raft::term> expected_term;
    completion done;
    actors::backoff pauses;
    std::size_t bytes = 0;  ///< without the header
    phase state = phase::ready;
    bool has_deadline_timer = false;
    bool may_be_applied = false;  ///< the outcome of an attempt is unknown
    bool was_rechecked = false;   ///< an attempt has asked whether an error is its stored reply
  };

  [[nodiscard]] raft::bytes encode(std::uint64_t sequence, std::string_view command) const;
  attempt start_attempt(std::uint64_t sequence, time_point now);
  void rewind_after(std::uint64_t sequence);
  /// `r` is from one attempt, so it cannot rule out that a lost one was applied.
  completed give_up(pending& command, result r);
  completed finish(pending& command, result r);

  codec::session_header header_;
  const std::size_t size_;
  std::deque<pending> commands_;  ///< consecutive sequences; the first is never finished
  std::uint64_t oldest_ = 1;      ///< the sequence of the first
  std::uint64_t unsent_ = 1;      ///< all below are sent or finished, and need no action
  std::size_t unfinished_ = 0;
  std::size_t bytes_ = 0;  ///< of the unfinished commands
  std::deque<timer> retry_timers_;
};

}  // namespace troupe::groups
