#include "durable/workers/turn_schedule.hpp"

#include <algorithm>

namespace troupe::durable {

void turn_schedule::make_ready(actor_table::iterator at, std::uint64_t now_ms) {
  at->second.now = phase::ready;
  at->second.since_ms = now_ms;
  at->second.lease = 0;
  ready_.push(at->first, described_.get(), at->second.last);
}

void turn_schedule::move_on(actor_work& work, std::uint64_t first) {
  if (std::exchange(work.first, first) == first) return;
  work.attempts = work.losses = work.strikes = 0;
  work.first_retry_ms = never_ms;
  work.last = {};
}

void turn_schedule::wake(const actor_address& actor, std::uint64_t now_ms) {
  const auto at = actors_.lower_bound(actor);
  if (at != actors_.end() && at->first == actor) {
    at->second.is_woken = true;
  } else if (ready_.has_space(actor, described_.get())) {
    make_ready(actors_.emplace_hint(at, actor, actor_work{}), now_ms);
  } else {
    ready_.note_overflow(actor.type);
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
    work.last.timed_out_ms = 0;
    ++work.attempts;
    work.first_retry_ms = std::min(work.first_retry_ms, now_ms);
    work.now = phase::pausing;
    work.since_ms = now_ms + *end.retry_ms;
    pauses_.emplace(work.since_ms, at);
  } else if (end.has_more && ready_.has_space(end.actor, described_.get())) {
    make_ready(at, now_ms);
  } else {
    if (end.has_more) ready_.note_overflow(end.actor.type);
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
  ready_.rescan();
}

std::optional<turn_search> turn_schedule::begin_scan() {
  auto from = is_scanning_ ? std::nullopt : ready_.begin_scan();
  if (!from) return std::nullopt;
  is_scanning_ = true;
  return turn_search{.list_from = std::move(from)};
}

void turn_schedule::end_scan(const found_turns* found, std::uint64_t now_ms) {
  is_scanning_ = false;
  if (found == nullptr) return;
  for (const auto& actor : found->listed) {
    if (const auto at = actors_.find(actor); at != actors_.end()) {
      at->second.is_woken = true;  // a read that is in progress may be older than this page
    } else if (ready_.accepts_listed(actor, described_.get())) {
      make_ready(actors_.try_emplace(actor).first, now_ms);
    }
  }
  ready_.end_scan(found->next);
}

turn_search turn_schedule::begin_read(const class_counts& wanted) {
  turn_search search;
  for (const auto* const actor : ready_.pop(wanted, read_turns_max)) {
    auto& work = actors_.at(*actor);
    work.now = phase::reading;
    work.is_woken = work.is_outdated = false;
    search.wanted.push_back({*actor, work.single_until});
  }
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
    if (held_.size() < held_max) held_.emplace(std::move(actor), std::move(lacked));
  }
  return current;
}

bool turn_schedule::is_current(const turn& read) const {
  const auto at = actors_.find(read.basis.actor);
  return at != actors_.end() && at->second.now == phase::read &&
         at->second.first == read.basis.first;
}

failed_attempt turn_schedule::last_attempt_of(const actor_address& actor) const {
  return actors_.at(actor).last;
}

void turn_schedule::lease(const turn& read, std::uint64_t worker, std::uint64_t now_ms) {
  auto& work = actors_.at(read.basis.actor);
  work.now = phase::leased;
  work.lease = read.lease;
  work.since_ms = now_ms;
  work.last.worker = worker;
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
  if (how == loss::timeout) work.last.timed_out_ms = now_ms - std::min(now_ms, work.since_ms);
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

shard_turns turn_schedule::report(work_by_type& types, std::uint64_t now_ms) const {
  shard_turns out{.retrying_actors = pauses_.size(), .held_actors = held_.size()};
  if (!held_.empty()) out.held = {held_.begin()->first, held_.begin()->second};
  for (const auto& [actor, work] : actors_) {
    if (work.now == phase::ready) {
      const auto waited_ms = now_ms - std::min(now_ms, work.since_ms);
      ++out.waiting_actors;
      out.waiting_ms = std::max(out.waiting_ms, waited_ms);
      types[actor.type].add_waiting(waited_ms);
    }
    const auto retried_ms = now_ms - std::min(now_ms, work.first_retry_ms);
    if (retried_ms <= out.retried_ms) continue;
    out.retried_ms = retried_ms;
    out.retried = actor;
  }
  return out;
}

}  // namespace troupe::durable
