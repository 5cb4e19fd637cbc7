// core: the Raft protocol of one member of one group, as a machine. Inputs are method calls,
// effects come out of take_output(). Pure: no clock (time is tick()), no disk (storage answers by
// notices), no threads, no chance beyond the seed. Same options, state and inputs give the same
// outputs.
//
// Sources: Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm" (cited as
// Raft §n); Ongaro's thesis, "Consensus: Bridging Theory and Practice" (cited as Thesis §n).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/configuration_change.hpp"
#include "raft/configuration_history.hpp"
#include "raft/conflict.hpp"
#include "raft/entry.hpp"
#include "raft/expected.hpp"
#include "raft/log.hpp"
#include "raft/majority_check.hpp"
#include "raft/message.hpp"
#include "raft/output.hpp"
#include "raft/progress.hpp"
#include "raft/read_index.hpp"
#include "raft/restored_state.hpp"
#include "raft/roles.hpp"
#include "raft/seed.hpp"
#include "raft/status.hpp"
#include "raft/types.hpp"
#include "raft/vote_guard.hpp"

namespace troupe::raft {

enum class read_policy : std::uint8_t {
  quorum,  ///< each read round is confirmed by a quorum (Thesis §6.4)
  lease,   ///< the leader trusts its lease while check-quorum holds (Thesis §6.4.1)
};

/// Of election priorities.
inline constexpr std::uint8_t priority_max = 4;

struct core_options {
  node_id self;
  std::uint32_t election_timeout_ticks = 50;  ///< lower bound; drawn from [this, 2 × this)
  std::uint32_t heartbeat_ticks = 5;          ///< must be less than the election timeout
  bool pre_vote = true;
  bool check_quorum = true;
  read_policy reads = read_policy::quorum;
  /// With lease reads: a member that starts again votes for nobody during one election timeout, as
  /// it may have confirmed a lease before. Scripts that elect at once turn it off.
  bool restart_grace = true;
  /// A member that starts again asks the others what is committed before it takes part in an
  /// election: its directory may have been put back to an earlier state. They have to know the
  /// question.
  bool asks_what_is_committed = false;
  /// The first leader of a group is elected once every voter has answered, and none of them holds
  /// anything: a majority could found a second group beside one that has data.
  bool first_election_needs_all = false;
  /// The node is new, or has lost its disk: nobody can tell. Until it holds entries, or has voted
  /// in the group's first election, it votes for nobody who has some: it may have acknowledged
  /// more.
  bool may_have_lost_all = false;
  bool step_down_on_removal = true;  ///< naming a successor (Thesis §4.2.2, §3.10)
  /// Who leads first, 1 (last) to 4: each step below 4 waits one election timeout more.
  std::uint8_t election_priority = 4;
  /// An idle leader whose connected followers have everything sends no heartbeats after this long,
  /// and their election timers stop, until any message or request. The host must report lost
  /// connections. 0: never.
  std::uint32_t quiesce_after_ticks = 0;
  /// A leader that has nothing else to send tells of a new commit index after so long: while
  /// entries flow the next of them carries it. 0: at once.
  std::uint32_t commit_notice_ticks = 0;
  /// A learner that lacks more committed entries, or never answered, is not made a voter.
  std::uint64_t promotion_lag_max = 1024;
  std::uint64_t append_bytes_max = 1U << 20U;             ///< entries in one append request
  std::uint32_t append_requests_in_flight_max = 256;      ///< per follower while replicating
  std::uint64_t append_bytes_in_flight_max = 32U << 20U;  ///< per follower
  std::uint64_t uncommitted_bytes_max = 64U << 20U;       ///< beyond it proposals are refused
  std::uint64_t apply_bytes_max = 4U << 20U;       ///< committed entries handed out in one output
  std::uint64_t unapplied_bytes_max = 32U << 20U;  ///< handed out and not yet applied
  std::uint64_t cached_bytes_max = 32U << 20U;     ///< applied, stable entries kept for followers
  std::uint64_t spare_bytes_max = 64U << 10U;  ///< of them those that no follower is known to lack
  std::uint32_t pending_reads_max = 65536;
  std::uint64_t seed = 1;
  /// Counts only with asks_what_is_committed, and for a log that has seen a term.
  log_origin origin = log_origin::own;
  /// If set, gives each entry that this member creates its checksum. Otherwise the host computes
  /// it each time it encodes the entry.
  std::uint64_t (*checksum_of)(const entry&) = nullptr;
};

/// Why a request was refused. In every case it surely did not happen: a retry is safe.
enum class refusal_code : std::uint8_t {
  not_leader,      ///< `leader` says whom to ask, none when unknown
  term_mismatch,   ///< the proposal expected another term than the leader's
  transferring,    ///< leadership is being handed over, or should be: storage stalls
  overloaded,      ///< a byte or count limit is reached
  unknown_peer,    ///< no such member in this group
  not_a_voter,     ///< a learner cannot lead
  change_pending,  ///< another membership change is under way, or no entry of this term committed
  invalid_change,  ///< the change would leave no voter, or does not fit the joint phase
  not_caught_up,   ///< a learner that lacks more than promotion_lag_max entries cannot vote yet
  too_large,       ///< one command over append_bytes_in_flight_max
};

struct refusal {
  refusal_code code = refusal_code::not_leader;
  node_id leader;
  raft::term term;
  std::string why;  ///< for invalid_change
};

/// Where a proposal was put. It happened if and only if this index is applied with this term.
struct proposed {
  raft::term term;
  log_index first;
  log_index last;
};

class core {
 public:
  core(core_options options, restored_state state);
  ~core();
  core(core&&) noexcept;
  core& operator=(core&&) noexcept;
  core(const core&) = delete;
  core& operator=(const core&) = delete;

