// dispatcher: hands out the turns of the shards that one node leads, and the queries that it has
// received, and keeps their leases. Inputs go in and take_output() returns what to do. Independent
// of clocks, threads and the network. Not thread-safe.
//
// A lease ends without a result when its turn times out, or when the worker has died or no longer
// has the turn. A worker that merely pauses sends nothing and keeps its connections, so each kind
// of evidence has its own delay; see docs/specification/worker-protocol.md#leases.
//
// A lease is *in transit* until its worker lists or finishes it, then *confirmed*, and *doomed*
// once it has a `lost_ms` that only another listing lifts. Invariants:
//
//   1. Each lease is that of a query, or is known to its shard's turn_schedule or run_schedule.
//      Whatever ends one here also tells them, so no work is forgotten.
//   2. Each lease counts against its worker's load, so the worker_table keeps that worker.
//   3. Each take and query comes back exactly once in the output.
//   4. No lease outlives this node's leadership of its shard, and none is needed for safety.
//   5. Only expire() visits every worker, ten times a second.
//   6. Nothing visits a tenant that *rests*: it has no work, until a commit brings some.
//
// A node that starts to lead a shard first ends all its waiting takes. One of them may be from the
// former leader's node, and a turn that was sent there would be lost until its lease ended. The
// relays that are alive ask again.
//
// Work that the same workers may take has one *audience*, such as the queries of a type, or its
// runs of one version. A turn reserves its place while it is read. Shards take turns to read, and
// one that takes over 100 ms loses its reservations. Queries and the turns of a worker's own runs
// never wait for a place.
//
//   bound   workers_max workers, each with one take that waits; queries_max queries; see also
//           the two schedules. Further workers and queries get `overloaded`.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "durable/driver_requests.hpp"
#include "durable/workers/run_schedule.hpp"
#include "durable/workers/take_table.hpp"
#include "durable/workers/turn_schedule.hpp"
#include "durable/workers/worker_table.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

/// Report its result with completed(), exactly once.
struct shard_request {
  std::uint64_t id = 0;
  std::uint32_t shard = 0;
  bool is_query = false;  ///< a local query; otherwise propose it
  std::string bytes{};
  std::string tenant{};  ///< if not empty, it is for that tenant's group
};

struct dispatcher_output {
  std::vector<shard_request> requests{};
  std::vector<std::pair<std::uint64_t, raft::expected<take_reply, error>>> takes{};
  std::vector<std::pair<std::uint64_t, raft::expected<call_reply, error>>> queries{};
  std::vector<std::string> warnings{};  ///< for the log
  std::uint64_t wake_ms = never_ms;
};

/// Times are milliseconds of one monotonic clock.
class dispatcher {
 public:
  /// How long leases last after their worker has closed its connections.
  static constexpr std::uint64_t gone_ms = 1'000;
  /// How long a lease lasts while its worker sends requests that do not list it.
  static constexpr std::uint64_t unlisted_ms = 2'000;
  /// How long a worker keeps its turns while one of them blocks its event loop.
  static constexpr std::uint64_t blocked_ms_max = handler_timeout_ms_default;
  static constexpr std::size_t queries_max = 16'384;
  static constexpr std::size_t query_bytes_max = std::size_t{64} << 20U;

  /// `first_lease` must be far from that of any other dispatcher, also an earlier one on this node.
  /// `pin_of` returns the version to which a shard is pinned, or 0. With `has_tenants`, shard 0 is
  /// the app's home group, and any other number stands for a tenant.
  dispatcher(std::uint64_t node, std::uint64_t first_lease, std::uint32_t shard_count = 1,
             std::function<std::uint32_t(std::uint32_t)> pin_of = {}, bool has_tenants = false)
      : node_(node),
        shard_count_(shard_count),
        has_tenants_(has_tenants),
        pin_of_(std::move(pin_of)),
        leases_(first_lease) {}

  /// This node leads the shard from now on, and the shard is not stopped. Forgets its earlier
  /// turns.
  void lead(std::uint32_t shard, const served_version& version, std::uint64_t now_ms);
  void follow(std::uint32_t shard);
  /// Ignored unless this node leads the shard. Returns false if take_output() has nothing new.
  bool committed(std::uint32_t shard, const commit_summary& summary, std::uint64_t now_ms);
  void completed(std::uint64_t request_id, const result& outcome, std::uint64_t now_ms);

