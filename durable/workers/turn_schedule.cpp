#include "durable/workers/turn_schedule.hpp"

#include <algorithm>

namespace troupe::durable {

void turn_schedule::make_ready(actor_table::iterator at, std::uint64_t now_ms) {
  at->second.now = phase::ready;
  at->second.since_ms = now_ms;
  at->second.lease = 0;
  ready_.push_back(at);
}

void turn_schedule::move_on(actor_work& work, std::uint64_t first) {
  if (std::exchange(work.first, first) == first) return;
  work.attempts = work.losses = work.strikes = 0;
  work.first_retry_ms = never_ms;
}

void turn_schedule::wake(const actor_address& actor, std::uint64_t now_ms) {
  const auto at = actors_.lower_bound(actor);
  if (at != actors_.end() && at->first == actor) {
    at->second.is_woken = true;
  } else if (ready_.size() < ready_max) {
    make_ready(actors_.emplace_hint(at, actor, actor_work{}), now_ms);
  } else {
    has_overflowed_ = true;
  }
}

std::uint64_t turn_schedule::ended(const ended_turn& end, std::uint64_t now_ms) {
  if (!end.has_more) held_.erase(end.actor);
  const auto at = actors_.find(end.actor);
  if (at == actors_.end()) return 0;
  auto& work = at->second;
  const bool has_moved = end.next > work.first;
  if (work.now == phase::reading) work.is_outdated = work.is_outdated || has_moved;
  if (work.now == phase::ready || work.now == phase::reading) return 0;
  if (!has_moved && (work.now != phase::leased || work.lease != end.lease)) return 0;
  if (work.now == phase::pausing) {
    auto pause = pauses_.lower_bound(work.since_ms);
    while (pause->second != at) ++pause;
    pauses_.erase(pause);
  }
  const auto lease = std::exchange(work.lease, 0);
  move_on(work, end.next);
  if (end.retry_ms) {
    ++work.attempts;
    work.first_retry_ms = std::min(work.first_retry_ms, now_ms);
    work.now = phase::pausing;
    work.since_ms = now_ms + *end.retry_ms;
    pauses_.emplace(work.since_ms, at);
  } else if (end.has_more && ready_.size() < ready_max) {
    make_ready(at, now_ms);
  } else {
    has_overflowed_ = has_overflowed_ || end.has_more;
    actors_.erase(at);
  }
  return lease;
}

std::uint64_t turn_schedule::advance(std::uint64_t now_ms) {
  while (!pauses_.empty() && pauses_.begin()->first <= now_ms) {
    make_ready(pauses_.extract(pauses_.begin()).mapped(), now_ms);
  }
  return pauses_.empty() ? never_ms : pauses_.begin()->first;
}

void turn_schedule::rescan() {
  held_.clear();
  has_overflowed_ = true;
}

std::optional<turn_search> turn_schedule::begin_scan() {
  // Busy actors can keep the queue full, so the scan also gets the places that turns have left.
  const bool has_space = ready_.size() <= ready_max / 2 ||
                         (read_since_scan_ >= page_items_max && ready_.size() <= ready_max);
  if (is_scanning_ || !has_space) return std::nullopt;
  if (!scan_from_ && std::exchange(has_overflowed_, false)) scan_from_ = "";
  if (!scan_from_) return std::nullopt;
  is_scanning_ = true;
  read_since_scan_ = 0;
  return turn_search{.list_from = scan_from_};
}

void turn_schedule::end_scan(const found_turns* found, std::uint64_t now_ms) {
  is_scanning_ = false;
  if (found == nullptr) return;
  // Not limited, or new work could keep the queue full and starve these.
  for (const auto& actor : found->listed) {
    const auto [at, is_new] = actors_.try_emplace(actor);
    if (is_new) make_ready(at, now_ms);
    at->second.is_woken = true;  // a read that is in progress may be older than this page
  }
  scan_from_ = found->next.empty() ? std::nullopt : std::optional(found->next);
}

turn_search turn_schedule::begin_read(std::size_t count_max) {
  turn_search search;
  for (; !ready_.empty() && search.wanted.size() < count_max; ready_.pop_front()) {
    auto& [actor, work] = *ready_.front();
    work.now = phase::reading;
    work.is_woken = work.is_outdated = false;
    search.wanted.push_back({actor, work.single_until});
  }
  read_since_scan_ += search.wanted.size();
  return search;
}

std::vector<turn> turn_schedule::end_read(const turn_search& search, found_turns found,
                                          std::uint64_t now_ms) {
  std::vector<turn> current;
  auto next = found.turns.begin();
  for (std::size_t i = 0; i < search.wanted.size(); ++i) {
    const auto at = actors_.find(search.wanted[i].actor);
    auto& work = at->second;
    if (i < found.searched) held_.erase(at->first);
    auto* const read =
        next != found.turns.end() && next->basis.actor == at->first ? &*next++ : nullptr;
    if (read != nullptr && !work.is_outdated) {
      work.now = phase::read;
      move_on(work, read->basis.first);
      read->attempt = work.attempts + 1;
      read->is_alone = work.losses >= losses_until_alone;
      current.push_back(std::move(*read));
    } else if (read != nullptr || i >= found.searched || work.is_woken) {
      make_ready(at, now_ms);
    } else {
      actors_.erase(at);
    }
  }
  for (auto& [actor, lacked] : found.held) {
    if (held_.size() < ready_max) held_.emplace(std::move(actor), std::move(lacked));
  }
  return current;
}

bool turn_schedule::is_current(const turn& read) const {
  const auto at = actors_.find(read.basis.actor);
  return at != actors_.end() && at->second.now == phase::read &&
         at->second.first == read.basis.first;
}

void turn_schedule::lease(const turn& read) {
  auto& work = actors_.at(read.basis.actor);
  work.now = phase::leased;
  work.lease = read.lease;
}

void turn_schedule::give_back(const actor_address& actor, std::uint64_t now_ms) {
  make_ready(actors_.find(actor), now_ms);
}

bool turn_schedule::lose(const turn_basis& basis, loss how, std::uint64_t now_ms) {
  const auto at = actors_.find(basis.actor);
  auto& work = at->second;
  if (how == loss::alone && work.strikes == 0) {
    // This item explains the losses of those that ran beside it.
    for (auto& [actor, other] : actors_) {
      if (other.strikes == 0 && &other != &work) other.losses = 0;
    }
  }
  if (how != loss::blocked) ++work.attempts;
  if (how == loss::among_others || how == loss::blocked) {
    ++work.losses;
  } else if (basis.items == 1) {
    ++work.strikes;
  }
  if (work.strikes >= strikes_max) return true;
  work.single_until = std::max(work.single_until, basis.first + basis.items);
  make_ready(at, now_ms);
  return false;
}

shard_turns turn_schedule::report(std::uint64_t now_ms) const {
  shard_turns out{
      .waiting_actors = ready_.size(),
      .waiting_ms = ready_.empty() ? 0 : now_ms - std::min(now_ms, ready_.front()->second.since_ms),
      .retrying_actors = pauses_.size(),
      .held_actors = held_.size()};
  if (!held_.empty()) out.held = {held_.begin()->first, held_.begin()->second};
  for (const auto& [actor, work] : actors_) {
    const auto retried_ms = now_ms - std::min(now_ms, work.first_retry_ms);
    if (retried_ms <= out.retried_ms) continue;
    out.retried_ms = retried_ms;
    out.retried = actor;
  }
  return out;
}

}  // namespace troupe::durable
