// take_table: the takes that wait at one dispatcher, and which of them belongs to the least loaded
// worker that can take some work. Independent of shards, leases and clocks.
//
// Each audience remembers the takes that may fit it, in the order of their load. A search looks
// only at those and at the takes that have changed since the last one, so idle or full workers cost
// nothing.
//
//   bound   one take for each worker
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "durable/workers/sharing/waiting_work.hpp"
#include "durable/workers/worker_table.hpp"

namespace troupe::durable {

struct waiting_take {
  std::uint64_t id = 0;
  take_request request{};
  known_worker* worker = nullptr;
  std::uint64_t until_ms = 0;
  take_reply reply{};
  std::size_t bytes = 0;
  std::size_t used = 0;      ///< of its capacity, with `reserved`
  std::size_t reserved = 0;  ///< for turns that are not read yet; 0 between passes
  std::uint64_t change = 0;  ///< belongs to take_table

  /// Whether it takes another turn, apart from checks and those of its own runs.
  [[nodiscard]] bool has_place() const { return !request.only_own_runs && used < request.capacity; }
};

/// Everything that decides which takes fit some work.
struct work_audience {
  enum class purpose : std::uint8_t { check, query, turn };

  purpose is_for = purpose::turn;
  work_class work{};
  std::uint64_t schema_hash = 0;  ///< of a turn's shard
  std::uint32_t version = 0;      ///< of a query or check
  /// No worker can name the type, and a read will only show that the shard does this work itself.
  bool is_internal = false;
  friend auto operator<=>(const work_audience&, const work_audience&) = default;
};

class take_table {
 public:
  using condition = std::function<bool(const waiting_take&)>;

  /// By known_worker::take, so the oldest is first.
  [[nodiscard]] std::map<std::uint64_t, waiting_take>& all() { return takes_; }
  /// Null if the worker has none.
  [[nodiscard]] waiting_take* of(const known_worker& worker);
  /// Its worker must have none.
  void add(waiting_take take);
  void remove(const waiting_take& take);

  /// Call it when the worker's load changes, or its take may fit more than before.
  void note_change(const known_worker& worker);
  /// The same for all. Call it regularly, because it also frees what searches have remembered.
  void note_all_changed() { searches_.clear(); }

  /// Of equals, the one that has waited longest. The worker with the ID `avoided` comes last. Null
  /// if none fits. `fits` must be the same for each search of an audience.
  [[nodiscard]] waiting_take* least_loaded(const work_audience& audience, const condition& fits,
                                           std::uint64_t avoided = 0);

 private:
  /// It counts only while `change` is that of its take.
  struct candidate {
    std::uint64_t load = 0;
    std::uint64_t take = 0;
    std::uint64_t change = 0;
    friend auto operator<=>(const candidate&, const candidate&) = default;
  };
  struct search {
    std::uint64_t last_change = 0;
    std::set<candidate> candidates{};
  };

  std::map<std::uint64_t, waiting_take> takes_;
  std::map<std::uint64_t, waiting_take*> by_change_;
  std::map<work_audience, search> searches_;
  std::uint64_t changes_ = 0;
  std::uint64_t searched_ = 0;  ///< no search has seen a later change
};

}  // namespace troupe::durable
