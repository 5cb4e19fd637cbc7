#include "groups/member/candidacy.hpp"

#include "groups/member/leader_preference.hpp"

namespace troupe::groups {
namespace {

/// From then on the core's own timers decide.
constexpr std::uint32_t campaigns_max = 3;
constexpr std::chrono::minutes offer_interval{5};
/// If all disks are full, leadership comes back at once, and each election uses up more space.
constexpr std::uint32_t handovers_per_offer_max = 3;

}  // namespace

/// Campaigns are staggered: the preferred leader barely waits, and each next one waits until its
/// predecessor would have won. Groups that lost their leaders together spread over a heartbeat
/// interval. Pre-vote makes a needless campaign harmless.
void candidacy::stand_soon(const raft::configuration& peers, clock::time_point now,
                           raft::node_id gone) {
  const auto& facts = *facts_;
  const auto rank = leading_rank(group_, peers, facts.self, gone);
  const auto heartbeat = facts.tick * facts.heartbeat_ticks;
  const auto timeout = facts.tick * facts.election_timeout_ticks;
  const auto turn = facts.tick * (1 + group_.value() % facts.heartbeat_ticks);
  const auto yields = (priority_of_leaders - facts.election_priority) * timeout;
  if (!gone.is_none()) return campaign_at(now + turn + rank * 2 * heartbeat + yields);
  // The leader may still be alive, and then its heartbeat arrives within one interval. When a whole
  // cluster starts, the others may take long to load.
  campaign_at(now + heartbeat + turn + rank * timeout / 2 + yields);
}

raft::node_id candidacy::preferred(const raft::configuration& peers) const {
  return std::ranges::min(peers.voters, {},
                          [&](raft::node_id id) { return leading_rank(group_, peers, id); });
}

/// No leader can exist, so there is no heartbeat to wait for. Only one voter of a group campaigns
/// early, and only once for each voter, so groups that start together cannot split their votes.
void candidacy::new_voter_loaded(const raft::configuration& peers) {
  has_new_voter_ =
      preferred(peers) == facts_->self && facts_->election_priority == priority_of_leaders;
}

bool candidacy::is_due(bool has_leader, clock::time_point now) {
  const bool has_new_voter = std::exchange(has_new_voter_, false);
  if (has_leader) {
    next_ = clock::time_point::max();
    campaigns_ = 0;
  }
  if (now < next_) return has_new_voter && !has_leader;
  next_ = clock::time_point::max();
  // A voter that did not yet know that the leader is gone has not replied. Ask again, well before
  // the election timeout, with backoff.
  if (++campaigns_ < campaigns_max) {
    campaign_at(now + (3U << campaigns_) * facts_->heartbeat_ticks * facts_->tick / 2);
  }
  return true;
}

/// An idle group may notice long after the disk filled up, so the offer starts only then.
bool candidacy::yields_to_full_disk(bool is_full, bool leads, clock::time_point now) {
  if (!is_full) offered_at_.reset();
  if (std::exchange(has_led_, leads) && !leads) ++handovers_;
  if (!is_full || !leads) return false;
  if (!offered_at_ || now - *offered_at_ >= offer_interval) {
    offered_at_ = now;
    handovers_ = 0;
  }
  if (handovers_ >= handovers_per_offer_max) return false;
  return now == *offered_at_ || yields_while_unfit(now - *offered_at_);
}

bool candidacy::yields_while_unfit(clock::duration unfit_for) const {
  const auto attempt = 2 * facts_->election_timeout_ticks * facts_->tick;
  return unfit_for.count() > 0 && unfit_for % offer_interval < attempt;
}

bool candidacy::look_at_disk(clock::duration at_one_write) {
  const auto limit = facts_->disk_stall_max;
  const bool is_stalled = limit.count() > 0 && at_one_write > limit;
  makes_way_ = makes_way_ && is_stalled;
  return is_stalled;
}

}  // namespace troupe::groups
