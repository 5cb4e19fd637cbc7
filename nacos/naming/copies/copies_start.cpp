// copies_start: how a starting node learns the instances: from its peers, and from its saved file
// if all nodes were down.
#include <algorithm>
#include <iterator>
#include <utility>

#include "nacos/naming/copies/copies.hpp"

namespace troupe::naming {

namespace {

constexpr std::uint64_t asking_ms_max = 10'000;
constexpr std::uint64_t connecting_ms = 1'500;
/// After a longer outage, a stale list misleads more clients than it helps.
constexpr std::uint64_t saved_age_ms_max = 600'000;

}  // namespace

bool copies::is_synced_with_peers() const {
  const auto running_ms = now_ms_ - start_ms;
  if (running_ms > asking_ms_max) return true;
  const auto others = peers_.all();
  return std::all_of(others.begin(), others.end(), [&](raft::node_id node) {
    const auto owner = peers_.owner_at(node);
    if (!owner) return running_ms > connecting_ms && peers_.is_unavailable(node);
    const auto known = peers_.known_to(node, now_ms_);
    return !is_behind({*owner}) &&
           std::none_of(known.begin(), known.end(), [&](const auto& of) { return is_behind(of); });
  });
}

void copies::recall(saved_copies saved, std::uint64_t wall_ms) {
  // The clock may have been set back.
  const auto age_ms = wall_ms - std::min(wall_ms, saved.wall_ms);
  if (age_ms >= saved_age_ms_max || saved.wall_ms >= wall_ms + saved_age_ms_max) return;
  time_.observe(saved.time_ms + age_ms, steady_ms_);
  std::move(saved.updates.begin(), saved.updates.end(), std::back_inserter(recalled_));
}

bool copies::is_recalling(const instance_owner& owner) const {
  const auto copy = copies_.find(owner);
  return !recalled_.empty() && copy != copies_.end() &&
         copy->second.position_for(options_.self.node).in_full;
}

bool copies::catch_up() {
  if (has_caught_up_) return false;
  const auto awake_ms = now_ms_ - awake_since_ms_;
  if (!has_asked_all_) {
    if (!is_synced_with_peers()) return false;
    has_asked_all_ = true;
    // Peers have been running for so long that anything they do not know may have expired.
    if (start_ms - awake_since_ms_ >= leaving_grace_ms()) recalled_.clear();
  }
  if (recalled_.empty()) {
    has_caught_up_ = changed_.empty();  // otherwise some are not visible yet
    return !has_caught_up_;
  }
  auto& update = recalled_.front();
  // No client could register while all nodes were down, so the grace period starts when the first
  // node does.
  update.of.before_ms += awake_ms;
  if (update.from_start ? is_behind(update.of) : is_recalling(update.of.who)) {
    apply_update(options_.self, update);
  }
  recalled_.pop_front();
  return true;
}

bool copies::save_some(saved_copies& to) const {
  const auto add = [&](const owner_records& records, std::uint64_t revision,
                       const copy_position& has, std::uint64_t begun_at) {
    batch_budget budget;
    auto update = collect_remaining(records, revision, has, budget);
    update.from_start = !has.in_full;
    update.of.remembered = begun_at;
    // Otherwise repeated restarts would keep the instances of a dead run forever.
    if (has.of != options_.self && !peers_.reaches(has.of, now_ms_)) {
      update.of.before_ms = now_ms_ - copies_.at(has.of).confirmed_ms();
    }
    // A removal matters only if an earlier batch may contain the instance.
    std::erase_if(update.changes,
                  [&](const auto& c) { return !c.instance && c.revision <= begun_at; });
    to.updates.push_back(std::move(update));
    return true;
  };
  const auto own = own_.last_revision();
  if (to.updates.empty()) return add(own_, own, {options_.self}, own);
  const auto& last = to.updates.back();
  const bool is_own = last.of.who == options_.self;
  if (!last.complete) {
    const copy_position has{last.of.who, last.revision, true};
    if (is_own) return add(own_, own, has, last.of.remembered);
    if (const auto copy = copies_.find(has.of); copy != copies_.end()) {
      return add(copy->second.records, copy->second.revision(), has, last.of.remembered);
    }
  }
  const auto next =
      std::find_if(is_own ? copies_.begin() : copies_.upper_bound(last.of.who), copies_.end(),
                   [](const auto& c) { return c.second.is_whole() && !c.second.is_over; });
  if (next == copies_.end()) return false;
  const auto& copy = next->second;
  return add(copy.records, copy.revision(), {copy.owner()}, copy.revision());
}

}  // namespace troupe::naming
