// apply_monitor: what is known about one replica's processor: what it is doing, what it wrote, and
// which fault it has. The roles of the replica write to it, and the node's replica watch reads it
// and adds what follows from the other replicas. It outlives restarts of the replica. Thread-safe.
// Independent of Raft and of the network.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/applying/checkpoints.hpp"
#include "actors/applying/fault_log.hpp"
#include "actors/applying/held_entry.hpp"
#include "actors/applying/processor_call.hpp"
#include "actors/result.hpp"
#include "persistence/apply_records.hpp"
#include "raft/configuration.hpp"

namespace troupe::actors {

class handler_call;

/// 0 to 0: the program has no processor for the group, and the replica only stores its log.
struct version_range {
  std::uint32_t lowest = 1;
  std::uint32_t highest = 1;
  [[nodiscard]] bool contains(std::uint32_t v) const { return lowest <= v && v <= highest; }
};

/// What follows for a replica from the reports of the other replicas.
struct peer_advice {
  raft::node_id successor{};         ///< a healthy voter that can lead instead of a faulty replica
  bool is_majority_healthy = false;  ///< the group can serve without this faulty replica
  std::uint32_t version_to_activate = 0;     ///< 0: none
  std::set<entry_id> suspended{};            ///< entries at which some replica is suspended
  std::set<raft::node_id> out_of_service{};  ///< peers; filled only for a faulty replica
  std::set<raft::log_index> skipped{};       ///< each healthy peer's last skip; likewise
  friend bool operator==(const peer_advice&, const peer_advice&) = default;
};

struct running_handler {
  entry_id at{};  ///< none in a query
  handler_name name{};
};

struct replica_facts {
  std::uint64_t start = 0;  ///< counts the replica's starts
  bool is_loading = true;
  raft::log_index applied{};
  raft::configuration members{};
  version_range supported{};
  persistence::version_record version{};
  codec::group_level level = codec::group_level::level_0;  ///< at `applied`
  raft::log_index last_skipped{};
  checkpoint_window checkpoints{};  ///< since the watch last took them

  /// Why entries are not applied: suspended, unsupported_version or applied_skipped.
  replica_fault halted{};
  handler_name halted_in{};    ///< of a suspended replica
  replica_fault difference{};  ///< diverged or no_majority
  std::optional<held_entry> held{};
  activity stuck_in = activity::none;
  std::optional<running_handler> stuck_handler{};
  bool waits_for_request = false;  ///< the stuck call has made a request to a group
  raft::log_index replies_differ_at{};
  raft::log_index kept_at{};     ///< see codec::replica_report
  raft::log_index rebuilt_at{};  ///< see codec::replica_report
  std::set<entry_id> to_skip{};  ///< found by reading ahead in the committed log
  std::map<entry_id, std::set<std::string>> to_set_aside{};  ///< likewise; handler_name::actor
  peer_advice advice{};

  /// The most serious fault, and the index that another replica needs to take this one's place.
  [[nodiscard]] replica_fault fault() const;
  /// Whether a decision that the replica has read keeps this handler from running at this entry.
  [[nodiscard]] bool spares(entry_id at, const handler_name& in) const;
};

/// A sample of what the processor is doing. Two equal busy samples mean no progress between them.
struct processor_progress {
  activity busy_with = activity::none;
  raft::log_index entered{};  ///< the highest index that apply was called with
  std::uint64_t steps = 0;
  friend bool operator==(const processor_progress&, const processor_progress&) = default;
};

struct deferred_proposal {
  clock::time_point deadline;
  std::function<void()> send;
  completion fail;
};

/// What the monitors of one node share.
class apply_monitors {
 public:
  apply_monitors() = default;
  apply_monitors(std::string fault_path, process_identity identity)
      : faults_(std::move(fault_path), identity) {}