  // ---- time -------------------------------------------------------------------------------
  /// `count` ticks passed. Many at once have the effect of the same number one by one, except that
  /// at most one election or heartbeat round starts. Tell of them before step(): who heard whom,
  /// and how long a lease lasts, is judged by the ticks that were told.
  void tick(std::uint32_t count);
  /// Ticks until tick() would do something; the host may sleep that long. Never 0.
  [[nodiscard]] std::uint32_t ticks_until_due() const;
  /// For scripts and simulations: this many ticks instead of the drawn timeout, until the next
  /// draw.
  void fix_election_timeout(std::uint32_t ticks) { randomised_timeout_ = ticks; }

  // ---- peers ------------------------------------------------------------------------------
  /// A message from another member. Stale, foreign and invalid messages are dropped; one that
  /// contradicts this replica's history stops it (conflict.hpp). No message fails an assertion.
  void step(message m);
  /// The link to `peer` lost messages: replication to it falls back to probing.
  void unreachable(node_id peer);
  /// Like unreachable(), from a host that also reports each return of a connection. The group may
  /// then quiesce without a peer that is not connected, and a change wakes only the replicas that
  /// it concerns. `peer` need not be a member. Every peer counts as connected at first.
  void link_changed(node_id peer, bool is_connected);
  /// Whether the check after a restart (vote_guard.hpp) still waits for a reply from `peer`.
  [[nodiscard]] bool awaits_reply_of(node_id peer) const {
    return guard_.needs_commit_of(guarded(), peer);
  }
  /// Whether such a voter is running, but its replies cannot arrive. While that is so, the check
  /// does not time out.
  void replies_blocked(bool are_blocked) { guard_.replies_blocked(guarded(), are_blocked); }
  /// Every member understands commit_notice. Until this call, a leader sends an empty append
  /// instead, to which each follower responds.
  void allow_commit_notices() { may_send_commit_notices_ = true; }
  void set_commit_notice_ticks(std::uint32_t ticks) { options_.commit_notice_ticks = ticks; }
  /// Every member and its host understands bundles (bundle.hpp). Until this call, a leader makes an
  /// entry of each command.
  void allow_bundles() { may_bundle_ = true; }

