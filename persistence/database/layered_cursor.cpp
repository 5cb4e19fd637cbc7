// layered_cursor: see the header.
#include "persistence/database/layered_cursor.hpp"

#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <utility>

namespace troupe::persistence {
namespace {

/// Most scans stop after a few keys, and each change that is taken out misses the CPU's cache. So
/// a layer's portions begin small, and double.
constexpr std::size_t portion_min = 4;
constexpr std::size_t portion_max = 256;
/// Opening a segment takes about as long as stepping over this many erased keys.
constexpr std::uint64_t erasures_per_segment = 16;

/// By all iterators on this thread.
std::uint64_t tombstones_skipped() {
  return rocksdb::get_perf_context()->internal_delete_skipped_count;
}

}  // namespace

layered_cursor::layered_cursor(rocksdb::DB& db, const rocksdb::Snapshot* snapshot,
                               const std::vector<change_layer>& newest_first, state_gaps& gaps,
                               std::uint64_t version, const key_range& range, scan_order order,
                               bool fills_cache)
    : db_(db),
      snapshot_(snapshot),
      range_(range),
      is_descending_(order == scan_order::descending),
      fills_cache_(fills_cache),
      gaps_(gaps, version, range),
      run_start_(is_descending_ ? range.end : range.start) {
  for (const auto& layer : newest_first) {
    auto& added = layers_.emplace_back(portion{layer, portion_min, {}});
    if (!layer.is_committed) fill(added, run_start_);
  }
  open_segment(run_start_);
  settle();
}

std::string layered_cursor::edge_after(std::string_view key) const {
  return is_descending_ ? std::string(key) : std::string(key) + '\0';
}

bool layered_cursor::comes_before(std::string_view key, std::string_view other) const {
  return is_descending_ ? key > other : key < other;
}

void layered_cursor::fill(portion& p, std::string_view edge) const {
  const auto& [log, seen, is_committed] = p.layer;
  const auto& within = is_committed ? segment_ : range_;
  p.changes = is_descending_ ? log->reverse_range(within.start, edge, seen, p.count_max)
                             : log->range(edge, within.end, seen, p.count_max);
  p.at = 0;
}

void layered_cursor::find_segment_after(std::string edge) {
  auto gap = gaps_.first_from(edge);
  while (gap && gap->start <= edge) {
    edge = std::min(gap->end, range_.end);
    gap = gaps_.first_from(edge);
  }
  is_last_segment_ = !gap || gap->end >= range_.end;
  segment_ = {std::move(edge), gap ? gap->start : range_.end};
}

void layered_cursor::find_segment_before(std::string edge) {
  auto gap = gaps_.last_before(edge);
  while (gap && gap->end >= edge) {
    edge = std::max(gap->start, range_.start);
    gap = gaps_.last_before(edge);
  }
  is_last_segment_ = !gap || gap->start <= range_.start;
  segment_ = {gap ? gap->end : range_.start, std::move(edge)};
}

void layered_cursor::open_segment(const std::string& edge) {
  below_.reset();
  is_descending_ ? find_segment_before(edge) : find_segment_after(edge);
  lower_bound_ = segment_.start;
  upper_bound_ = segment_.end;
  for (auto& l : layers_) {
    if (l.layer.is_committed) fill(l, is_descending_ ? segment_.end : segment_.start);
  }
  rocksdb::ReadOptions reads;
  reads.snapshot = snapshot_;
  reads.fill_cache = fills_cache_;
  reads.iterate_lower_bound = is_descending_ ? &lower_bound_ : nullptr;
  reads.iterate_upper_bound = &upper_bound_;
  below_.reset(db_.NewIterator(reads));
  const auto before = tombstones_skipped();
  is_descending_ ? below_->SeekToLast() : below_->Seek(lower_bound_);
  run_erasures_ += tombstones_skipped() - before;
}

bool layered_cursor::is_segment_done() const {
  const auto has_more = [](const portion& l) { return l.layer.is_committed && l.now() != nullptr; };
  return !below_->Valid() && status().ok() && std::ranges::none_of(layers_, has_more);
}

void layered_cursor::step_below() {
  const auto before = tombstones_skipped();
  is_descending_ ? below_->Prev() : below_->Next();
  run_erasures_ += tombstones_skipped() - before;
}

std::string_view layered_cursor::key() const {
  return is_at_layer() ? chosen_.key() : below_->key().ToStringView();
}

std::string_view layered_cursor::value() const {
  return is_at_layer() ? chosen_.value() : below_->value().ToStringView();
}

void layered_cursor::next() {
  if (at_ == place::below) {
    step_below();
  } else {
    pass(chosen_.key());
  }
  settle();
}

/// The first key of all; among equals the newest layer's.
void layered_cursor::choose() {
  while (!is_last_segment_ && is_segment_done()) {
    run_erasures_ += erasures_per_segment;
    open_segment(is_descending_ ? segment_.start : segment_.end);
  }
  at_ = below_->Valid() ? place::below : place::end;
  for (const auto& l : layers_) {
    const auto* c = l.now();
    if (c == nullptr) continue;
    const bool is_first = at_ == place::end ||
                          (is_at_layer() ? comes_before(c->key(), chosen_.key())
                                         : !comes_before(below_->key().ToStringView(), c->key()));
    if (is_first) {
      at_ = l.layer.is_committed ? place::committed_layer : place::uncommitted_layer;
      chosen_ = *c;
    }
  }
}

void layered_cursor::pass(std::string_view key) {
  for (auto& l : layers_) {
    const auto* c = l.now();
    if (c == nullptr || c->key() != key) continue;
    if (++l.at < l.count_max) continue;  // a portion that is not full is the last
    l.count_max = std::min(2 * l.count_max, portion_max);
    fill(l, edge_after(key));
  }
  if (below_->Valid() && below_->key().ToStringView() == key) step_below();
}

void layered_cursor::settle() {
  for (choose(); is_at_layer() && chosen_.is_erased; choose()) {
    if (at_ == place::committed_layer) {
      ++run_erasures_;
    } else {
      ++uncommitted_erasures_;
      end_run(chosen_.key());  // the committed state may have the key
    }
    pass(chosen_.key());
  }
  // What could not be read may hold keys that come before those of the layers.
  if (!status().ok()) at_ = place::end;
  end_run(is_valid() ? std::optional(key()) : std::nullopt);
}

void layered_cursor::end_run(std::optional<std::string_view> next_key) {
  if (std::exchange(run_erasures_, 0) >= empty_ranges::erasures_min && status().ok()) {
    if (is_descending_) {
      gaps_.found(next_key ? std::string(*next_key) + '\0' : range_.start, run_start_);
    } else {
      gaps_.found(run_start_, next_key.value_or(range_.end));
    }
  }
  if (!next_key) return;
  run_start_.assign(*next_key);
  if (!is_descending_) run_start_.push_back('\0');
}

}  // namespace troupe::persistence
