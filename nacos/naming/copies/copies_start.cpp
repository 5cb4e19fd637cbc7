// copies_start: how a node comes to know the instances after its start: from the other nodes, and
// from what it saved when all of them have been down.
#include <algorithm>
#include <iterator>
#include <utility>

#include "nacos/naming/copies/copies.hpp"

namespace troupe::naming {

namespace {

constexpr std::uint64_t asking_ms_max = 10'000;
constexpr std::uint64_t connecting_ms = 1'500;
/// After a longer outage a list of the past misleads more callers than it helps.
constexpr std::uint64_t saved_age_ms_max = 600'000;

}  // namespace

bool copies::has_heard_all() const {
  const auto running_ms = now_ms_ - start_ms;
  if (running_ms > asking_ms_max) return true;
  const auto others = heard_.all();
  return std::all_of(others.begin(), others.end(), [&](raft::node_id node) {
    const auto owner = heard_.owner_at(node);
    if (!owner) return running_ms > connecting_ms && heard_.has_nothing_to_say(node);
    const auto known = heard_.known_to(node, now_ms_);
    return !lacks({*owner}) &&
           std::none_of(known.begin(), known.end(), [&](const auto& of) { return lacks(of); });
  });
}

void copies::recall(saved_copies saved, std::uint64_t wall_ms) {
  // The clock may have been set back.
  const auto age_ms = wall_ms - std::min(wall_ms, saved.wall_ms);
  if (age_ms >= saved_age_ms_max || saved.wall_ms >= wall_ms + saved_age_ms_max) return;
  time_.hear(saved.time_ms + age_ms, steady_ms_);
  std::move(saved.news.begin(), saved.news.end(), std::back_inserter(recalled_));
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
    if (!has_heard_all()) return false;
    has_asked_all_ = true;
    // Others have run for so long that what they do not know may have had its time.
    if (start_ms - awake_since_ms_ >= leaving_grace_ms()) recalled_.clear();
  }
  if (recalled_.empty()) {
    has_caught_up_ = changed_.empty();  // else they are not shown yet
    return !has_caught_up_;
  }
  auto& news = recalled_.front();
  // No client could register while all nodes were down: the grace begins with the first one's
  // start.
  news.of.before_ms += awake_ms;
  if (news.from_start ? lacks(news.of) : is_recalling(news.of.who)) take_news(options_.self, news);
  recalled_.pop_front();
  return true;
}

bool copies::save_some(saved_copies& to) const {
  const auto add = [&](const owner_records& records, std::uint64_t revision,
                       const copy_position& has, std::uint64_t begun_at) {
    telling_room room;
    auto news = tell_rest(records, revision, has, room);
    news.from_start = !has.in_full;
    news.of.remembered = begun_at;
    // Else restart after restart would keep the instances of a dead run for ever.
    if (has.of != options_.self && !heard_.hears(has.of, now_ms_)) {
      news.of.before_ms = now_ms_ - copies_.at(has.of).confirmed_ms();
    }
    // A removal matters only where an earlier portion may have the instance.
    std::erase_if(news.changes,
                  [&](const auto& c) { return !c.instance && c.revision <= begun_at; });
    to.news.push_back(std::move(news));
    return true;
  };
  const auto own = own_.last_revision();
  if (to.news.empty()) return add(own_, own, {options_.self}, own);
  const auto& last = to.news.back();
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