  /// Each ID comes back once in the output.
  void take(std::uint64_t id, take_request request, std::uint64_t now_ms);
  /// Also for a check.
  void query(std::uint64_t id, turn read, std::uint64_t deadline_ms);
  [[nodiscard]] bool has_checker(std::uint32_t version, std::string_view workflow) const;

  /// Call it after any inputs.
  [[nodiscard]] dispatcher_output take_output(std::uint64_t now_ms);
  /// Without the tenants that rest.
  [[nodiscard]] turns_report report(std::uint64_t now_ms) const;

 private:
  /// A turn that no take has fetched by then is read again, because its actor may have been paused.
  static constexpr std::uint64_t read_turn_ms = 100;
  static constexpr std::size_t take_bytes_max = std::size_t{4} << 20U;

  struct read_turn {
    turn read;
    std::uint64_t expires_ms = 0;
  };
  /// The work for any worker that a shard reads now, or is about to.
  struct planned_read {
    class_counts classes{};
    std::size_t count = 0;
    std::size_t bytes = 0;
    std::uint64_t until_ms = 0;  ///< it reserves places until then; 0 before it is sent
  };
  struct led_shard {
    std::uint32_t index = 0;
    served_version version{};
    std::uint32_t pinned = 0;     ///< read again whenever it may matter
    std::uint64_t served_ms = 0;  ///< when it last had a worker, or began to be led
    turn_schedule schedule{};
    std::map<work_class, std::deque<read_turn>> read{};
    std::map<std::uint64_t, turn_search> searches{};  ///< by request ID
    planned_read turn_read{};
    planned_read run_read{};
    request_pause pause{};
    std::uint64_t led_ms = 0;  ///< since when
    run_schedule runs{};
    std::map<std::uint64_t, work_slot> run_slots{};
  };
  /// How an audience takes turns with the others, and its shards with each other.
  struct rotation {
    std::uint64_t last_lease = 0;
    std::uint32_t next_shard = 0;
  };
  struct supply;
  struct held_query {
    std::uint64_t id = 0;
    turn read;
    std::uint64_t deadline_ms = 0;
  };
  struct lease {
    std::string worker_name;
    known_worker* worker = nullptr;
    std::uint32_t shard = 0;
    turn_basis basis{};
    std::size_t bytes = 0;
    std::size_t in_transit = 0;        ///< see worker_load::add(); 0 once it has left the window
    std::uint64_t listed_ms = 0;       ///< at first, when it should have arrived
    std::uint64_t lost_ms = never_ms;  ///< when it ends, unless it is listed
    std::uint64_t timeout_ms = 0;
    std::uint64_t deadline_ms = 0;
    bool is_alone = false;  ///< it is running alone now
    std::optional<held_query> query{};
    work_slot slot{};  ///< that of a run is in led_shard::run_slots
    // For reports. The last three describe its first item.
    std::uint64_t began_ms = 0;
    std::string name{};
    std::uint32_t attempt = 1;
    std::uint64_t waited_ms = 0;
  };
  using lease_table = std::map<std::uint64_t, lease>;
  using supply_table = std::map<work_audience, supply>;

  [[nodiscard]] std::uint32_t pin_of(std::uint32_t shard) const;
  /// For a shard that this node leads. It ends a tenant's rest.
  led_shard& awake(std::uint32_t shard);
  void rest_idle_tenants();
  /// Null if this node leads none.
  [[nodiscard]] const led_shard* any_shard() const;
  void change_version(led_shard& shard, const served_version& next, std::uint64_t now_ms);

  void note(take_request& request, take_reply& reply, std::uint64_t now_ms);
  void reply_to(waiting_take& take);
  void describe_versions(waiting_take& take) const;
  void review_versions(waiting_take& take);
  void queue_query(held_query query, bool is_first);
  [[nodiscard]] bool has_worker_for(const work_audience& queries) const;
  void end_query(const held_query& query, raft::expected<call_reply, error> outcome);

