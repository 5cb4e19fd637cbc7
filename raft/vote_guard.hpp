// vote_guard: decides whether a replica whose storage may have lost data can vote or lead. Sends
// nothing and is independent of roles; guard_messages.cpp exchanges the messages that feed it.
//
// Safety argument. Raft elects a leader that holds every committed entry because the majority that
// stored the entry and the majority that voted share a replica, and that replica remembers both its
// entries and its votes (Raft §5.4.1). The guard covers four cases in which it may not. In each it
// replaces the replica's own memory with a lower bound obtained from the other voters.
//
// 1. Any restart: the directory may have been restored from an old copy. The replica asks the
//    voters what is committed, and abstains until all have replied or one election timeout has
//    passed since the first message from a peer. The timeout starts again after any time in which
//    a voter was running but could not send to this node. The replica then supports only logs that
//    include the highest reported entry. This excludes no rightful leader (Raft §5.4.3). An entry
//    that no reachable voter knows to be committed is not protected.
// 2. The log is known to be a copy, so no timeout ends the doubt. The replica asks where the other
//    voters' logs end, and supports only a log at least as complete as all of them: that log holds
//    every committed entry that is on any disk. The doubt ends when the replica is elected, or
//    durably holds what its leader held when asked.
// 3. The log is empty and the disk may have been lost. The replica supports only empty logs, that
//    is, the group's first election. That election can be made to require every voter, so that
//    empty replicas cannot outvote one that has data.
// 4. An earlier replica on this node was deleted, after a committed entry had removed it from the
//    group. Its tombstone keeps its term and vote, and names that entry. The new replica supports
//    only logs that include the entry, and with it all that the deleted one helped to commit.
//    The host also names a committed entry to an empty replica of a group that has started without
//    it. That replica may have been rolled back, so case 1 applies although it has seen no term.
//
// In cases 1 and 2 a vote may have been forgotten too, so the replica casts none in a term that a
// peer had entered when it replied. The guard only ever withholds votes and campaigns: it cannot
// weaken Raft's own rules, which the core applies in addition.
#pragma once

#include <cstdint>
#include <map>

#include "raft/configuration.hpp"
#include "raft/output.hpp"
#include "raft/quorum.hpp"
#include "raft/restored_state.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

struct core_options;

class vote_guard {
 public:
  /// The replica's current state. Valid for one call.
  struct replica {
    const configuration* peers = nullptr;
    hard_state hard;
    log_position last;
    std::uint64_t now_ticks = 0;
  };

  vote_guard(const core_options& options, const restored_state& state);

  // ---- decisions --------------------------------------------------------------------------
  /// Whether the replica may vote in `election` for a log that ends at `candidate`.
  [[nodiscard]] bool may_vote(const replica& r, term election, log_position candidate) const;
  [[nodiscard]] bool may_lead(const replica& r) const;
  /// Whether a campaign needs the pre-vote of every voter instead of a majority.
  [[nodiscard]] bool needs_all_voters(const replica& r) const;

  // ---- missing information ----------------------------------------------------------------
  /// Whether the post-restart check (case 1) is still running.
  [[nodiscard]] bool is_checking(const replica& r) const;
  [[nodiscard]] bool needs_commit_of(const replica& r, node_id peer) const;
  /// How often unanswered commit requests are repeated.
  [[nodiscard]] std::uint32_t request_interval_ticks(std::uint64_t now_ticks) const;
  [[nodiscard]] bool is_copy() const { return origin_ != log_origin::own; }
  /// Whether the log is a copy and some voter has not reported its log end, or holds more.
  [[nodiscard]] bool voters_may_exceed(const replica& r, log_position end) const;
  [[nodiscard]] bool knows_log_end_of(node_id peer) const { return log_ends_.contains(peer); }
  /// The highest term in which the replica may have voted and forgotten it.
  [[nodiscard]] term abstains_through() const { return abstains_through_; }

  // ---- inputs -----------------------------------------------------------------------------
  void peer_heard(std::uint64_t now_ticks);
  void replies_blocked(const replica& r, bool are_blocked);
  void commit_reported(const replica& r, node_id peer, term peer_term, log_position committed);
  void log_end_reported(node_id peer, term peer_term, log_position end);
  /// The durable log matches that of `leader` up to `stable`, an entry of the leader's term.
  void replicated(node_id leader, log_position stable);
  /// The replica voted for, or is, a candidate that won a pre-vote. With an empty log this is the
  /// first election, and the replica must be able to re-elect that candidate.
  void joined_election() { may_have_lost_all_ = false; }
  void elected() { origin_ = log_origin::own; }
  void allow_majority() { first_election_needs_all_ = false; }

 private:
  /// Whether a log that ends at `end` meets the bounds of cases 1, 2 and 4.
  [[nodiscard]] bool is_complete(const replica& r, log_position end) const;

  node_id self_;
  std::uint32_t election_timeout_ticks_;
  std::uint32_t heartbeat_ticks_;
  term abstains_through_;

  std::uint64_t checks_until_ticks_ = 0;  ///< 0: no check is needed
  bool are_replies_blocked_ = false;      ///< the check outlasts checks_until_ticks_
  votes reported_commit_;
  log_position committed_;  ///< the highest that a peer or the tombstone reported

  log_origin origin_ = log_origin::own;
  std::map<node_id, log_position> log_ends_;

  bool may_have_lost_all_;
  bool first_election_needs_all_;
};

}  // namespace troupe::raft