  // ---- requests ---------------------------------------------------------------------------
  /// Appends the commands at consecutive indexes. All are accepted or none.
  expected<proposed, refusal> propose(std::span<const bytes> commands,
                                      std::optional<term> expected_term = std::nullopt,
                                      entry_type type = entry_type::data);
  /// Appends a leap (rescue.hpp) that ends at `last`, unless the log reaches that far. False if
  /// this member takes no proposal now.
  bool leap_to(log_index last);
  /// Appends a configuration entry; in force at once (Thesis §4.1). One change at a time, and none
  /// before an entry of this term is committed: a leader that has not heard of an earlier change
  /// could decide without its voters.
  expected<proposed, refusal> propose_configuration(
      const configuration_change& change, std::optional<term> expected_term = std::nullopt);
  /// Why propose_configuration() would reject `change` now, apart from its being invalid.
  [[nodiscard]] std::optional<refusal> refuse_change(
      const configuration_change& change, std::optional<term> expected_term = std::nullopt) const;
  /// Leader only: sends heartbeats now, also in a quiesced group, to learn which members respond.
  member_poll poll_members();
  /// Leader only: check_majority() with the members that have responded since `poll` began. Pending
  /// instead of lost for one election timeout. The host proposes a change only once this is won.
  [[nodiscard]] majority_check check_poll(const member_poll& poll,
                                          const configuration& target) const;
  /// Asks for a linearizable read (Thesis §6.4). Answered by output.reads or reads_failed. On a
  /// follower the leader is asked; refused when no leader is known.
  expected<void, refusal> read(read_id id);
  /// Time may have passed that the ticks do not show, as during a suspend. Only a heartbeat round
  /// that starts after the next tick gives a lease again.
  void end_lease() { leases_from_ = now_ + 1; }
  /// Hands leadership to `to` (Thesis §3.10); given up after one election timeout.
  expected<void, refusal> transfer_leadership(node_id to);
  /// The cluster has begun elsewhere: first_election_needs_all has had its use.
  void begin_with_majority() { guard_.allow_majority(); }
  /// Starts an election now, as if the election timer had run out.
  void campaign() { start_campaign(false); }
  /// Whether this replica has voted, for itself or another, and has not heard the outcome. A
  /// campaign() would then disrupt that election.
  [[nodiscard]] bool awaits_election() const;
  /// Forgets the leader without waiting for the timeout; used when it is known to be gone.
  void forget_leader();

  // ---- storage ----------------------------------------------------------------------------
  /// The write with this sequence, and all before it, are durable.
  void log_stable(write_sequence sequence);
  /// With no output left: whether log_stable() may lead to some. While it does not, it may be put
  /// off, up to the next input.
  [[nodiscard]] bool awaits_storage() const;
  /// Whether what storage was given has been under way for so long that the host holds it against
  /// it. While it is so, this member does not campaign: its own vote could not become durable. As a
  /// leader it takes no proposals, and hands over to the voter that has most, if the others can
  /// elect one without it; it tries again after a while.
  void storage_stalled(bool is_stalled);
  /// The processor holds everything up to `index`.
  void applied(log_index index) { log_.applied_to(index); }
  /// Answer to an output.fetch. `found` is consecutive from request.first, never empty.
  void fetched(const fetch& request, entries found);
  /// The host has a snapshot at `point` to send to `to`.
  void snapshot_ready(node_id to, install_snapshot snapshot);
  /// Sending the snapshot to `to` ended; on success the follower has acknowledged receipt.
  void snapshot_finished(node_id to, bool ok);
  /// The log up to `index` may be forgotten: it is in a durable snapshot. `index` ≤ applied.
  void compacted(log_index index) { log_.compact_to(index); }
  /// Up to here nobody who is being heard still needs the log. A follower that is being sent a
  /// snapshot needs what comes behind it. Without heed of followers: up to here the processor holds
  /// enough to make a snapshot of. A member that joined cannot, before it has applied the first
  /// configuration in its log: it would not know whose snapshot that is.
  [[nodiscard]] log_index compactable(bool heeds_followers = true) const;

  // ---- effects ----------------------------------------------------------------------------
  [[nodiscard]] bool has_output() const;
  output take_output();

  [[nodiscard]] core_status status() const;
  [[nodiscard]] const soft_state& soft() const { return soft_; }
  [[nodiscard]] log_index commit() const { return log_.commit(); }
  /// Whether its log is still a copy that may lack what it has acknowledged. Once it is not, the
  /// host starts it as log_origin::own.
  [[nodiscard]] bool is_copy() const { return guard_.is_copy(); }
  /// Why the replica has stopped, if it has.
  [[nodiscard]] const std::optional<raft::conflict>& conflict() const { return conflict_; }
  /// The first index that the log holds, or would hold next.
  [[nodiscard]] log_index first() const { return log_.first(); }
  /// The configuration in force.
  [[nodiscard]] const configuration& peers() const { return configurations_.latest(); }
  /// None if the log does not hold that entry. For the checks of invariants.
  [[nodiscard]] std::optional<term> term_at(log_index index) const { return log_.term_at(index); }

 private:
  // Each concern has a file of its own, the public calls that belong to it included.

  // ---- effects.cpp ------------------------------------------------------------------------
  void send(node_id to, message_body body);
  /// Leaves once everything that this member has changed so far is durable.
  void promise(node_id to, raft::term at, message_body body);
  /// The log matches the leader's up to `matched`, once durable.
  void accept(node_id leader, log_index matched);
  [[nodiscard]] bool has_unstarted_write() const;
  [[nodiscard]] bool is_all_durable() const {
    return !has_unstarted_write() && issued_ == durable_;
  }
  void start_write(output& out);
  void hand_out_committed(output& out);

