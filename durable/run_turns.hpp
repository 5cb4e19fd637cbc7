// run_turns: what the engine gives to the worker of a live run, takes back from it, and tells the
// dispatcher (docs/specification/worker-protocol.md#live-runs). Independent of JSON, leases and the
// journal's rows.
#pragma once

#include <cstdint>
#include <string>

#include "durable/protocol.hpp"

namespace troupe::durable {

/// A run that needs a worker is in one *queue*, which says who may take it. The values are stored.
using run_queue = std::uint64_t;
inline constexpr run_queue no_queue = 0;
/// Of the runs with attempts, whose owners need their turns whatever else waits.
inline constexpr run_queue attempts_queue = 1;
/// `is_exclusive`: no other version may take them.
constexpr run_queue queue_of_version(std::uint32_t version, bool is_exclusive) {
  return 2 * (std::uint64_t{version} + 1) + (is_exclusive ? 1 : 0);
}
constexpr std::uint32_t version_of_queue(run_queue queue) {
  return static_cast<std::uint32_t>(queue / 2 - 1);
}
constexpr bool is_exclusive_queue(run_queue queue) {
  return queue > attempts_queue && queue % 2 == 1;
}

/// Added to the queue of a run that only an SDK of level 7 can continue. Every worker can, but
/// stored runs are in queues with and without it. It is above the bits that version_of_queue()
/// returns.
inline constexpr run_queue sdk_7_queue_bit = run_queue{1} << 41U;

/// How long a run stays with its owner beyond its attempts.
inline constexpr std::uint64_t ownership_ms = 5'000;
inline constexpr std::size_t append_records_max = 1000;

/// The payload of the only item in a run's turn.
struct run_page {
  std::uint64_t owner = 0;  ///< 0: the turn's lease becomes the owner
  std::string position{};
  bool has_more = false;
  std::string seed{};
  std::uint32_t version = 0;
  std::uint32_t earlier_version = 0;
  std::uint64_t timeout_ms = 0;
  std::string records{};  ///< each is its number and a run_record
  std::string trace{};    ///< see trace_link.hpp
};

/// The value of the only result of a run's turn.
struct run_append {
  std::string worker{};
  std::string position{};  ///< empty if it confirms nothing
  bool has_more = false;
  bool releases = false;
  bool keeps_version = false;
  std::string records{};  ///< of run_record
};

/// What the dispatcher needs to know of a turn that it has read.
struct run_facts {
  run_queue queue = no_queue;  ///< if its owner is lost
  std::string owner{};         ///< the worker's name; empty if the turn is for any
  bool has_records = false;    ///< its worker finishes it at once
  bool has_attempts = false;
  std::uint64_t timeout_ms = 0;
};

/// The attempts of effects that one append has ended.
struct ended_attempts {
  std::uint32_t returned = 0;
  std::uint32_t rejected = 0;
  std::uint32_t failed = 0;
  bool has_timeout = false;  ///< one of the failed has timed out, and will be retried
};

/// What one command has done to a live run.
struct run_change {
  actor_address run{};
  run_queue was_queue = no_queue;
  run_queue queue = no_queue;
  std::string owner{};
  bool has_news = false;      ///< records that the function needs
  bool has_offers = false;    ///< attempts that the entry must still accept or decline
  std::uint64_t lease = 0;    ///< if the command was an append, that of its turn
  bool is_stale = false;      ///< that append has changed nothing, and the rest is unknown
  bool has_progress = false;  ///< an attempt has ended, or the phase has changed
  bool is_failing = false;    ///< a pending effect has failed
  std::string failure{};      ///< such as "step 2 (effect charge), attempt 3: …", if one just has
  ended_attempts attempts{};
  std::uint32_t steps = 0;  ///< in its journal
};

}  // namespace troupe::durable