  [[nodiscard]] fault_log& faults() { return faults_; }
  void declare(raft::group_id group, version_range supported);
  [[nodiscard]] version_range declared(raft::group_id group) const;
  /// For a replica that was deleted.
  void forget(raft::group_id group);

  void add_changed(raft::group_id group);
  /// The groups whose monitors changed since the last call; each is listed once.
  std::vector<raft::group_id> take_changed();

  /// `listener` is called whenever a replica's state is at a `compare` entry. Set it before any
  /// replica starts.
  void on_comparison(std::function<void(raft::group_id)> listener) {
    on_comparison_ = std::move(listener);
  }
  void reached_comparison(raft::group_id group) const {
    if (on_comparison_) on_comparison_(group);
  }

 private:
  fault_log faults_;
  mutable std::mutex guard_;
  std::map<raft::group_id, version_range> declared_;
  std::vector<raft::group_id> changed_;
  std::function<void(raft::group_id)> on_comparison_;
};

class apply_monitor {
 public:
  apply_monitor(std::string name, raft::group_id group) : name_(std::move(name)), group_(group) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] raft::group_id group() const { return group_; }

  /// The replica starts from its stored state. Returns the number of this start.
  std::uint64_t begin(const std::shared_ptr<apply_monitors>& node);

  // ---- facts ------------------------------------------------------------------------------------
  [[nodiscard]] replica_facts facts() const;
  /// facts().fault().state, without a lock.
  [[nodiscard]] codec::replica_state state() const { return state_.load(); }
  /// Changes the facts and notifies the watch.
  template <class Change>
  void update(const Change& change) {
    record(change);
    mark_changed();
  }
  /// The same for the watch itself.
  template <class Change>
  void record(const Change& change) {
    const std::scoped_lock lock(guard_);
    const auto version = facts_.version.active;
    change(facts_);
    if (facts_.version.active != version && on_new_version_) on_new_version_();
    state_ = facts_.fault().state;
    is_held_ = facts_.held.has_value();
    has_version_to_activate_ = facts_.advice.version_to_activate > facts_.version.active;
  }
  [[nodiscard]] bool has_version_to_activate() const { return has_version_to_activate_.load(); }
  /// Replaces the function that is called when the active version changes. That happens under a
  /// lock, so it must neither block nor call this object.
  void on_new_version(std::function<void()> listener) {
    const std::scoped_lock lock(guard_);
    on_new_version_.swap(listener);
  }
  /// Has no effect if the replica was restarted or kept since `seen`. Both calls also write to the
  /// node's fault log.
  void set_difference(const replica_fault& fault, const replica_facts& seen);
  void clear_difference();
  void mark_changed();
  /// Called by the watch before it reads the facts.
  void clear_changed() { is_listed_ = false; }

  // ---- progress ---------------------------------------------------------------------------------
  /// A batch is with the processor. Only its reply ends that, not a restart of the replica.
  void set_awaited(bool is_awaited);
  /// Call periodically during long work, so that it does not count as stuck.
  void note_step() { steps_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] processor_progress progress() const;
  /// A message to the processor would now wait for a call that may never return.
  [[nodiscard]] bool is_blocked() const;
  [[nodiscard]] bool is_inside_processor() const {
    return inside_ != activity::none || pooled_queries_ > 0 || abandoned_calls_ > 0;
  }
  [[nodiscard]] bool has_requested() const { return has_requested_.load(); }

  // ---- faults -----------------------------------------------------------------------------------
  /// Counts it, and logs it unless one was logged within the last second.
  void note_exception(std::string_view where, std::string_view what);
  [[nodiscard]] std::uint64_t exceptions() const { return exceptions_.load(); }
  /// The entries at which this program crashed in earlier runs.
  [[nodiscard]] std::map<entry_id, std::uint32_t> crashes() const;
  [[nodiscard]] bool suspends(entry_id at) const;
  [[nodiscard]] handler_name handler_at(entry_id at) const;

