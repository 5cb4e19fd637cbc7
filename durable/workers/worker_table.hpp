// worker_table: the workers that one dispatcher has heard from, and which of them may get turns.
// Independent of shards, leases, clocks and threads.
//
//   bound   workers_max
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "durable/workers/sharing/worker_load.hpp"
#include "durable/workers/sharing/worker_share.hpp"
#include "durable/workers/takes.hpp"

namespace troupe::durable {

struct known_worker;

struct class_share {
  worker_share share;
  std::size_t reserved = 0;  ///< see waiting_take
};

/// A turn or query that a worker has, or a run for as long as it keeps that worker busy.
struct work_slot {
  known_worker* worker = nullptr;  ///< null once it has ended
  worker_share* share = nullptr;   ///< null for a query
  worker_share::ticket ticket{};
  worker_share* first_attempts = nullptr;  ///< of its type, if that is not `share`

  void end(work_outcome how, std::uint64_t now_ms);
};

/// Times are milliseconds of one monotonic clock.
struct known_worker {
  struct type_shares {
    class_share first_attempts{worker_share(false)};
    class_share after_timeout{worker_share(true)};
    std::uint64_t used_ms = 0;

    [[nodiscard]] std::uint64_t load() const {
      return first_attempts.share.load() + after_timeout.share.load();
    }
  };

  std::uint64_t id = 0;    ///< not 0, and never reused
  std::uint64_t take = 0;  ///< its key in take_table; 0 if none waits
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
  std::string checked_types{};                        ///< see take_request
  std::set<std::string, std::less<>> served_types{};  ///< empty for all
  std::map<std::string, type_shares> shares{};
  std::uint64_t work_count = 0;  ///< its work_slots

  /// Its turns time out, and those of another worker do not. This also finds a worker that hangs
  /// without noticing it.
  bool is_suspect = false;
  std::uint32_t timeouts = 0;
  std::uint64_t last_timeout_ms = 0;
  std::map<std::string, std::uint64_t, std::less<>> finished_ms{};  ///< the last, by handler

  [[nodiscard]] bool gets_turns() const { return !is_gone && blocked.ms == 0 && !is_suspect; }
  /// It gets turns, or has been blocked only for a moment.
  [[nodiscard]] bool is_serving() const;
  [[nodiscard]] bool serves(std::string_view type) const {
    return served_types.empty() || served_types.contains(type);
  }
  /// Whether it can be asked to check a start or a signal for that version.
  [[nodiscard]] bool checks(std::uint32_t wanted_version, std::string_view workflow) const;
  /// Why it does not serve although it is connected; otherwise empty.
  [[nodiscard]] std::string problem() const;
  /// A timeout says nothing about a worker that has meanwhile finished the same handler.
  void timed_out(const std::string& handler, std::uint64_t began_ms, std::uint64_t now_ms);

  [[nodiscard]] class_share& share_of(const std::string& type, bool is_after_timeout);
  /// For the times, see worker_share::begin().
  [[nodiscard]] work_slot begin_work(const std::string& type, std::uint64_t result_ms,
                                     std::uint64_t timed_out_ms, std::uint64_t now_ms);
  [[nodiscard]] work_slot begin_query();
};

class worker_table {
 public:
  /// A worker that sends nothing for this long has died. A shorter pause costs nothing.
  static constexpr std::uint64_t silence_ms = 8'000;
  static constexpr std::uint32_t timeouts_until_suspect = 3;
  static constexpr std::uint64_t suspicion_ms = 300'000;

  /// Null if the table is full. The result stays valid while it has a load or a work_slot.
  known_worker* hear(const take_request& from, std::uint64_t now_ms);
  /// Forgets the workers that are unresponsive, decides which are suspect, and advances shares.
  void review(std::uint64_t now_ms);

  /// Null if it is unknown.
  [[nodiscard]] const known_worker* find(const std::string& name) const;
  /// An empty `type` stands for any.
  [[nodiscard]] bool has_worker(std::uint32_t version, std::string_view type) const;
  /// As of the last review.
  [[nodiscard]] std::size_t serving_count() const { return serving_count_; }
  [[nodiscard]] const std::map<std::string, known_worker>& all() const { return workers_; }

 private:
  std::map<std::string, known_worker> workers_;
  std::uint64_t last_id_ = 0;
  std::size_t serving_count_ = 0;
};

}  // namespace troupe::durable