  // ---- core.cpp ---------------------------------------------------------------------------
  [[nodiscard]] bool is_leader() const { return std::holds_alternative<leader_state>(role_); }
  [[nodiscard]] leader_state* leading() { return std::get_if<leader_state>(&role_); }
  /// Raft §5.1: what a message's term means for ours, and whether its body counts.
  [[nodiscard]] bool admit(const message& m);
  void answer_stale(const message& m);
  void adopt_term(raft::term t);
  void tick_follower();
  void tick_leader(std::uint32_t count);
  void expire_forwarded_reads();
  [[nodiscard]] std::uint32_t ticks_until_leader_due(const leader_state& l) const;
  void set_leader(node_id leader);
  [[nodiscard]] bool trusts_leases() const {
    return options_.reads == read_policy::lease && options_.check_quorum;
  }
  refusal refuse(refusal_code code) const { return {code, soft_.leader, hard_.term, {}}; }

  // ---- election.cpp -----------------------------------------------------------------------
  [[nodiscard]] bool is_promotable() const;
  [[nodiscard]] bool hears_leader() const;
  [[nodiscard]] bool is_sticky() const;
  void enter_role(role r, node_id leader);
  void become_follower(raft::term t, node_id leader);
  void become_leader();
  void start_campaign(bool forced);
  void start_pre_vote();
  void start_election(bool forced);
  void count_votes();
  void receive(const message& m, vote_request& r);
  void receive(const message& m, vote_response& r);

  // ---- guard_messages.cpp -----------------------------------------------------------------
  [[nodiscard]] vote_guard::replica guarded() const;
  void adopt_reported_term();
  void ask_what_is_committed(node_id peer);
  void probe_anew(progress& p);
  void receive(const message& m, commit_request& r);
  void receive(const message& m, commit_response& r);
  void ask_where_logs_end();
  void receive(const message& m, log_end_request& r);
  void receive(const message& m, log_end_response& r);
  void compare_copy_with_leader();

  // ---- following.cpp ----------------------------------------------------------------------
  /// True when an entry that we have applied, or may have, is another one in the leader's log.
  [[nodiscard]] bool contradicts(const append_request& r) const;
  [[nodiscard]] bool contradicts(const snapshot_point& point) const;
  void stop(conflict_kind kind, const message& m, log_index index);
  /// False if the term has another leader: the replica has then stopped.
  [[nodiscard]] bool follow(const message& m);
  void receive(const message& m, append_request& r);
  void receive(const message& m, heartbeat_request& r);
  void receive(const message& m, commit_notice& r);
  void receive(const message& m, install_snapshot& r);
  void reject(node_id leader, const append_request& r);
  void append_from_leader(append_request& r);
  void truncate_from(log_index index);
  void commit_to(log_index index);

  // ---- replication.cpp --------------------------------------------------------------------
  [[nodiscard]] progress* find(leader_state& l, node_id id);
  [[nodiscard]] flight_limits flight() const;
  [[nodiscard]] log_index match_of(const leader_state& l, node_id id) const;
  void receive(const message& m, append_response& r);
  void receive(const message& m, heartbeat_response& r);
  void accepted(leader_state& l, progress& p, log_index matched);
  void spare_what_all_hold(const leader_state& l);
  void rejected(progress& p, const append_response& r);
  /// At most one request. False when nothing left: paused, waiting for the host, or nothing to say.
  [[nodiscard]] bool is_probe_under_way(const progress& p) const;
  bool send_append(progress& p, bool even_if_empty);
  /// As many requests as there are entries and room in flight.
  void send_all(progress& p);
  void post_append(progress& p, append_request r, std::uint64_t bytes);
  void broadcast_append(leader_state& l);
  /// True if the commit index was sent to every follower, false if it will be later.
  bool announce_commit(leader_state& l, log_index before);
  void tell_of_commit(leader_state& l);
  void send_commit(progress& p);
  /// The ticks since every follower was last sent an append, if those can replace a heartbeat.
  [[nodiscard]] std::optional<std::uint32_t> ticks_since_appends(const leader_state& l) const;
  void broadcast_heartbeat(leader_state& l, read_round round);
  /// Raft §5.3, §5.4.2. True when the commit index rose; then after_commit() must follow.
  [[nodiscard]] bool advance_commit(leader_state& l);
  /// What a risen commit index brings about. Leadership may end here: `l` is not to be used behind.
  void after_commit();
  [[nodiscard]] bool is_quorum_active(const leader_state& l) const;

