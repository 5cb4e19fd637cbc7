// member: the state of a group actor: the core, the roles around it, and what waits for the next
// flush. member.cpp interprets outputs, member_administration.cpp serves operators,
// member_standing.cpp rejects what the replica cannot serve, member_rescue.cpp goes on without a
// quorum; group_actor.cpp routes messages.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/election_timer.hpp"
#include "cluster/directory/reconciler.hpp"
#include "groups/member/candidacy.hpp"
#include "groups/member/change_gate.hpp"
#include "groups/member/follower_lag.hpp"
#include "groups/member/last_leader.hpp"
#include "groups/member/leadership_story.hpp"
#include "groups/member/level_agreement.hpp"
#include "groups/member/log_compaction.hpp"
#include "groups/member/membership_watch.hpp"
#include "groups/member/pending_reads.hpp"
#include "groups/member/pending_writes.hpp"
#include "groups/member/processor_control.hpp"
#include "groups/member/proposal_times.hpp"
#include "groups/member/recent_longest.hpp"
#include "groups/member/replica_founding.hpp"
#include "groups/member/snapshot_export.hpp"
#include "groups/member/traced_entries.hpp"
#include "groups/messages.hpp"
#include "groups/tables/services.hpp"
#include "persistence/log_time.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

/// What a member may do with the actor that holds it. A linked role and the member end together.
struct role_host {
  caf::actor_system* system = nullptr;
  group_actor self;
  std::function<void(const caf::actor&)> link;
  std::function<void(const caf::actor&)> unlink;
};

class member {
 public:
  member(services node, group_spec spec, role_host host)
      : node_(std::move(node)), spec_(std::move(spec)), host_(std::move(host)) {}
  /// Its parts refer to its fields.
  member(const member&) = delete;
  member& operator=(const member&) = delete;

  /// The stores have answered: makes the core and the roles. `now` starts its time.
  void begin(actors::loaded_member loaded, replica_start start, clock::time_point now);
  [[nodiscard]] bool serving() const { return core_.has_value(); }

  // ---- inputs; each is followed by flush() sooner or later --------------------------------------
  void advance(clock::time_point now);
  void arrived(actors::peer_messages& m);
  void propose(propose_request&& r) { proposals_.push_back(std::move(r)); }
  void query(query_request&& r);
  void transfer(transfer_request&& r);
  void change(change_request&& r);
  void snapshot(const snapshot_request& r);
  /// After flush(). True: the member has to start again, from what it has written.
  bool rescue(const rescue_request& r, clock::time_point now);
  /// True: the member has to start again.
  bool control(control_request&& r) { return control_->carry_out(std::move(r)); }
  void found(const found_groups& groups) {
    if (level_.level() >= codec::group_level::third) replica_founding::propose(*core_, groups);
  }
  [[nodiscard]] bool is_outdated_by_founding() const { return founding_.is_outdated(*core_); }
  /// The node has been fenced since it began (groups/peers/fence.hpp): it has to start again.
  [[nodiscard]] bool is_outdated_by_fence() const;
  void reconfigured(const actors::reconfigured& now);
  void agreed(const codec::agreement& on);
  void exported(const actors::exported& e);
  void installed(const persistence::status& outcome);
  void snapshot_sent(const actors::snapshot_sent& s);
  void compacted(const actors::log_compacted& c);
  void stable(raft::write_sequence through) { writes_.stable(*core_, through); }
  void fetched(actors::fetched& f) { core_->fetched(f.request, std::move(f.found)); }
  void applied(const actors::applied& batch, clock::time_point now);
  void peer_lost(raft::node_id peer, clock::time_point now);
  void peer_gone(raft::node_id peer, clock::time_point now);
  void woken() {
    armed_ = clock::time_point::max();
    compact_if_long();  // a follower that was waited for may be away for good
    reconciler_.look_soon();
  }

  [[nodiscard]] bool has_output() const { return core_->has_output(); }
  /// Gives collected requests to the core and carries out everything that it wants.
  void flush(clock::time_point now);

  [[nodiscard]] group_status status(clock::time_point now);
  /// Empty when this member has caught up since its start and knows its leader.
  [[nodiscard]] std::string not_ready() const;

  /// They wait in the forwarder until their deadline; what another node forwarded is refused, and
  /// waits in that node's.
  void refuse_while_loading(propose_request&& r);
  void refuse_while_loading(query_request&& r);
  void refuse_while_loading(transfer_request&& r);
  void refuse_while_loading(change_request&& r);