  /// Ends a lease whose result has arrived. Returns false if there is none.
  bool finish(std::uint64_t id, std::uint64_t now_ms, work_outcome how = work_outcome::completed);
  /// Does nothing if it has ended.
  void end_slot(work_slot& slot, work_outcome how = work_outcome::unknown,
                std::uint64_t now_ms = 0);
  static void confirm(lease& held, std::uint64_t now_ms);
  lease_table::iterator end_lease(lease_table::iterator at);
  /// Ends a lease so that its items lose no attempt.
  lease_table::iterator take_back(lease_table::iterator at, std::uint64_t now_ms);
  void cancel(std::uint64_t id, std::uint64_t now_ms);
  void expire(std::uint64_t now_ms);
  lease_table::iterator check_lease(lease_table::iterator at, std::uint64_t now_ms);
  [[nodiscard]] bool lose(std::uint64_t id, lease& lost, std::uint64_t now_ms);
  /// Drops the turns that no take has fetched, ends pauses, and continues the scan.
  void advance(led_shard& shard, std::uint64_t now_ms);
  void search(led_shard& shard, turn_search wanted);
  void wake_at(std::uint64_t time_ms) { out_.wake_ms = std::min(out_.wake_ms, time_ms); }

  // In dispatcher_dealing.cpp.
  [[nodiscard]] std::size_t space_of(const waiting_take& take) const;
  [[nodiscard]] bool fits(const waiting_take& take, const work_audience& audience) const;
  [[nodiscard]] waiting_take* take_for(const work_audience& audience, std::uint64_t avoided = 0);
  void add_supplies(led_shard& shard, supply_table& all, std::uint64_t now_ms);
  void deal(std::uint64_t now_ms);
  bool deal_one(const work_audience& audience, supply& from, std::uint64_t now_ms);
  bool reserve(waiting_take& take, const work_class& work, supply& from);
  void begin_reads(led_shard& shard, std::uint64_t now_ms);
  lease& hand_out(waiting_take& take, turn read, std::uint64_t now_ms);
  // Each hand_out_next needs the result of take_for(), and returns false if there is no such work.
  bool hand_out_next_query(waiting_take& take, const work_audience& audience, std::uint64_t now_ms);
  bool hand_out_next_turn(waiting_take& least, led_shard& shard, const work_audience& audience,
                          std::uint64_t now_ms);

  // In dispatcher_report.cpp.
  void note_served(std::uint64_t now_ms);
  void add_types(work_by_type& types, std::uint64_t now_ms) const;

  // For live runs, in dispatcher_runs.cpp.
  void note_runs(led_shard& shard, const std::vector<run_change>& changes, std::uint64_t now_ms);
  /// Whether the worker that owns a run can be expected to take its turn.
  [[nodiscard]] bool is_present(const led_shard& shard, const std::string& worker,
                                bool has_attempts, std::uint64_t now_ms) const;
  [[nodiscard]] run_schedule::presence presence_in(const led_shard& shard,
                                                   std::uint64_t now_ms) const;
  [[nodiscard]] bool serves_runs(const take_request& request, const work_audience& audience) const;
  void end_run_slots(led_shard& shard, std::uint64_t now_ms);
  bool hand_out_next_run(waiting_take& least, led_shard& shard, const work_audience& audience,
                         std::uint64_t now_ms);
  void hand_out_own_runs(led_shard& shard, std::uint64_t now_ms);
  void hand_out_run(waiting_take& take, led_shard& shard, run_schedule::offer next,
                    std::uint64_t now_ms);
  [[nodiscard]] bool lose_run(std::uint64_t id, lease& lost, std::uint64_t now_ms);

  const std::uint64_t node_;
  const std::uint32_t shard_count_;
  const bool has_tenants_;
  const std::function<std::uint32_t(std::uint32_t)> pin_of_;
  std::uint64_t leases_;
  std::uint64_t requests_ = 0;
  std::map<std::uint32_t, led_shard> shards_;
  std::map<std::uint32_t, led_shard> resting_;  ///< not in `shards_`
  std::map<std::uint64_t, std::uint32_t> shard_of_request_;
  worker_table workers_;
  take_table takes_;
  std::set<std::uint64_t> answered_;  ///< the takes that get their reply at the end of this pass
  std::map<work_audience, rotation> rotations_;
  bool has_undealt_work_ = false;  ///< so the end of a lease may let a take have it
  std::map<std::string, std::uint64_t> served_ms_;  ///< when each type last had a worker
  /// With the checks. Their callers take turns. None of the queues is empty.
  std::map<work_audience, fair_queue<held_query>> queries_;
  std::size_t query_count_ = 0;  ///< also those with a lease
  std::size_t query_bytes_ = 0;
  lease_table leased_;
  std::map<std::uint64_t, std::uint64_t> cancelled_;  ///< when to forget each lease
  std::uint64_t expire_ms_ = 0;
  turns_report counts_;
  dispatcher_output out_;
};

}  // namespace troupe::durable
