// The gaps in the cases of vote_guard.hpp, to which docs/concepts/guarantees.md refers.
//
// Case 1 waits for no learner, so it does not protect a group's only voter. A voter counts as down
// after an election timeout in which its node accepts no connection, or sends without replying for
// the group. One that accepts connections but sends nothing is awaited until the group has a
// leader. If a majority is rolled back undetected, a node that still has the later writes stops the
// group and keeps its data if the logs' terms differ. Otherwise it takes the majority's state.
//
// Case 2 lasts across restarts, and includes the shards that the node got after the copy was made.
// It does not cover:
// - voters that were added after the copy's last configuration, if all earlier ones still respond;
// - groups other than shards of which the copy has no entry;
// - writes left only on a learner, or only in copies whose last term is older than another voter's;
// - a paused or partitioned former leader that has not yet stepped down;
// - a copy without the file `origin`, or from before feature level 1.
//
// A shard elects no leader while half of its voters or more run on copies that do not contain it.
// If they are its initial voters, the operator accepts just enough copies to form a majority with
// the nodes that have its data. Otherwise the operator stops the copies, and rescues the shard.
//
// Case 4 keeps the empty replicas of a shard or a kind's group from electing each other, even while
// the node with the data is down. If that node is lost too, the operator stops all but one of them
// and rescues the group empty, or removes it. It does not cover a shard whose first leader restarts
// before the directory has recorded the start, and takes writes while that record is missing.
#include "raft/vote_guard.hpp"

#include <algorithm>
#include <limits>

#include "raft/core.hpp"

namespace troupe::raft {

namespace {

/// The check has no deadline until a message from a peer arrives: no election could be won before
/// that, and a copy that runs beside its original is rejected for as long as the original runs.
constexpr std::uint64_t no_peer_heard = std::numeric_limits<std::uint64_t>::max();

}  // namespace

vote_guard::vote_guard(const core_options& options, const restored_state& state)
    : self_(options.self),
      election_timeout_ticks_(options.election_timeout_ticks),
      heartbeat_ticks_(options.heartbeat_ticks),
      committed_(state.votes_only_from),
      may_have_lost_all_(options.may_have_lost_all),
      first_election_needs_all_(options.first_election_needs_all) {
  if (options.pre_vote && !state.hard.vote.is_none()) {
    joined_election();  // before the restart
  }
  if (!options.asks_what_is_committed) {
    return;
  }
  if (state.hard.term.is_none() && committed_.index.is_none()) {
    // The copy may be older than the replica that it replaces.
    if (may_have_lost_all_) origin_ = options.origin;
    return;
  }
  origin_ = options.origin;
  const auto& peers =
      state.configurations.empty() ? state.snapshot.peers : state.configurations.back().second;
  // A sole voter has no peer to wait for, even if others join later.
  const bool is_alone = reported_commit_.has_all(peers, self_);
  checks_until_ticks_ = is_alone ? election_timeout_ticks_ : no_peer_heard;
}

// ---- decisions ------------------------------------------------------------------------------

bool vote_guard::may_vote(const replica& r, term election, log_position candidate) const {
  const bool may_have_voted = r.hard.vote.is_none() && election <= abstains_through_;
  const bool may_have_acknowledged =
      may_have_lost_all_ && r.last.index.is_none() && !candidate.index.is_none();
  // A copy from before the replica was added does not name the voters that it would have to ask.
  const bool misses_voters = is_copy() && !r.peers->contains(self_);
  return !may_have_voted && !may_have_acknowledged && !misses_voters && is_complete(r, candidate);
}

bool vote_guard::may_lead(const replica& r) const {
  return origin_ != log_origin::put_back && is_complete(r, r.last);
}

bool vote_guard::needs_all_voters(const replica& r) const {
  return first_election_needs_all_ && r.last.index.is_none();
}

bool vote_guard::is_complete(const replica& r, log_position end) const {
  return !is_checking(r) && end >= committed_ && !voters_may_exceed(r, end);
}

// ---- missing information --------------------------------------------------------------------

bool vote_guard::is_checking(const replica& r) const {
  const bool has_time = are_replies_blocked_ || r.now_ticks < checks_until_ticks_;
  return has_time && !reported_commit_.has_all(*r.peers, self_);
}

bool vote_guard::needs_commit_of(const replica& r, node_id peer) const {
  return peer != self_ && is_checking(r) && !reported_commit_.answer(peer).has_value();
}

std::uint32_t vote_guard::request_interval_ticks(std::uint64_t now_ticks) const {
  // A partitioned replica asks no more often than it would campaign.
  const bool is_partitioned =
      checks_until_ticks_ == no_peer_heard && now_ticks >= election_timeout_ticks_;
  return is_partitioned ? election_timeout_ticks_ : heartbeat_ticks_;
}

bool vote_guard::voters_may_exceed(const replica& r, log_position end) const {
  return is_copy() && std::ranges::any_of(r.peers->members(), [&](node_id id) {
           const auto known = log_ends_.find(id);
           const bool may_exceed = known == log_ends_.end() || known->second > end;
           return id != self_ && r.peers->is_voter(id) && may_exceed;
         });
}

// ---- inputs ---------------------------------------------------------------------------------

void vote_guard::peer_heard(std::uint64_t now_ticks) {
  checks_until_ticks_ = std::min(checks_until_ticks_, now_ticks + election_timeout_ticks_);
}

void vote_guard::replies_blocked(const replica& r, bool are_blocked) {
  if (are_blocked == are_replies_blocked_) {
    return;
  }
  const bool was_checking = is_checking(r);
  are_replies_blocked_ = are_blocked && was_checking;
  if (was_checking && !are_blocked) {
    checks_until_ticks_ = std::max(checks_until_ticks_, r.now_ticks + election_timeout_ticks_);
  }
}

void vote_guard::commit_reported(const replica& r, node_id peer, term peer_term,
                                 log_position committed) {
  if (is_checking(r)) {
    abstains_through_ = std::max(abstains_through_, peer_term);
  }
  reported_commit_.record(peer, true);
  committed_ = std::max(committed_, committed);
}

void vote_guard::log_end_reported(node_id peer, term peer_term, log_position end) {
  // A later reply replaces an earlier one: an uncommitted tail may have been truncated.
  if (is_copy() && log_ends_.insert_or_assign(peer, end).second) {
    abstains_through_ = std::max(abstains_through_, peer_term);
  }
}

void vote_guard::replicated(node_id leader, log_position stable) {
  const auto known = log_ends_.find(leader);
  if (known != log_ends_.end() && stable >= known->second) {
    origin_ = log_origin::own;
  }
}

}  // namespace troupe::raft