 private:
  void release(const caf::actor& role);
  void keep(const char* role, const caf::actor& who);
  void raise_level(clock::time_point now);
  void propose_collected(clock::time_point now);
  void propose_together(std::vector<propose_request> batch, clock::time_point now);
  bool pass_gate(std::vector<propose_request>& batch, std::vector<raft::bytes>& commands);
  void accept(std::vector<propose_request>& batch, const raft::proposed& at, clock::time_point now);
  void decline(propose_request&& r, const raft::refusal& why);
  void read_collected();
  [[nodiscard]] error objection_to(const codec::wanted_change& change) const;
  template <class Forward, class Request>
  void pass_on(Request&& r, raft::node_id leader);
  void refuse_transfer(transfer_request&& r, const raft::refusal& why);
  void refuse_change(change_request&& r, const raft::refusal& why);
  /// It shows its log and state, but takes no step in Raft and serves no request.
  [[nodiscard]] bool is_fenced() const { return !fenced_by_.is_none(); }
  void update_membership(clock::time_point now);
  [[nodiscard]] error not_a_member() const;
  void refuse_collected();
  void follow_book(const persistence::group_state& data);
  void meet_new_members(const raft::entries& appended);
  void read_book(const raft::bytes& context);
  void promote_learner(clock::time_point now);
  [[nodiscard]] raft::bytes context_of(codec::address_book book,
                                       const std::vector<raft::node_id>& to_vote,
                                       placement::generation generation = {}) const;
  /// Tells the node once the core no longer takes its log for a copy.
  void clear_copy();
  [[nodiscard]] rescue_view what_is_left() const;
  void reconcile(clock::time_point now);
  void tend_processor(clock::time_point now);

  bool carry_out(clock::time_point now);
  void write(raft::write&& w, clock::time_point now);
  void send_messages(std::vector<raft::message>&& messages);
  void fetch(const std::vector<raft::fetch>& wanted);
  void heal_another();
  [[nodiscard]] bool is_healed_by(const raft::message& m) const;
  void want_snapshots(const std::vector<raft::snapshot_wanted>& wanted);
  void send_snapshot(raft::message&& announcement);
  void stop_sending_snapshots();
  /// Ends this life of the member: it begins again with the state of the snapshot.
  void install(const raft::install_snapshot& snapshot);
  void compact_if_long();
  void compact_up_to(std::optional<raft::log_index> limit);
  void make_way(raft::node_id successor, clock::time_point now);
  void taken(const std::vector<propose_request>& batch, raft::log_index last,
             clock::time_point now);
  void measure(clock::time_point now);
  void serve_reads(const std::vector<raft::read_ready>& ready);
  void retry_queries(std::vector<query_request> queries);
  void role_changed(const raft::soft_state& soft, clock::time_point now);
  void tell(const story_line& line) const;
  void tell_of_trouble(clock::time_point now);
  void tell_of_leader(raft::node_id leader);
  void rearm();
  actors::replicator_actor& replicator_for(raft::node_id peer);

  services node_;
  group_spec spec_;
  role_host host_;
  group_entry_ptr entry_;  ///< null where the group is in no directory
  std::optional<raft::core> core_;
  change_gate gate_;
  replica_founding founding_{node_, spec_};
  std::optional<actors::tick_counter> ticks_;
  clock::time_point armed_ = clock::time_point::max();
  std::optional<candidacy> candidacy_;
  std::optional<leadership_story> story_;
  follower_lag lag_;
  level_agreement level_;
  std::vector<raft::node_id> to_vote_;  ///< learners, as soon as they have caught up
  clock::time_point look_at_learners_at_{};
  reconciler reconciler_{node_, spec_};
  membership_watch membership_;
  raft::node_id fenced_by_;
  last_leader last_leader_;

  std::shared_ptr<actors::apply_monitor> monitor_;
  std::optional<processor_control> control_;  ///< as long as the core
  std::optional<actors::processor_actor> processor_;
  std::optional<actors::fsm_caller_actor> fsm_caller_;
  std::optional<actors::election_timer_actor> timer_;
  std::map<raft::node_id, actors::replicator_actor> replicators_;  ///< while leading

  snapshot_export export_;
  std::map<raft::node_id, actors::snapshot_sender_actor> senders_;
  raft::log_index installing_;  ///< the snapshot that ends this life of the member
  log_compaction compaction_;

  persistence::leader_clock stamps_;
  std::vector<propose_request> proposals_;
  std::vector<query_request> queries_;
  pending_reads reads_;
  pending_writes writes_;

  raft::log_index applied_;
  raft::term last_term_;  ///< of the last entry that the log writer was given
  recent_longest apply_times_;
  std::optional<proposal_times> proposal_times_;
  traced_entries traced_;
  raft::log_origin origin_ = raft::log_origin::own;
};

}  // namespace troupe::groups
