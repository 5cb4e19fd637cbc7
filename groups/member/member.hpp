// member: one replica of one Raft group, and the state of its group actor. It gives the Raft core
// its inputs, and carries out each of the core's outputs in one place. Proposals, reads, log writes
// and timers are handled here. Every other job has a part of its own, which owns that job's state.
// Independent of what commands mean, and of which nodes should hold the group.
//
// An input is only noted, or passed to the core. flush() then acts on all inputs together, so that
// a burst of proposals costs one log write and one message to each follower.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/election_timer.hpp"
#include "groups/member/batch_permit.hpp"
#include "groups/member/candidacy.hpp"
#include "groups/member/cluster_agreement.hpp"
#include "groups/member/group_channels.hpp"
#include "groups/member/group_pace.hpp"
#include "groups/member/group_quota.hpp"
#include "groups/member/group_time.hpp"
#include "groups/member/membership_changes.hpp"
#include "groups/member/membership_watch.hpp"
#include "groups/member/pending_reads.hpp"
#include "groups/member/pending_writes.hpp"
#include "groups/member/processor_control.hpp"
#include "groups/member/proposal_times.hpp"
#include "groups/member/read_lag.hpp"
#include "groups/member/replica_parts.hpp"
#include "groups/member/replica_rescue.hpp"
#include "groups/member/replica_status.hpp"
#include "groups/member/snapshot_transfers.hpp"
#include "groups/member/start_report.hpp"
#include "groups/member/traced_entries.hpp"
#include "groups/time/suspend_watch.hpp"
#include "persistence/log_time.hpp"

namespace troupe::groups {

class member {
 public:
  member(services node, group_spec spec, role_host host)
      : replica_{std::move(node), std::move(spec), std::move(host)} {}
  /// Its parts refer to each other.
  member(const member&) = delete;
  member& operator=(const member&) = delete;

  /// Creates the core and the replica's actors from what was read from disk.
  void begin(actors::loaded_member loaded, clock::time_point now);
  /// False before begin(), and while a snapshot is being installed.
  [[nodiscard]] bool serving() const { return replica_.core.has_value(); }

  // ---- inputs: only while serving, and each must be followed by flush() -------------------------

  /// Tells the core how much time has passed, whether the disk still works, and what has happened
  /// to the links.
  void advance(clock::time_point now);
  /// The batch stays open for further proposals until it is the group's turn.
  void propose(std::shared_ptr<open_batch> batch);
  void query(query_request&& r);
  void receive(actors::peer_messages& arrived, clock::time_point now);
  void stable(raft::write_sequence through) { writes_.stable(core(), through); }
  void fetched(actors::fetched& f) { core().fetched(f.request, std::move(f.found)); }
  void compacted(const actors::log_compacted& c) { snapshots_.compacted(c, writes_.bytes()); }
  /// Needs a flush() only if has_output().
  void applied(const actors::applied& batch, clock::time_point now);
  /// Needs no flush().
  void apply_now();
  /// The link to `peer` has dropped messages of this group.
  void peer_lost(raft::node_id peer, clock::time_point now);
  /// The election timer has fired, or something that the replica watches has changed.
  void woken();
  /// The FSM caller has applied an entry that cluster_agreement proposed.
  void agreed(const codec::agreement& on);
  /// Call flush() first. True if the replica must restart, to load the entry that this has written.
  bool rescue(const rescue_request& r, clock::time_point now);

  [[nodiscard]] bool has_output() const { return replica_.core->has_output(); }
  /// Gives the collected requests to the core, and carries out all of its output.
  void flush(clock::time_point now);

  // ---- also while not serving -------------------------------------------------------------------

  /// Declines a proposal, without naming a leader.
  void postpone(propose_request&& r);
  [[nodiscard]] group_status status(clock::time_point now);
  /// Empty if the replica knows its leader and has caught up since it started.
  [[nodiscard]] std::string not_ready() const { return status_.not_ready(); }

  // ---- the parts that take inputs of their own --------------------------------------------------

  [[nodiscard]] const services& node() const { return replica_.node; }
  [[nodiscard]] const group_spec& spec() const { return replica_.spec; }
  [[nodiscard]] cluster_agreement& agreement() { return agreement_; }
  [[nodiscard]] const membership_watch& membership() const { return membership_; }
  [[nodiscard]] membership_changes& changes() { return changes_; }
  [[nodiscard]] snapshot_transfers& snapshots() { return snapshots_; }
  [[nodiscard]] processor_control& control() { return control_; }

 private:
  [[nodiscard]] raft::core& core() { return *replica_.core; }