  // ---- held entries -----------------------------------------------------------------------------
  [[nodiscard]] std::optional<held_entry> held() const;
  /// Records an attempt that has failed after `took`, and returns it with its count and next time.
  held_entry hold(held_entry failed, clock::time_point now, clock::duration took);
  /// Reports that all entries up to `index` are applied. True if that ends the hold.
  bool pass_hold(raft::log_index index);
  /// If this command is held for lack of memory, suspends the replica there until the command is
  /// skipped or the process restarts. Call it from the group actor, and send the FSM caller resume.
  void halt_held(entry_id at);
  /// Call it before each commit. It and halt_held() exclude each other, so an attempt that is in
  /// progress cannot complete an entry at which the replica has halted.
  [[nodiscard]] bool begin_commit();

  // ---- handlers of durable actors ---------------------------------------------------------------
  [[nodiscard]] std::optional<running_handler> current_handler() const;
  /// Gives up the handler that is running for this entry, or for a query if `at` is none, and
  /// returns it. Its thread never returns to the processor. Unless the entry is applied, the
  /// replica is suspended there. Call it from the group actor, and send the FSM caller a flush.
  std::optional<handler_name> abandon(entry_id at);
  /// In this process. A host of the processor that began before the last one is lost with it.
  [[nodiscard]] std::uint32_t abandoned_calls() const { return abandoned_calls_.load(); }
  /// See fault_log.
  void reject_queries(const handler_name& in);
  [[nodiscard]] std::vector<handler_name> rejected_queries() const;
  void allow_queries(const std::string& actor, raft::log_index index);

  // ---- proposals from apply ---------------------------------------------------------------------
  /// From level 2 on. Earlier entries were applied without it, and must replay to the same result.
  void start_deferring() { defers_ = true; }
  /// Fails the deferred proposals whose deadline is not after `now`.
  void expire_deferred(clock::time_point now);

 private:
  friend class handler_call;
  friend class processor_call;
  /// Each handler is progress, so an entry of many is not stuck.
  void enter_handler(handler_call& call) {
    note_step();
    handler_.store(&call, std::memory_order_release);
  }
  /// False if the call was abandoned.
  bool leave_handler(handler_call& call);
  void enter(activity what, raft::log_index index);
  void leave(activity what);
  void note_request() { has_requested_ = true; }
  bool note_proposal_from_apply();
  void defer(deferred_proposal proposal);
  void release_requests();
  void record_crash(activity what, entry_id at, const handler_site* in) const noexcept;

  const std::string name_;
  const raft::group_id group_;
  std::once_flag attached_;
  std::shared_ptr<apply_monitors> shared_;
  std::atomic<apply_monitors*> node_{nullptr};  ///< `shared_`, once it is set

  mutable std::mutex guard_;
  replica_facts facts_;
  std::function<void()> on_new_version_;
  std::vector<deferred_proposal> deferred_;  ///< of one call of apply

  mutable std::mutex handler_guard_;  ///< keeps the call that handler_ points to from ending
  std::atomic<handler_call*> handler_{nullptr};
  std::atomic<std::uint32_t> abandoned_calls_{0};

  std::atomic<codec::replica_state> state_{codec::replica_state::loading};
  std::atomic<bool> has_version_to_activate_{false};
  std::atomic<bool> is_held_{false};
  std::atomic<bool> is_listed_{false};
  std::atomic<bool> is_awaited_{false};
  std::atomic<activity> inside_{activity::none};
  std::atomic<std::uint32_t> pooled_queries_{0};
  std::atomic<raft::log_index> entered_{};
  std::atomic<std::uint64_t> steps_{0};
  std::atomic<bool> has_requested_{false};
  std::atomic<bool> defers_{false};
  std::atomic<bool> has_warned_of_proposal_{false};
  std::atomic<std::uint64_t> exceptions_{0};
  std::atomic<clock::time_point> next_exception_line_{};
};

}  // namespace troupe::actors
