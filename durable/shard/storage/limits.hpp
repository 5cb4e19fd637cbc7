// limits: the budgets of a shard. They decide what apply() writes, so all replicas must use the
// same ones: only tests change them. Byte limits count row_overhead_bytes for each item.
#pragma once

#include <cstdint>

namespace troupe::durable {

inline constexpr std::uint64_t row_overhead_bytes = 64;
/// From 1970 to the end of the year 9999. Adding it to a time cannot overflow.
inline constexpr std::uint64_t calendar_ms_max = 253'402'300'799'999;

struct shard_limits {
  static constexpr std::uint64_t mib = std::uint64_t{1} << 20U;

  // One entry. The work that is left waits for the next deliver or tick.
  std::uint64_t entry_handlers_max = 256;
  std::uint64_t entry_message_bytes_max = mib;
  std::uint64_t entry_written_bytes_max = 16 * mib;
  std::uint64_t tick_rows_max = 4096;
  std::uint64_t turn_items_max = 16;  ///< from one inbox, before the next actor's turn

  // One handler or actor. Above these, the handler fails with too_large.
  std::uint64_t handler_bytes_max = 4 * mib;
  std::uint64_t actor_timers_max = 10'000;

  // The waiting sends of one actor. Above a soft limit, its calls that add to them get overloaded.
  // Above a hard limit, it is paused before any other handler that does. The soft limit for
  // messages also applies to the receiver's inbox. For level 2, see admission.hpp.
  std::uint64_t message_bytes_soft = 8 * mib;
  std::uint64_t message_bytes_hard = 32 * mib;
  std::uint64_t effect_bytes_soft = 64 * mib;
  std::uint64_t effect_bytes_hard = 128 * mib;
  /// Above it, a call that adds to the messages for that other shard gets overloaded.
  std::uint64_t channel_bytes_soft = 64 * mib;
  // The same for all the messages and effects that wait in the shard.
  std::uint64_t work_bytes_soft = 512 * mib;
  std::uint64_t work_bytes_hard = 1024 * mib;

  // Above these, the oldest are dropped.
  std::uint64_t event_bytes_max = 16 * mib;
  std::uint64_t large_response_bytes_max = 256 * mib;
  std::uint64_t epochs_max = 1024;

  /// Above it, calls get overloaded; see admission.hpp. Below level 8, the oldest are dropped.
  std::uint64_t dead_letter_bytes_max = 64 * mib;
  /// Above it, asynchronous calls to that actor get overloaded.
  std::uint64_t actor_dead_letter_bytes_max = 8 * mib;

  // Above these, a call with a new lane or idempotency key gets overloaded.
  std::uint64_t lanes_max = 1'000'000;
  std::uint64_t idempotency_bytes_max = 1024 * mib;  ///< only at level 2

  std::uint64_t lane_ttl_ms = 900'000;
  /// A longer response of a lane is stored apart, and counts against large_response_bytes_max.
  std::uint64_t inline_response_bytes_max = 512;

  // Memory for recently used actors, divided among an app's shards. Unlike the other limits, these
  // may differ between replicas.
  std::uint64_t cache_bytes_max = 24 * mib;    ///< for their rows
  std::uint64_t decoded_bytes_max = 64 * mib;  ///< for the objects of large ones
  std::uint64_t history_bytes_max = 32 * mib;  ///< for table rows that workers have replaced
};

}  // namespace troupe::durable
