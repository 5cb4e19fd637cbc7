// layered_cursor: see the header.
#include "persistence/database/layered_cursor.hpp"

#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <utility>

namespace troupe::persistence {
namespace {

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
                               std::uint64_t version, const key_range& range)
    : db_(db),
      snapshot_(snapshot),
      range_(range),
      gaps_(gaps, version, range),
      run_start_(range.start) {
  for (const auto& layer : newest_first) {
    auto& added = layers_.emplace_back(portion{layer, {}});
    if (!layer.is_committed) fill(added, range.start);
  }
  open_segment(range.start);
  settle();
}

void layered_cursor::fill(portion& p, std::string_view start) const {
  const auto& end = p.layer.is_committed ? segment_end_ : range_.end;
  p.changes = p.layer.log->range(start, end, p.layer.seen, portion_max);
  p.at = 0;
}

void layered_cursor::open_segment(std::string start) {
  auto gap = gaps_.first_from(start);
  while (gap && gap->start <= start) {
    start = std::min(gap->end, range_.end);
    gap = gaps_.first_from(start);
  }
  below_.reset();
  is_last_segment_ = !gap || gap->end >= range_.end;
  segment_end_ = gap ? gap->start : range_.end;
  bound_ = segment_end_;
  for (auto& l : layers_) {
    if (l.layer.is_committed) fill(l, start);
  }
  rocksdb::ReadOptions reads;
  reads.snapshot = snapshot_;
  reads.iterate_upper_bound = &bound_;
  below_.reset(db_.NewIterator(reads));
  const auto before = tombstones_skipped();
  below_->Seek(start);
  run_erasures_ += tombstones_skipped() - before;
}

bool layered_cursor::is_segment_done() const {
  const auto has_more = [](const portion& l) { return l.layer.is_committed && l.now() != nullptr; };
  return !below_->Valid() && status().ok() && std::ranges::none_of(layers_, has_more);
}

void layered_cursor::step_below() {
  const auto before = tombstones_skipped();
  below_->Next();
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

/// The smallest key of all; among equals the newest layer's.
void layered_cursor::choose() {
  while (!is_last_segment_ && is_segment_done()) {
    run_erasures_ += erasures_per_segment;
    open_segment(segment_end_);
  }
  at_ = below_->Valid() ? place::below : place::end;
  for (const auto& l : layers_) {
    const auto* c = l.now();
    if (c == nullptr) continue;
    const bool is_first =
        at_ == place::end ||
        (is_at_layer() ? c->key() < chosen_.key() : below_->key().ToStringView() >= c->key());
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
    if (++l.at == l.changes.size() && l.at == portion_max) fill(l, std::string(key) + '\0');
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
  end_run(is_valid() ? key() : std::string_view(range_.end));
}

void layered_cursor::end_run(std::string_view next_key) {
  if (std::exchange(run_erasures_, 0) >= empty_ranges::erasures_min && status().ok()) {
    gaps_.found(run_start_, next_key);
  }
  run_start_.assign(next_key).push_back('\0');
}

}  // namespace troupe::persistence
