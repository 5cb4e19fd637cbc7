// log_store: see the header.
#include "persistence/log_store.hpp"

#include <rocksdb/env.h>

#include <algorithm>
#include <atomic>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "persistence/replica_record.hpp"
#include "persistence/rocks_status.hpp"
#include "persistence/segments/log_contents.hpp"
#include "persistence/segments/log_reading.hpp"
#include "persistence/segments/log_reclaiming.hpp"
#include "persistence/segments/log_recovery.hpp"
#include "persistence/segments/log_staging.hpp"
#include "persistence/segments/sized_log_files.hpp"
#include "persistence/shortage.hpp"

namespace troupe::persistence {
namespace {

using raft::log_index;
using raft::unexpected;

/// What a write copies forward while space is reclaimed: twice what is written itself, since the
/// log's end must not run away from its beginning.
constexpr std::uint64_t slice_factor = 2;
/// So many writes, at the most, for all of a segment.
constexpr std::uint64_t slices_max = 256;
constexpr std::uint64_t slice_bytes_max = 32U << 20U;
/// So many files wait for a compaction to delete them: a large one takes 20 ms, which appends spare
/// themselves as long as somebody compacts.
constexpr std::size_t doomed_max = 4;

bool writes_something(const raft::write& w) {
  return w.hard || w.snapshot || !w.entries.empty();
}

std::uint64_t bytes_of(std::span<const group_write> writes) {
  std::uint64_t bytes = 0;
  for (const auto& w : writes) {
    for (const auto& e : w.write->entries) bytes += e->size_bytes();
  }
  return bytes;
}

/// A full disk passes. Not so where a sync has failed for want of room: what it should have saved
/// may be dropped by now.
status for_good(status outcome) {
  return is_shortage(outcome.code()) ? status(status_code::io_error, outcome.message()) : outcome;
}

}  // namespace

class log_store::impl {
 public:
  impl(rocksdb::Env& env, const log_store_options& options, recovered_log recovered)
      : env_(env),
        directory_(options.path),
        segment_bytes_(std::min(options.segment_bytes, frame_bytes_max)),
        salts_segments_(options.salts_segments || recovered.has_salted_segments),
        lock_(std::move(recovered.lock)),
        acknowledged_(std::move(recovered.acknowledged)),
        last_batch_(recovered.last_batch),
        writer_(std::move(recovered.writer)),
        next_segment_(recovered.next_segment),
        reclaiming_(options.path, segment_bytes_),
        contents_(std::move(recovered.contents)) {}
  ~impl();
  impl(const impl&) = delete;
  impl& operator=(const impl&) = delete;

  status append(std::span<const group_write> writes);
  raft::expected<raft::restored_state, status> load(raft::group_id group,
                                                    const raft::configuration& initial);
  raft::expected<raft::entries, status> read(raft::group_id group, log_index first, log_index last,
                                             std::uint64_t bytes_max);
  status compact(raft::group_id group, log_index index);
  raft::expected<bool, status> reclaim(std::uint64_t free_bytes);
  raft::expected<bool, status> retire(segment_number last);
  [[nodiscard]] segment_number newest_segment() {
    const std::lock_guard guard(write_mutex_);
    return next_segment_ - 1;
  }
  status erase(raft::group_id group, const raft::configuration& initial);
  status reset_replicas(const replica_records& records);
  [[nodiscard]] std::shared_ptr<const replica_record> replica(raft::group_id group);
  [[nodiscard]] replica_records replicas();
  [[nodiscard]] std::uint64_t bytes(raft::group_id group);
  [[nodiscard]] std::set<raft::group_id> groups_with_history() {
    std::lock_guard lock(write_mutex_);
    std::set<raft::group_id> found;
    for (const auto& [id, group] : contents_.groups) {
      if (!group.last().is_none()) found.emplace(id);
    }
    return found;
  }
  [[nodiscard]] bool has_history(raft::group_id group) {
    const std::lock_guard guard(contents_mutex_);
    const auto* log = contents_.find(group);
    return log != nullptr && !log->last().is_none();
  }
  void salt_segments() { salts_segments_ = true; }

