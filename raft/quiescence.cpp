// Idle groups quiesce: a node with thousands of them must not spend its time on heartbeats. The
// leader offers quiescence with its heartbeats. Once every connected follower has accepted, and
// they are a majority with the leader, all timers of the group stop. A message, a request or a
// change of a connection that the replica depends on starts them again.
//
// Safety never depends on these rules, because they only stop timers. Progress does: a replica may
// stop its timers only while it waits for something that the host will report.
#include <algorithm>

#include "raft/core.hpp"
#include "raft/rescue.hpp"

namespace troupe::raft {

void core::disturb() {
  if (auto* l = leading()) {
    l->idle_elapsed = 0;
  }
  end_quiescence();
}

void core::end_quiescence() {
  if (!is_quiesced_) {
    return;
  }
  is_quiesced_ = false;
  election_elapsed_ = 0;
  if (auto* l = leading()) {
    l->idle_elapsed = 0;
    // The followers wait for it, and it has to find out anew whether a quorum is there.
    l->heartbeat_elapsed = options_.heartbeat_ticks;
    for (auto& p : l->followers) {
      p.recently_active = false;
    }
  }
}

// A member that cannot reach the leader keeps asking the others for votes. The follower that it
// wakes would hear no heartbeat, time out, and help to depose a healthy leader. So it withdraws its
// acceptance, and the leader resumes its heartbeats.
void core::wake_for(const message& m) {
  if (is_quiesced_ && !is_leader() && m.from != soft_.leader) {
    promise(soft_.leader, hard_.term, heartbeat_response{.round = {}, .quiesced = false});
  }
  end_quiescence();
}

void core::link_changed(node_id peer, bool is_connected) {
  const bool was_stranded = is_stranded();
  std::erase(disconnected_, peer);
  if (!is_connected) {
    disconnected_.push_back(peer);
  }
  if (was_stranded && !is_stranded()) {
    election_elapsed_ = 0;  // or all replicas would campaign at the same moment
  }
  auto* l = leading();
  auto* p = l == nullptr ? nullptr : find(*l, peer);
  if (p != nullptr && p->state() == progress_state::replicate) {
    p->become_probe();
  }
  // A follower depends only on its leader. A leader must bring a follower that has returned up to
  // date. After a loss it must check its majority, and followers of earlier releases, which wake
  // at any change, expect its heartbeats.
  if (peer == soft_.leader || p != nullptr) {
    end_quiescence();
  }
  if (peers().contains(peer) || soft_.leader.is_none() || peer == soft_.leader) {
    ask_what_is_committed(peer);
  }
}

bool core::is_disconnected(node_id peer) const {
  return std::ranges::find(disconnected_, peer) != disconnected_.end();
}

// No campaign can succeed before a connection returns, so the election timer waits for that.
bool core::is_stranded() const {
  return options_.quiesce_after_ticks > 0 && std::holds_alternative<pre_candidate_state>(role_) &&
         !disconnected_.empty() && !has_quorum_without(peers(), disconnected_);
}

bool core::is_idle(const leader_state& l) const {
  const auto last = log_.last();
  const bool is_settled = last == log_.commit() && last == log_.stable() &&
                          last == log_.applied() && !peers().is_joint();
  const auto needs_nothing = [this, last](const progress& p) {
    return is_disconnected(p.id) || (p.match() == last && p.state() == progress_state::replicate);
  };
  return is_settled && l.transferee.is_none() && !reads_.has_pending() &&
         std::ranges::all_of(l.followers, needs_nothing) &&
         (disconnected_.empty() || has_quorum_without(peers(), disconnected_));
}

bool core::wants_quiescence(const leader_state& l) const {
  return options_.quiesce_after_ticks > 0 && l.idle_elapsed >= options_.quiesce_after_ticks &&
         is_idle(l);
}

bool core::follow_into_quiescence(const heartbeat_request& r) {
  const auto* f = std::get_if<follower_state>(&role_);
  // A forwarded read may have been lost, which only the clock shows. The host repeats a failed read
  // at its next input, which a quiesced follower would never get.
  const bool has_reads = f != nullptr && (!f->forwarded.empty() || !out_.reads_failed.empty());
  // The host cannot report the loss of a leader to which it has no connection.
  is_quiesced_ = r.quiesce && r.commit == log_.last() && log_.commit() == log_.last() &&
                 f != nullptr && !has_reads && !is_copy() && !is_disconnected(soft_.leader);
  return is_quiesced_;
}

void core::quiesce_if_all_did(leader_state& l) {
  is_quiesced_ = wants_quiescence(l) && std::ranges::all_of(l.followers, [this](const progress& p) {
                   return p.has_quiesced || is_disconnected(p.id);
                 });
}

}  // namespace troupe::raft
