// worker_table: the workers that one dispatcher has heard from, and which of them may get turns.
// Independent of shards, leases, clocks and threads.
//
//   bound   workers_max
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "durable/workers/takes.hpp"
#include "durable/workers/worker_load.hpp"

namespace troupe::durable {

/// Times are milliseconds of one monotonic clock.
struct known_worker {
  std::uint32_t version = 0;
  std::uint64_t schema_hash = 0;
  std::uint64_t node = 0;
  std::uint64_t seen_ms = 0;
  bool is_gone = false;  ///< it has left, closed its connections, or been unresponsive
  bool is_superseded = false;
  bool keeps_runs = false;
  std::size_t held_bytes_max = 0;
  blocked_loop blocked{};
  worker_load load{};
  std::string checked_types{};  ///< see take_request

  /// Its turns time out, and those of another worker do not. This also finds a worker that hangs
  /// without noticing it.
  bool is_suspect = false;
  std::uint32_t timeouts = 0;
  std::uint64_t last_timeout_ms = 0;
  std::map<std::string, std::uint64_t, std::less<>> finished_ms{};  ///< the last, by handler

  [[nodiscard]] bool gets_turns() const { return !is_gone && blocked.ms == 0 && !is_suspect; }
  /// It gets turns, or has been blocked only for a moment.
  [[nodiscard]] bool is_serving() const;
  /// Whether it can be asked to check a start or a signal for that version.
  [[nodiscard]] bool checks(std::uint32_t wanted_version, std::string_view workflow) const;
  /// Why it does not serve although it is connected; otherwise empty.
  [[nodiscard]] std::string problem() const;
  /// A timeout says nothing about a worker that has meanwhile finished the same handler.
  void timed_out(const std::string& handler, std::uint64_t began_ms, std::uint64_t now_ms);
};

class worker_table {
 public:
  /// A worker that sends nothing for this long has died. A shorter pause costs nothing.
  static constexpr std::uint64_t silence_ms = 8'000;
  static constexpr std::uint32_t timeouts_until_suspect = 3;
  static constexpr std::uint64_t suspicion_ms = 300'000;

  /// Null if the table is full. The result stays valid while its load is not empty.
  known_worker* hear(const take_request& from, std::uint64_t now_ms);
  /// Forgets the workers that are unresponsive, and decides which are suspect.
  void review(std::uint64_t now_ms);

  /// Null if it is unknown.
  [[nodiscard]] const known_worker* find(const std::string& name) const;
  [[nodiscard]] bool has_version(std::uint32_t version) const;
  [[nodiscard]] const std::map<std::string, known_worker>& all() const { return workers_; }

 private:
  std::map<std::string, known_worker> workers_;
};

}  // namespace troupe::durable