 private:
  /// The last one who holds a deleted file pays for its deletion.
  using doomed_segments = std::vector<std::pair<segment_number, segment_file>>;

  /// What a read needs to know, taken at one moment.
  struct found_places {
    std::vector<placed_entry> places;
    std::map<segment_number, segment_file> files;
  };

  group_log& log_of(raft::group_id group);
  status start_frame(std::uint64_t bytes);
  status commit();
  status write_frame(std::uint64_t number);
  void note_written() noexcept;
  status make_room(std::uint64_t bytes, std::uint64_t number);
  status start_segment(std::uint64_t number);
  /// Calls `write` with the write lock held, then deletes the segments that became unneeded.
  template <class Write>
  status shrink(const Write& write);
  /// One step towards deleting the segments up to the one that `choose` returns, unless that is 0.
  template <class Choose>
  raft::expected<bool, status> copy_forward(const Choose& choose);
  status commit_shrinking();
  status write_compaction(raft::group_id group, log_index index);
  void forget_segments(segment_number first_needed);
  status delete_files(doomed_segments segments);
  found_places find(raft::group_id group, log_index first, log_index last, std::uint64_t bytes_max);

  rocksdb::Env& env_;
  std::string directory_;
  std::uint64_t segment_bytes_;
  std::atomic<bool> salts_segments_;

  // Guards what follows it; held over a whole write.
  std::mutex write_mutex_;
  std::unique_ptr<log_lock> lock_;
  std::unique_ptr<acknowledged_batch> acknowledged_;
  std::uint64_t last_batch_;
  status failed_;  ///< once set, nothing is written any more; a shortage does not set it
  std::optional<segment_writer> writer_;
  segment_number next_segment_;
  log_staging staging_;
  log_reclaiming reclaiming_;
  doomed_segments doomed_;  ///< what a crash leaves of them, the next opening deletes

