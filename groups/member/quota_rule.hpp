// quota_rule: which commands a leader accepts under its group's quota. Pure: independent of actors,
// clocks and how the size is measured.
//
// The leader reads the quota from its node's view of the directory, and checks commands before the
// log. So the decision need not be deterministic, and nothing about it is replicated. A node that
// is cut off from the directory enforces the quota that it last saw. A rate is only a maximum: the
// node's tenant_pace may be lower.
//
// Size. A group that has reached its limit rejects commands. Below it, a command waits while those
// in flight could take the group there, because only applying them shows whether they do. So the
// last command passes alone, and one that overwrites data is delayed but not rejected. What a
// command adds is estimated from the recent ones, so the number in flight may at most double.
// While the state is first counted, commands wait for up to a second, and are then checked against
// the part that is counted.
//
// Rate. An allowance of bytes grows with the time. A command passes while the allowance is positive
// and may overdraw it, so a command of any size is possible. A group can save up one second's
// allowance, and starts with a quarter of that after two idle seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "codec/session_codec.hpp"
#include "persistence/metered_state.hpp"
#include "troupe/quota.hpp"

namespace troupe::groups {

/// For one term of one leader.
class quota_rule {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  enum class decision : std::uint8_t {
    accept,
    wait,  ///< and so must all later commands; ask again when more is applied or counted
    reject_size,
    reject_rate,
    /// The command's session is ordered, and its predecessor was rejected. Applying it would fail,
    /// so it must not use the allowance that its next attempt needs.
    reject_order
  };

  struct command {
    std::uint64_t bytes = 0;
    std::optional<codec::session_header> session{};
  };

  /// Call it before each round of decisions. `last` is the end of the log, which has all commands
  /// of earlier rounds. It and `size` matter only with a size limit.
  void begin_round(const quota& limits, const persistence::size_reading& size, raft::log_index last,
                   time_point now);
  [[nodiscard]] decision decide(const command& next) const;
  /// Follows each decision that is carried out.
  void record(const command& next, decision made);
  /// Whether a command that frees space passes in spite of the decision. If such commands have
  /// grown the state, the processor is wrong about some of them, and only one passes each second.
  [[nodiscard]] bool may_excuse() const;
  /// In place of record().
  void excuse(const command& next);

  /// After reject_rate: until the allowance is positive again.
  [[nodiscard]] std::chrono::milliseconds time_to_wait() const;
  /// The bytes that were accepted in the last whole second.
  [[nodiscard]] std::uint64_t write_rate(time_point now) const;

 private:
  struct flight {
    raft::log_index through;
    std::uint64_t bytes = 0;
    std::uint64_t commands = 0;
  };

  void refill(time_point now);
  void follow_flights(raft::log_index last);
  [[nodiscard]] bool must_wait() const;
  [[nodiscard]] bool follows_gap(const command& next) const;

  quota limits_;
  time_point now_{};

  double allowance_ = 0;
  std::int64_t second_ = 0;  ///< of `now_`
  std::uint64_t bytes_this_second_ = 0;
  std::uint64_t bytes_last_second_ = 0;

  persistence::size_reading size_;
  std::optional<time_point> counting_since_;
  /// The end of the log when the size limit came into force here. What those entries add is
  /// unknown.
  std::optional<raft::log_index> inherited_;
  std::deque<flight> flights_;
  flight round_;                    ///< not yet in `flights_`
  flight in_flight_;                ///< the sum of both
  std::uint64_t commands_max_ = 1;  ///< in flight
  std::uint64_t grown_bytes_ = 0;   ///< when a flight last ended
  /// By how much a byte of a command has recently grown the state; at least 1.
  double growth_per_byte_ = 1;
  std::uint64_t least_full_bytes_ = UINT64_MAX;  ///< since the group has reached its size
  time_point excused_at_{};

  std::map<std::uint64_t, std::uint64_t> gaps_;  ///< by session: its last rejected sequence
};

}  // namespace troupe::groups
