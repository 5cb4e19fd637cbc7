#include "raft/log.hpp"

#include <algorithm>
#include <iterator>
#include <limits>

#include "raft/bundle.hpp"
#include "raft/invariant.hpp"
#include "raft/restored_state.hpp"

namespace troupe::raft {

log::log(const restored_state& state, log_limits limits) : limits_(limits), terms_(state) {
  RAFT_CHECK(state.applied <= terms_.last(), "the applied index is within the log");
  cached_from_ = next(terms_.last());
  unwritten_from_ = cached_from_;
  stable_ = terms_.last();
  applied_ = std::max(state.applied, terms_.base());
  applying_ = applied_;
  commit_ = applied_;
}

bool log::is_matched_by(log_index last_index, raft::term last_term) const {
  return last_term > this->last_term() || (last_term == this->last_term() && last_index >= last());
}

// ---- growth ---------------------------------------------------------------------------------

void log::append(entry_ptr e) {
  RAFT_CHECK(e->index == next(last()), "a log has no gaps");
  terms_.extend(e->last(), e->term);
  cache(std::move(e));
}

void log::cache(entry_ptr e) {
  const auto through = e->last();
  appended_bytes_ += e->size_bytes();
  slots_.push_back({std::move(e), through, appended_bytes_});
}

void log::truncate_from(log_index index) {
  RAFT_CHECK(index > commit_, "a committed entry is never truncated");
  if (index > last()) {
    return;
  }
  entry_ptr removed;
  while (!slots_.empty() && slots_.back().last >= index) {
    removed = std::move(slots_.back().held);
    slots_.pop_back();
  }
  appended_bytes_ = slots_.empty() ? evicted_bytes_ : slots_.back().end;
  if (removed && std::max(removed->index, cached_from_) < index) {
    cache(part_of(removed, cached_from_, previous(index)));
  }
  cached_from_ = std::min(cached_from_, index);
  terms_.truncate_from(index);
  forget_written_behind(previous(index));
}

// The same entry may be appended, truncated and appended again (an old leader's suffix that a newer
// one holds after all). So a notice is never matched by index and term: each write in flight knows
// how much of the present log it holds, and that only shrinks.
void log::forget_written_behind(log_index index) {
  for (auto& w : writes_) {
    w.last = std::min(w.last, index);
  }
  stable_ = std::min(stable_, index);
  unwritten_from_ = std::min(unwritten_from_, next(index));
}

void log::replace_by(const snapshot_point& point) {
  RAFT_CHECK(point.index > commit_, "a snapshot never rolls back committed entries");
  // Up to the commit index the disk holds what the snapshot covers; behind it, anything.
  forget_written_behind(commit_);
  slots_.clear();
  evicted_bytes_ = appended_bytes_;
  terms_.reset(point.index, point.term);
  cached_from_ = next(point.index);
  unwritten_from_ = cached_from_;
  commit_ = applying_ = applied_ = point.index;
  window_.clear();
}

void log::compact_to(log_index index) {
  if (index <= base()) {
    return;
  }
  RAFT_CHECK(index <= applied_, "only applied entries may be compacted");
  terms_.compact_to(index);
  while (!slots_.empty() && slots_.front().last <= index) {
    evicted_bytes_ = slots_.front().end;
    slots_.pop_front();
  }
  cached_from_ = std::max(cached_from_, next(index));
}

// ---- entries --------------------------------------------------------------------------------

// The slot that covers `index`, or else the first one after it.
std::deque<log::slot>::const_iterator log::slot_of(log_index index) const {
  return std::ranges::lower_bound(slots_, index, {}, &slot::last);
}

// A bundle counts as a whole if any of it comes after `index`.
std::uint64_t log::bytes_behind(log_index index) const {
  const auto first = slot_of(next(index));
  return appended_bytes_ - (first == slots_.begin() ? evicted_bytes_ : std::prev(first)->end);
}

entries log::slice(log_index first, log_index last, std::uint64_t bytes_max) const {
  RAFT_CHECK(is_cached(first) && last <= this->last(), "a slice lies within the cached window");
  auto at = slot_of(first);
  const std::uint64_t start = at->end - at->held->size_bytes();
  entries found{part_of(at->held, first, last)};
  while (at->last < last && (++at)->end - start <= bytes_max) {
    found.push_back(part_of(at->held, first, last));
  }
  return found;
}

bool log::confirms(const entries& found) const {
  for (std::size_t i = 0; i < found.size(); ++i) {
    const entry& e = *found[i];
    const bool follows = i == 0 || e.index == next(found[i - 1]->last());
    if (!follows || !holds(e.index, e.term) || !holds(e.last(), e.term)) {
      return false;
    }
  }
  return true;
}

void log::spare_to(log_index index) {
  spare_to_ = index;
  evict();
}

// Applied entries are kept for followers that lag a little. Entries that wait for a slow processor
// may leave as well once they take too much room: they can be fetched again.
void log::evict() {
  const auto keep_unapplied = limits_.cached_bytes_max + limits_.unapplied_bytes_max;
  const auto keep_spare = std::min(limits_.spare_bytes_max, limits_.cached_bytes_max);
  while (!slots_.empty() &&
         cached_bytes() > (cached_from_ <= spare_to_ ? keep_spare : limits_.cached_bytes_max)) {
    const bool crowded = cached_bytes() > keep_unapplied;
    const log_index evictable = std::min(stable_, crowded ? commit_ : applied_);
    if (slots_.front().last > evictable) {
      break;
    }
    evicted_bytes_ = slots_.front().end;
    cached_from_ = next(slots_.front().last);
    slots_.pop_front();
  }
}

// ---- writing --------------------------------------------------------------------------------

entries log::start_write(write_sequence sequence) {
  entries unwritten;
  if (has_unwritten()) {
    unwritten = slice(unwritten_from_, last(), std::numeric_limits<std::uint64_t>::max());
  }
  unwritten_from_ = next(last());
  writes_.push_back({sequence, last()});
  return unwritten;
}

void log::finish_writes(write_sequence through) {
  while (!writes_.empty() && writes_.front().sequence <= through) {
    stable_ = std::max(stable_, writes_.front().last);
    writes_.pop_front();
  }
  evict();
}

// ---- applying -------------------------------------------------------------------------------

void log::commit_to(log_index index) {
  if (index <= commit_) {
    return;
  }
  RAFT_CHECK(index <= last(), "only entries in the log can be committed");
  commit_ = index;
}

std::uint64_t log::apply_budget() const {
  const auto waiting = window_.outstanding_bytes();
  const auto room = limits_.unapplied_bytes_max - std::min(limits_.unapplied_bytes_max, waiting);
  return std::min(room, limits_.apply_bytes_max);
}

bool log::can_hand_out() const {
  return applying_ < appliable() && (window_.outstanding_bytes() == 0 || apply_budget() > 0);
}

entries log::hand_out(std::uint64_t bytes_max) {
  entries found = slice(next(applying_), appliable(), bytes_max);
  handed_out(found);
  return found;
}

void log::handed_out(const entries& found) {
  RAFT_CHECK(found.front()->index == next(applying_), "entries are delivered once, in order");
  RAFT_CHECK(found.back()->last() <= appliable(), "only durable, committed entries are delivered");
  std::uint64_t bytes = 0;
  for (const auto& e : found) {
    bytes += e->size_bytes();
  }
  applying_ = found.back()->last();
  window_.handed_out(applying_, bytes);
}

void log::applied_to(log_index index) {
  if (index <= applied_) {
    return;
  }
  RAFT_CHECK(index <= applying_, "only delivered entries can be applied");
  applied_ = index;
  window_.applied(index);
  evict();
}

}  // namespace troupe::raft