  void start_actors(std::shared_ptr<persistence::group_state> data);
  [[nodiscard]] bool is_voter_of_new_shard() const;
  void announce_start();
  void install(const raft::install_snapshot& snapshot);

  void notice_link_events(clock::time_point now);
  void link_changed(raft::node_id peer, bool is_connected, clock::time_point now);
  void peer_gone(raft::node_id peer, clock::time_point now);

  void publish_service();
  void campaign_if_due(clock::time_point now);
  [[nodiscard]] batch_limiter* limiter() const;
  [[nodiscard]] group_pace make_pace() const;
  void flush_soon() const;
  /// Why the collected proposals cannot go to the core yet.
  enum class wait : std::uint8_t { none, for_pace, for_place };
  [[nodiscard]] wait ask_for_turn(clock::time_point now);
  void take_turn();
  void reject_overdue(clock::time_point now);
  void close_batch();
  void collect(std::vector<propose_request> taken);
  void reject_collected(const error& why);
  void postpone_proposals();
  void postpone_collected();
  void divert_collected(const processor_outage& outage);
  void propose_collected(clock::time_point now);
  void propose_together(std::vector<propose_request> batch, clock::time_point now);
  [[nodiscard]] bool stamp(const std::vector<propose_request>& batch,
                           std::vector<raft::bytes>& commands, raft::entry_type& type);
  void propose_to_channels(std::vector<propose_request> batch, clock::time_point now);
  void accept(std::vector<propose_request>& batch, const raft::proposed& at, clock::time_point now);
  void decline(propose_request&& r, const raft::refusal& why) const;
  static void postpone(const std::vector<query_request>& queries);

  bool handle_output(clock::time_point now);
  void role_changed(const raft::soft_state& soft, clock::time_point now);
  void leader_found(raft::node_id leader);
  void send_messages(std::vector<raft::message>&& messages);
  void write(raft::write&& w, clock::time_point now);
  void fetch(const std::vector<raft::fetch>& wanted);
  void serve_reads(const std::vector<raft::read_ready>& ready, clock::time_point now);
  void serve_queries(raft::log_index index, std::vector<query_request> queries);
  void follow_read_lag(clock::time_point now);
  const actors::replicator_actor& replicator_for(raft::node_id follower);
  void stop_replicators();

  void set_timer(clock::time_point now);
  void wake_by(clock::time_point deadline);

  replica_parts replica_;
  actors::processor_actor processor_;
  std::map<raft::node_id, actors::replicator_actor> replicators_;  ///< only on the leader

  std::vector<propose_request> proposals_;  ///< collected for the next flush
  std::shared_ptr<open_batch> open_;        ///< has later ones; may be null
  std::vector<query_request> queries_;      ///< collected for the next flush
  batch_permit permit_{limiter(), [this] { flush_soon(); }};
  group_pace pace_ = make_pace();
  pending_reads reads_;
  read_lag lag_{replica_.facts().election_timeout()};
  pending_writes writes_;
  persistence::leader_clock session_clock_;
  proposal_times proposal_times_{replica_.node.figures->stages};
  traced_entries traced_;

  actors::election_timer_actor timer_;
  std::optional<actors::tick_counter> ticks_;
  suspend_watch suspends_{5};  ///< a lease has a margin for a shorter one
  clock::time_point wakes_at_ = clock::time_point::max();  ///< the timer's pending deadline
  candidacy candidacy_{replica_.facts(), replica_.spec.id};
  std::uint64_t link_event_ = 0;      ///< the latest that the core knows of
  raft::node_id handed_over_by_;      ///< the last leader that has named this replica
  raft::term handed_over_for_;        ///< the term of the election that it has asked for
  raft::node_id last_leader_;         ///< kept while the group has none
  bool is_last_leader_gone_ = false;  ///< the connection to its node has closed since
  bool is_dormant_ = false;           ///< the core had no timer after the last flush

  // Each part may use those above it.
  cluster_agreement agreement_{replica_};
  group_time time_{replica_};
  group_channels channels_{replica_, agreement_, time_};
  group_quota quota_{replica_};
  membership_watch membership_{replica_};
  replica_status status_{replica_, agreement_, membership_, reads_, lag_};
  membership_changes changes_{replica_, agreement_, membership_, status_};
  start_report start_{replica_, changes_.plan()};
  replica_rescue rescue_{replica_, agreement_, membership_, changes_};
  snapshot_transfers snapshots_{replica_, agreement_};
  processor_control control_{replica_, agreement_, status_};
};

}  // namespace troupe::groups