  // ---- catching_up.cpp --------------------------------------------------------------------
  void want_fetch(progress& p);
  void want_snapshot(progress& p);
  void fetched_to_apply(const fetch& request, entries found);
  void fetched_to_replicate(const fetch& request, entries found);

  // ---- proposing.cpp ----------------------------------------------------------------------
  /// Why this member takes no proposal now.
  [[nodiscard]] std::optional<refusal> refuse_proposal(std::optional<term> expected) const;
  void append_own(entry_type type, bytes data, std::optional<configuration> peers,
                  std::uint64_t count = 1);
  void append_entry(entry_ptr e);

  // ---- reconfiguring.cpp ------------------------------------------------------------------
  void configuration_changed();
  void leave_joint_phase(leader_state& l);

  // ---- quiescence.cpp ---------------------------------------------------------------------
  /// Something happened that is more than a heartbeat.
  void disturb();
  void end_quiescence();
  void wake_for(const message& m);
  [[nodiscard]] bool is_disconnected(node_id peer) const;
  [[nodiscard]] bool is_stranded() const;
  [[nodiscard]] bool is_idle(const leader_state& l) const;
  [[nodiscard]] bool wants_quiescence(const leader_state& l) const;
  /// The leader's log is all here: the follower may fall silent. True when it did.
  [[nodiscard]] bool follow_into_quiescence(const heartbeat_request& r);
  void quiesce_if_all_did(leader_state& l);

  // ---- reading.cpp ------------------------------------------------------------------------
  void receive(const message& m, read_index_request& r);
  void receive(const message& m, read_index_response& r);
  bool ask_read(leader_state& l, read_rounds::request r);
  [[nodiscard]] bool has_lease(const leader_state& l) const;
  [[nodiscard]] bool wants_read_round() const;
  [[nodiscard]] std::uint32_t lease_ticks() const;
  void start_read_round(leader_state& l);
  void confirm_reads(leader_state& l);
  void answer_read(const read_rounds::request& r, log_index index);
  void fail_leader_reads();
  void fail_forwarded_reads();

  // ---- transfer.cpp -----------------------------------------------------------------------
  void receive(const message& m, timeout_now& r);
  void continue_transfer(leader_state& l, const progress& p);
  void abort_transfer(leader_state& l);
  /// The voter that has most, of those that are `fit`; of several the one that was to lead anyway,
  /// then the one that was heard last.
  template <class Fit>
  [[nodiscard]] static const progress* successor(const leader_state& l, Fit&& fit);
  /// Leadership ends here: somebody who can take it need not wait for an election timeout.
  void name_successor(const leader_state& l);
  /// Leadership should end, as storage stalls.
  void make_way(leader_state& l);

  core_options options_;  ///< constant, except for set_commit_notice_ticks()
  vote_guard guard_;
  chance chance_;
  hard_state hard_;
  soft_state soft_;
  log log_;
  configuration_history configurations_;
  std::variant<follower_state, pre_candidate_state, candidate_state, leader_state> role_;
  read_rounds reads_;

  std::uint64_t now_ = 0;               ///< ticks since construction
  std::uint32_t election_elapsed_ = 0;  ///< ticks since the leader was heard, or the last check
  std::uint32_t randomised_timeout_ = 0;
  bool is_quiesced_ = false;
  bool is_storage_stalled_ = false;
  bool may_send_commit_notices_ = false;
  bool may_bundle_ = false;
  bool has_voted_ = false;             ///< for another member, whose outcome is not known yet
  std::vector<node_id> disconnected_;  ///< as link_changed() has reported
  std::uint64_t promised_until_ = 0;   ///< lease reads: until then no election of ours, no vote
  std::uint64_t leases_from_ = 0;      ///< a read round that started earlier gives no lease
  std::uint64_t polls_ = 0;            ///< the number of the newest member_poll
  std::optional<raft::conflict> conflict_;  ///< once set, this replica takes no further part

  output out_;  ///< gathers until it is taken; `write`, `committed` and `soft` are made last
  std::uint64_t output_epoch_ = 1;
  std::vector<message> replies_;
  std::optional<install_snapshot> installing_;  ///< goes to disk with the next write
  bool is_apply_fetch_pending_ = false;
  soft_state told_soft_;

  hard_state written_hard_;  ///< what the newest write holds
  struct hard_write {
    write_sequence sequence;
    hard_state hard;
  };
  std::deque<hard_write> hard_writes_;  ///< not yet durable
  write_sequence issued_;
  write_sequence durable_;
};

}  // namespace troupe::raft