  /// Held where contents_ is changed, for which write_mutex_ is needed, too, and where it is read
  /// without that one. Never over an operation of the disk.
  std::mutex contents_mutex_;
  log_contents contents_;
};

log_store::impl::~impl() {
  if (failed_.ok()) {
    // A failure costs only the exactness of the bound; there is nobody left to tell.
    static_cast<void>(acknowledged_->sync());
  }
}

// ---- writing ------------------------------------------------------------------------------------

group_log& log_store::impl::log_of(raft::group_id group) {
  const auto found = contents_.groups.find(group);
  if (found != contents_.groups.end()) return found->second;
  const std::lock_guard guard(contents_mutex_);
  return contents_.groups[group];
}

status log_store::impl::append(std::span<const group_write> writes) {
  const std::lock_guard guard(write_mutex_);
  if (!failed_.ok()) return failed_;
  const bool any = std::any_of(writes.begin(), writes.end(),
                               [](const auto& w) { return writes_something(*w.write); });
  if (!any) return {};
  if (auto begun = start_frame(bytes_of(writes)); !begun.ok()) return begun;
  for (const auto& w : writes) {
    if (!writes_something(*w.write)) continue;
    if (auto added = staging_.add(w.group, log_of(w.group), *w.write); !added.ok()) return added;
  }
  if (auto done = commit(); !done.ok()) return done;
  if (doomed_.size() < doomed_max) return {};
  doomed_segments one(std::make_move_iterator(doomed_.begin()),
                      std::make_move_iterator(doomed_.begin() + 1));
  doomed_.erase(doomed_.begin());
  failed_ = delete_files(std::move(one));
  return failed_;
}

status log_store::impl::start_frame(std::uint64_t bytes) {
  staging_.start();
  if (!writer_) return {};
  // Ahead of what is written now, which may replace what is copied.
  const auto slice = std::clamp(slice_factor * bytes, segment_bytes_ / slices_max, slice_bytes_max);
  auto staged = reclaiming_.stage_slice(contents_, writer_->number(), slice, staging_);
  if (!staged.ok() && !is_shortage(staged.code())) failed_ = staged;
  return staged;
}

status log_store::impl::commit() {
  const auto needed =
      writer_ ? log_reclaiming::first_needed(contents_, writer_->number()) : segment_number{0};
  if (needed != 0) staging_.add_begin(needed);
  const auto number = last_batch_ + 1;
  if (auto written = write_frame(number); !written.ok()) {
    // What is there of the frame was never synced. The next segment begins with its number, which
    // also ends this one.
    writer_.reset();
    if (!is_shortage(written.code())) failed_ = written;
    return written;
  }
  last_batch_ = number;
  note_written();
  if (needed != 0) forget_segments(needed);
  return {};
}

/// Should memory be short just here, the process ends: what is on disk counts then, and not what is
/// half noted.
void log_store::impl::note_written() noexcept {
  reclaiming_.slice_done();
  const std::lock_guard guard(contents_mutex_);
  staging_.apply(contents_, writer_->number(), writer_->bytes() - staging_.bytes());
  contents_.segments[writer_->number()].bytes = writer_->bytes();
}

status log_store::impl::write_frame(std::uint64_t number) {
  if (auto made = make_room(staging_.bytes(), number); !made.ok()) return made;
  const auto frame = staging_.seal(number, writer_->salt());
  if (auto written = writer_->append(frame); !written.ok()) return written;
  if (auto synced = writer_->sync(); !synced.ok()) return for_good(synced);
  return for_good(acknowledged_->raise(number));
}

status log_store::impl::make_room(std::uint64_t bytes, std::uint64_t number) {
  if (writer_ && writer_->bytes() + bytes <= segment_bytes_) return {};
  return start_segment(number);
}

status log_store::impl::start_segment(std::uint64_t number) {
  auto made = segment_writer::create(
      env_, directory_, {next_segment_, number, salts_segments_ ? draw_salt() : segment_salt{0}});
  if (!made) return made.error();
  writer_.reset();
  writer_.emplace(*std::move(made));
  const std::lock_guard guard(contents_mutex_);
  contents_.segments[next_segment_++] = {writer_->file(), writer_->bytes(), 0};
  return {};
}

/// It is durable that they are not needed. Whether their deletion is does not matter.
void log_store::impl::forget_segments(segment_number first_needed) {
  const std::lock_guard guard(contents_mutex_);
  auto& segments = contents_.segments;
  while (segments.begin()->first < first_needed) {
    doomed_.emplace_back(segments.begin()->first, std::move(segments.begin()->second.file));
    segments.erase(segments.begin());
  }
}

status log_store::impl::delete_files(doomed_segments segments) {
  for (const auto& [number, file] : segments) {
    const auto path = segment_path(directory_, number);
    if (const auto deleted = env_.DeleteFile(path); !deleted.ok()) {
      return to_status(deleted, "delete", path);
    }
  }
  return {};
}

template <class Write>
status log_store::impl::shrink(const Write& write) {
  doomed_segments doomed;
  {
    const std::lock_guard guard(write_mutex_);
    if (!failed_.ok()) return failed_;
    if (auto done = write(); !done.ok()) return done;
    doomed.swap(doomed_);
  }
  // Appends need not wait for it.
  auto deleted = delete_files(std::move(doomed));
  if (deleted.ok()) return {};
  const std::lock_guard guard(write_mutex_);
  failed_ = deleted;
  return deleted;
}

status log_store::impl::compact(raft::group_id group, log_index index) {
  return shrink([&] { return write_compaction(group, index); });
}

template <class Choose>
raft::expected<bool, status> log_store::impl::copy_forward(const Choose& choose) {
  constexpr std::uint64_t step_bytes = 1U << 20U;
  segment_number last = 0;
  auto done = shrink([&]() -> status {
    last = choose();
    if (last == 0) return {};
    if (!writer_ || writer_->number() <= last) {
      if (auto started = start_segment(last_batch_ + 1); !started.ok()) return started;
    }
    if (auto begun = start_frame(step_bytes); !begun.ok()) return begun;
    return commit_shrinking();
  });
  if (!done.ok()) return unexpected(std::move(done));
  return last != 0;
}

raft::expected<bool, status> log_store::impl::reclaim(std::uint64_t free_bytes) {
  return copy_forward([&] { return reclaiming_.hurry(contents_, free_bytes); });
}

raft::expected<bool, status> log_store::impl::retire(segment_number last) {
  return copy_forward([&] { return reclaiming_.retire(contents_, last); });
}

status log_store::impl::erase(raft::group_id group, const raft::configuration& initial) {
  return shrink([&]() -> status {
    if (contents_.find(group) == nullptr) return {};
    if (auto begun = start_frame(0); !begun.ok()) return begun;
    staging_.add_erasure(group, initial);
    return commit_shrinking();
  });
}

status log_store::impl::reset_replicas(const replica_records& records) {
  return shrink([&]() -> status {
    if (records.empty()) return {};
    if (auto begun = start_frame(0); !begun.ok()) return begun;
    for (const auto& [group, record] : records) {
      auto& log = log_of(group);
      record ? staging_.add_reset(group, log, record) : staging_.add_erasure(group, {});
    }
    return commit_shrinking();
  });
}

status log_store::impl::write_compaction(raft::group_id group, log_index index) {
  auto& log = log_of(group);
  if (index <= log.point.index) return {};
  if (auto begun = start_frame(0); !begun.ok()) return begun;
  const raft::snapshot_point point{index, log.term_at(index), log.configuration_at(index)};
  if (auto added = staging_.add_compaction(group, log, point); !added.ok()) return added;
  return commit_shrinking();
}

status log_store::impl::commit_shrinking() {
  if (auto done = commit(); !done.ok()) return done;
  // What was forgotten may have been all that old segments held. The next write may be far away.
  if (log_reclaiming::first_needed(contents_, writer_->number()) == 0) return {};
  staging_.start();
  return commit();
}

// ---- reading ------------------------------------------------------------------------------------

raft::expected<raft::restored_state, status> log_store::impl::load(
    raft::group_id group, const raft::configuration& initial) {
  const std::lock_guard guard(write_mutex_);
  const std::lock_guard contents_guard(contents_mutex_);
  auto found = contents_.groups.find(group);
  const bool is_known = found != contents_.groups.end() && found->second.point_segment != 0;
  if (!is_known) {
    if (!failed_.ok()) return unexpected(failed_);
    auto& begun = contents_.groups[group];
    begun.point.peers = initial;
    begun.begins_unwritten = true;
    found = contents_.groups.find(group);
  }
  auto& log = found->second;
  const bool is_unsettled = log.point.peers.voters.empty() || log.last().is_none();
  if (log.point.index.is_none() && is_unsettled && !initial.voters.empty() &&
      log.point.peers != initial) {
    log.point.peers = initial;
    log.begins_unwritten = true;
  }
  raft::restored_state state;
  state.hard = log.hard;
  state.snapshot = log.point;
  state.last = log.last();
  state.terms = log.terms.runs();
  state.configurations = log.configurations;
  if (log.replica && log.replica->tombstone) {
    state.votes_only_from = log.replica->tombstone->converged;
  }
  return state;
}

std::shared_ptr<const replica_record> log_store::impl::replica(raft::group_id group) {
  const std::lock_guard guard(contents_mutex_);
  const auto* log = contents_.find(group);
  return log == nullptr ? nullptr : log->replica;
}

replica_records log_store::impl::replicas() {
  const std::lock_guard guard(contents_mutex_);
  replica_records found;
  for (const auto& [group, log] : contents_.groups) {
    if (log.replica) found.emplace_hint(found.end(), group, log.replica);
  }
  return found;
}

log_store::impl::found_places log_store::impl::find(raft::group_id group, log_index first,
                                                    log_index last, std::uint64_t bytes_max) {
  found_places found;
  const std::lock_guard guard(contents_mutex_);
  const auto* log = contents_.find(group);
  if (log == nullptr || !log->holds(first)) return found;
  std::uint64_t bytes = 0;
  segment_number segment = 0;
  // `bytes` estimates entry::size_bytes() from below, unless a bundle has been truncated or there
  // is a leap. So where bytes_max ends the read, a few too many are found.
  auto from = first;
  for (const auto& [end, place] : log->entries_from(first)) {
    if (from > last || bytes > bytes_max) break;
    if (place.segment != std::exchange(segment, place.segment)) {
      found.files.emplace(segment, contents_.segments.at(segment).file);
    }
    found.places.push_back({std::min(last, end), place});
    if (from != first) {  // the first may be a bundle of which little is wanted
      bytes += place.bytes - std::min<std::uint64_t>(place.bytes, 8);
      const auto further = std::min<std::uint64_t>(distance(from, end), place.bytes);
      bytes += further * raft::entry_overhead_bytes;
    }
    from = next(end);
  }
  return found;
}

raft::expected<raft::entries, status> log_store::impl::read(raft::group_id group, log_index first,
                                                            log_index last,
                                                            std::uint64_t bytes_max) {
  const auto found = find(group, first, last, bytes_max);
  if (found.places.empty()) {
    return unexpected(status(status_code::absent, "group " + to_string(group) + ", entry " +
                                                      to_string(first) + " is not in the log"));
  }
  raft::entries entries;
  std::uint64_t bytes = 0;
  auto read = read_entries(directory_, found.files, {group, first, found.places},
                           [&](raft::entry_ptr entry) {
                             bytes += entry->size_bytes();
                             if (!entries.empty() && bytes > bytes_max) return false;
                             entries.push_back(std::move(entry));
                             return true;
                           });
  if (!read.ok()) return unexpected(std::move(read));
  return entries;
}

std::uint64_t log_store::impl::bytes(raft::group_id group) {
  const std::lock_guard guard(contents_mutex_);
  const auto* log = contents_.find(group);
  return log == nullptr ? 0 : log->entry_bytes;
}

// ---- the interface ------------------------------------------------------------------------------

raft::expected<std::unique_ptr<log_store>, status> log_store::open(
    const log_store_options& options) {
  auto& env = options.env != nullptr ? *options.env : *sized_log_files();
  auto recovered = recover_log(env, options.path, options.salts_segments);
  if (!recovered) return unexpected(recovered.error());
  return std::unique_ptr<log_store>(
      new log_store(std::make_unique<impl>(env, options, *std::move(recovered))));
}

log_store::log_store(std::unique_ptr<impl> held) : impl_(std::move(held)) {}
log_store::~log_store() = default;

status log_store::append(std::span<const group_write> writes) {
  return impl_->append(writes);
}

raft::expected<raft::restored_state, status> log_store::load(raft::group_id group,
                                                             const raft::configuration& initial) {
  return impl_->load(group, initial);
}

raft::expected<raft::entries, status> log_store::read(raft::group_id group, log_index first,
                                                      log_index last,
                                                      std::uint64_t bytes_max) const {
  return impl_->read(group, first, last, bytes_max);
}

status log_store::compact(raft::group_id group, log_index index) {
  return impl_->compact(group, index);
}

raft::expected<bool, status> log_store::reclaim(std::uint64_t free_bytes) {
  return impl_->reclaim(free_bytes);
}

std::uint32_t log_store::newest_segment() const {
  return impl_->newest_segment();
}

raft::expected<bool, status> log_store::retire(std::uint32_t last) {
  return impl_->retire(last);
}

status log_store::erase(raft::group_id group, const raft::configuration& initial) {
  return impl_->erase(group, initial);
}

status log_store::reset_replicas(const replica_records& records) {
  return impl_->reset_replicas(records);
}

std::shared_ptr<const replica_record> log_store::replica(raft::group_id group) const {
  return impl_->replica(group);
}

replica_records log_store::replicas() const {
  return impl_->replicas();
}

std::set<raft::group_id> log_store::groups_with_history() const {
  return impl_->groups_with_history();
}

bool log_store::has_history(raft::group_id group) const {
  return impl_->has_history(group);
}

std::uint64_t log_store::bytes(raft::group_id group) const {
  return impl_->bytes(group);
}

void log_store::salt_segments() {
  impl_->salt_segments();
}

}  // namespace troupe::persistence
