// state_store: see the header. docs/specification/disk-format.md describes the keys.
#include "persistence/state_store.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "persistence/database/deleted_data.hpp"
#include "persistence/database/descriptor_wait.hpp"
#include "persistence/database/range_deletions.hpp"
#include "persistence/database/rocks_database.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/database/state_loading.hpp"
#include "persistence/database/stored_view.hpp"
#include "persistence/database/stored_write.hpp"
#include "persistence/database/table_check.hpp"
#include "persistence/database/table_write.hpp"
#include "persistence/descriptor_share.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

using raft::unexpected;

constexpr std::string_view state_version = "troupe state 2";

class stored_group final : public group_state {
 public:
  stored_group(state_database database, std::shared_ptr<group_ownership> owner, std::uint64_t epoch)
      : database_(std::move(database)), owner_(std::move(owner)), epoch_(epoch) {}

  [[nodiscard]] applied_state point() const override {
    const std::lock_guard guard(owner_->mutex);
    return owner_->point;
  }
  [[nodiscard]] raft::log_index applied() const override {
    const std::lock_guard guard(owner_->mutex);
    return owner_->point.index;
  }
  [[nodiscard]] std::unique_ptr<state_write> begin() override {
    return make_stored_write(database_, owner_, epoch_);
  }
  [[nodiscard]] std::unique_ptr<state_view> view() const override {
    return view_of(state_space::data);
  }
  [[nodiscard]] std::unique_ptr<state_view> own_view() const override {
    return view_of(state_space::own);
  }

 private:
  [[nodiscard]] std::unique_ptr<state_view> view_of(state_space space) const {
    auto [moment, generation] = moment_of(database_, *owner_);
    // Otherwise a query that outlives its replica would report the keys as absent.
    if (epoch_ <= owner_->erased_through) {
      moment->fail({status_code::fenced, "group " + to_string(owner_->group) + " was erased"});
    }
    return make_stored_view(std::move(moment), state_key(generation, space));
  }

  state_database database_;
  std::shared_ptr<group_ownership> owner_;
  std::uint64_t epoch_;
};

/// Does slow work while the group stands still, but without its mutex, which `lock` holds before
/// and after: a thread that waited for that would hold up all its other groups.
template <class Work>
status without_commits(group_ownership& owner, std::unique_lock<std::mutex>& lock,
                       const Work& work) {
  const auto resume = [&lock](group_ownership* stopped) {
    lock.lock();
    stopped->is_switching = false;
  };
  owner.is_switching = true;
  lock.unlock();
  const std::unique_ptr<group_ownership, decltype(resume)> resumed(&owner, resume);
  return work();
}

/// A compaction needs as much free space as it rewrites, and what is held must fit as well. The
/// usual sizes suit the reserve of a disk of 4 GiB, and a smaller disk gets smaller ones.
std::uint64_t fitted(std::uint64_t usual_bytes, const state_store_options& wanted) {
  constexpr std::uint64_t bytes_min = 2U << 20U;
  return std::min(usual_bytes, std::max(wanted.disk_bytes / 64, bytes_min));
}

/// A write or flush that fails for lack of space may leave the database unwritable.
status check_room_to_flush(rocksdb::DB& db) {
  constexpr std::uint64_t margin_bytes = 1U << 20U;
  std::uint64_t memtable_bytes = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &memtable_bytes);
  std::uint64_t free_bytes = 0;
  const auto known = db.GetEnv()->GetFreeSpace(db.GetName(), &free_bytes);
  if (!known.ok() || free_bytes >= memtable_bytes + margin_bytes) return {};
  return {status_code::no_space, "flush " + db.GetName() + ": No space left on device"};
}

/// Frees the space of what is deleted in the range. If this fails, a later compaction does.
void compact_range(rocksdb::DB& db, const rocksdb::Slice& from, const rocksdb::Slice& to) {
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  db.CompactRange(how, &from, &to).PermitUncheckedError();
}

/// None if the range has many keys there. For a few keys, RocksDB's own guess is mostly noise: it
/// multiplies a rough count by the mean size of all groups' entries.
std::optional<std::uint64_t> bytes_in_memtables(rocksdb::DB& db, const rocksdb::Slice& first,
                                                const rocksdb::Slice& end) {
  constexpr std::uint64_t keys_max = 1'000;
  rocksdb::ReadOptions how;
  how.read_tier = rocksdb::kMemtableTier;
  how.iterate_upper_bound = &end;
  how.max_skippable_internal_keys = keys_max;
  const std::unique_ptr<rocksdb::Iterator> at(db.NewIterator(how));
  std::uint64_t bytes = 0;
  std::uint64_t count = 0;
  for (at->Seek(first); at->Valid(); at->Next()) {
    if (++count > keys_max) return std::nullopt;
    bytes += at->key().size() + at->value().size();
  }
  return at->status().ok() ? std::optional(bytes) : std::nullopt;
}

rocksdb::Options options_for(const state_store_options& wanted) {
  rocksdb::Options options;
  set_common_options(options);
  if (wanted.env != nullptr) {
    options.env = wanted.env;
  }
  // RocksDB's threads keep the normal priority: every read needs a mutex that they take, too.
  // Otherwise the last reader of an obsolete table deletes it, and that may be a processor.
  options.avoid_unnecessary_blocking_io = true;
  options.write_buffer_size = fitted(wanted.write_buffer_bytes, wanted);
  options.max_manifest_file_size = manifest_bytes_max(wanted.disk_bytes);
  // Newer versions of RocksDB raise that limit themselves, and a scrub could then not exceed it.
  [](auto& given) {
    if constexpr (requires { given.max_manifest_space_amp_pct; }) {
      given.max_manifest_space_amp_pct = 0;
    }
  }(options);
  options.max_write_buffer_number = 4;
  // A Bloom filter, so that looking up a new key does not search the memtables.
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 0.02;
  // memtable_insert_with_hint_prefix_extractor would make sorted batches faster, but RocksDB 7.8
  // loses data if it is combined with range deletions (facebook/rocksdb#12558).
  // Each round of write-back spans most of the key range, so compacting level 0 rewrites the whole
  // next level. Twice the default number of files halves that work.
  options.level0_file_num_compaction_trigger = 8;
  // Those files are small, and random keys overlap all of every level. With a smaller first level
  // and smaller steps than the defaults, a key is rewritten a third less often.
  constexpr std::uint64_t first_level_bytes = 64U << 20U;
  options.max_bytes_for_level_base = fitted(first_level_bytes, wanted);
  options.max_bytes_for_level_multiplier = 4;
  if (options.max_bytes_for_level_base < first_level_bytes) {
    options.target_file_size_base = options.max_bytes_for_level_base;
    options.max_compaction_bytes = 4 * options.target_file_size_base;
    options.level0_file_num_compaction_trigger = 2;
  }
  options.table_properties_collector_factories.push_back(compact_range_deletions());
  // So many tables are more than anybody has, and what stays open is found sooner.
  constexpr std::size_t many_tables = 2'000;
  const auto tables = descriptor_share(descriptor_use::state_tables);
  options.max_open_files = tables < many_tables ? static_cast<int>(tables) : -1;
  // The log is not synced, so after a power loss its end may be missing or torn anywhere. Any
  // prefix is a true state: its applied index says from where to replay.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  auto table = portable_table_options();
  // A block is cached only if it fits into one shard. By default a shard may have 512 KiB.
  constexpr std::uint64_t shard_bytes_min = 4U << 20U;
  const auto shards = std::clamp<std::uint64_t>(wanted.block_cache_bytes / shard_bytes_min, 1, 64);
  table.block_cache = rocksdb::NewLRUCache(wanted.block_cache_bytes, std::bit_width(shards) - 1);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

/// Views may outlive the store, so the database shares its lifetime with what it depends on.
struct database_parts {
  /// False while the store opens, and after begin_closing(): neither may hang.
  std::atomic<bool> is_running{false};
  std::unique_ptr<rocksdb::Env> env;
  std::shared_ptr<rocksdb::DB> db;
};

}  // namespace

class state_store::impl {
 public:
  impl(const std::shared_ptr<database_parts>& parts, const state_store_options& options)
      : is_running_(parts->is_running),
        db_(parts, parts->db.get()),
        writer_(std::make_shared<write_back>(
            db_, write_back_options{fitted(options.held_bytes_max / 2, options) * 2,
                                    options.write_pause_max, options.write_table_bytes_min,
                                    options.writing})),
        table_bytes_(options.snapshot_table_bytes),
        table_bytes_min_(options.write_table_bytes_min),
        damage_(std::make_shared<damage_watch>(options.damaged)) {
    if (options.damaged) check_.emplace(db_, damage_);
  }

  void begin_closing() {
    is_running_ = false;
    deleted_.cancel();
  }
  status flush();
  [[nodiscard]] const write_back& writer() const { return *writer_; }
  [[nodiscard]] raft::log_index durable_applied(raft::group_id group) const;
  raft::expected<snapshot_manifest, status> export_snapshot(raft::group_id group,
                                                            const std::string& directory);
  [[nodiscard]] raft::expected<pinned_state, status> pin(raft::group_id group) const;
  void distrust(raft::group_id group);
  status erase(std::span<const raft::group_id> groups);
  void reclaim(bool is_needed);
  status scrub(const std::function<bool()>& wait) {
    const auto flushed = flush();
    return flushed.ok() ? deleted_.scrub(wait) : flushed;
  }
  status install_snapshot(raft::group_id group, const std::string& directory, table_origin origin);
  [[nodiscard]] raft::expected<content, status> content_of(raft::group_id group) const;
  [[nodiscard]] std::uint64_t estimated_bytes(raft::group_id group) const;

  raft::expected<std::shared_ptr<group_state>, status> open_group(
      raft::group_id group, const raft::configuration& initial) {
    const std::lock_guard guard(mutex_);
    auto found = groups_.find(group);
    if (found == groups_.end()) {
      auto loaded = load_ownership(*db_, group, initial);
      if (!loaded) {
        damage_->note(loaded.error());
        return unexpected(loaded.error());
      }
      const std::lock_guard changing(groups_mutex_);
      found = groups_.emplace(group, *std::move(loaded)).first;
    }
    const auto& owner = found->second;
    const std::lock_guard turn(owner->mutex);
    if (auto written = adopt_initial(*db_, *owner, initial); !written.ok()) {
      return unexpected(std::move(written));
    }
    ++owner->epoch;
    return std::shared_ptr<group_state>(
        std::make_shared<stored_group>(state_database{db_, writer_, damage_}, owner, owner->epoch));
  }

 private:
  /// Its mutex is held.
  static bool may_replace(const group_ownership& owner, raft::log_index snapshot);
  static status check_ahead(const group_ownership& owner, const raft::snapshot_point& point);
  status abandon_held(std::span<const raft::group_id> groups);
  status switch_to(group_ownership& owner, const raft::snapshot_point& point);
  void count_range_deletions(std::size_t count);
  [[nodiscard]] std::shared_ptr<group_ownership> find(raft::group_id group) const;
  /// The group's current generation, of which RocksDB has all that is committed by now.
  raft::expected<state_generation, status> written_generation(raft::group_id group) const;

  std::atomic<bool>& is_running_;
  std::shared_ptr<rocksdb::DB> db_;
  std::shared_ptr<write_back> writer_;
  deleted_data deleted_{*db_};
  std::uint64_t table_bytes_;
  std::uint64_t table_bytes_min_;
  std::atomic<std::size_t> range_deletions_{0};  ///< since the last flush for their sake
  std::shared_ptr<damage_watch> damage_;
  std::optional<table_check> check_;
  mutable std::mutex mutex_;
  /// Changing groups_ needs both mutexes, and reading it either. This one is never held during disk
  /// work, so an I/O thread may take it.
  mutable std::mutex groups_mutex_;
  std::map<raft::group_id, std::shared_ptr<group_ownership>> groups_;
  std::map<raft::group_id, raft::log_index> durable_;
};

std::shared_ptr<group_ownership> state_store::impl::find(raft::group_id group) const {
  const std::lock_guard guard(groups_mutex_);
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : found->second;
}

raft::expected<state_generation, status> state_store::impl::written_generation(
    raft::group_id group) const {
  const auto owner = find(group);
  if (!owner) {
    return unexpected(status(status_code::absent, "group " + to_string(group) + " is not open"));
  }
  if (auto written = writer_->write_all(); !written.ok()) {
    return unexpected(std::move(written));
  }
  return owner->current();
}

status state_store::impl::flush() {
  std::map<raft::group_id, std::pair<std::shared_ptr<group_ownership>, raft::log_index>> before;
  {
    const std::lock_guard guard(mutex_);
    for (const auto& [group, owner] : groups_) {
      const std::lock_guard turn(owner->mutex);
      before[group] = {owner, owner->point.index};
    }
  }
  auto done = writer_->write_all();
  rocksdb::FlushOptions options;
  options.wait = true;
  if (done.ok()) done = check_room_to_flush(*db_);
  if (done.ok()) done = to_status(db_->Flush(options), "flush", db_->GetName());
  damage_->note(done);
  if (done.ok()) {
    const std::lock_guard guard(mutex_);
    for (const auto& [group, flushed] : before) {
      const auto& [owner, index] = flushed;
      // The group may have been erased, and opened again, during the flush.
      const auto now = groups_.find(group);
      if (now == groups_.end() || now->second != owner) continue;
      durable_[group] = std::max(durable_[group], index);
    }
  }
  return done;
}

std::uint64_t state_store::impl::estimated_bytes(raft::group_id group) const {
  const auto owner = find(group);
  if (!owner) return 0;
  const auto first = generation_prefix(owner->current());
  const auto end = end_of_prefix(first);
  const rocksdb::Range keys(first, end);
  const auto counted = bytes_in_memtables(*db_, first, end);
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = !counted;
  std::uint64_t bytes = 0;
  const auto read = db_->GetApproximateSizes(options, db_->DefaultColumnFamily(), &keys, 1, &bytes);
  return read.ok() ? bytes + counted.value_or(0) : 0;
}

raft::log_index state_store::impl::durable_applied(raft::group_id group) const {
  const std::lock_guard guard(mutex_);
  const auto found = durable_.find(group);
  return found == durable_.end() ? raft::log_index{} : found->second;
}

raft::expected<snapshot_manifest, status> state_store::impl::export_snapshot(
    raft::group_id group, const std::string& directory) {
  const auto written = written_generation(group);
  if (!written) {
    return unexpected(written.error());
  }
  auto exported = export_generation(*db_, *written, directory, table_bytes_);
  if (!exported) damage_->note(exported.error());
  return exported;
}

raft::expected<pinned_state, status> state_store::impl::pin(raft::group_id group) const {
  const status absent(status_code::absent, "group " + to_string(group) + " has no state here");
  const auto owner = find(group);
  if (!owner) return unexpected(absent);
  auto [moment, generation] = moment_of({db_, writer_, damage_}, *owner);
  const auto key = state_key(generation, state_space::applied);
  const auto point = decode_applied_point(key, moment->get(key).value_or(""));
  if (!point) return unexpected(moment->failure().ok() ? absent : moment->failure());
  moment->scan_in_background();
  return pinned_state{*point, make_stored_view(std::move(moment), generation_prefix(generation))};
}

status state_store::impl::install_snapshot(raft::group_id group, const std::string& directory,
                                           table_origin origin) {
  const auto owner = find(group);
  const auto reader = snapshot_reader::open(directory);
  if (!reader) {
    return reader.error();
  }
  const auto& manifest = reader->manifest();
  if (!owner || manifest.group != group) {
    return {status_code::corrupt, directory + " is not a snapshot of group " + to_string(group)};
  }
  if (auto fine = origin == table_origin::this_node ? status() : reader->verify(); !fine.ok()) {
    return fine;
  }
  const std::lock_guard turn(owner->installing);
  if (auto fits = check_ahead(*owner, manifest.point); !fits.ok()) {
    return fits;
  }
  // Nobody sees the new generation yet: the group, and the store, go on while it is taken in.
  if (auto taken = ingest_generation(*db_, manifest, directory, origin, table_bytes_min_);
      !taken.ok()) {
    return taken;
  }
  if (auto done = switch_to(*owner, manifest.point); !done.ok()) {
    return done;
  }
  {
    const std::lock_guard guard(mutex_);
    durable_[group] = std::max(durable_[group], manifest.point.index);
  }
  // The snapshot is installed. Nothing of the old generation may be written once it is deleted;
  // what cannot be deleted now is deleted when the group is next opened.
  static_cast<void>(writer_->write_all());
  static_cast<void>(drop_other_generations(*db_, owner->current()));
  count_range_deletions(1);
  return {};
}

void state_store::impl::distrust(raft::group_id group) {
  const auto owner = find(group);
  if (!owner) return;
  const std::lock_guard guard(owner->mutex);
  owner->is_wrong = true;
}

/// Afterwards nothing that the groups have committed is written any more. One that is opened again
/// starts from what the database has, as after a crash.
status state_store::impl::abandon_held(std::span<const raft::group_id> groups) {
  for (const auto group : groups) {
    const std::scoped_lock guard(mutex_, groups_mutex_);
    if (const auto owner = groups_.extract(group)) owner.mapped()->held->is_abandoned = true;
  }
  const auto written = writer_->write_all();
  return written.code() == status_code::no_space ? status() : written;
}

void state_store::impl::reclaim(bool is_needed) {
  const auto erased = writer_->erased();
  if (!erased) return;
  if (!is_needed) {
    // The first test spares most calls the reading of table indexes.
    if (!is_worth_compacting(erased->erased_bytes, 0)) return;
    const rocksdb::Range keys(erased->first, erased->last);
    std::uint64_t bytes = 0;
    db_->GetApproximateSizes(&keys, 1, &bytes).PermitUncheckedError();
    if (!is_worth_compacting(erased->erased_bytes, bytes)) return;
  }
  if (!check_room_to_flush(*db_).ok()) return;
  if (const auto taken = writer_->take_erased()) deleted_.compact(taken->first, taken->last);
}

/// The first read after a range deletion sorts all that are in the memtable, under a mutex that
/// other readers need. RocksDB limits their number only from version 8.6.
void state_store::impl::count_range_deletions(std::size_t count) {
  constexpr std::size_t range_deletions_max = 1'000;
  if ((range_deletions_ += count) < range_deletions_max || !check_room_to_flush(*db_).ok()) return;
  range_deletions_ = 0;
  rocksdb::FlushOptions in_background;
  in_background.wait = false;
  in_background.allow_write_stall = true;  // otherwise this call waits for compactions
  db_->Flush(in_background).PermitUncheckedError();
}

status state_store::impl::erase(std::span<const raft::group_id> groups) {
  if (auto room = check_room_to_flush(*db_); !room.ok()) return room;
  const auto end_of = [](raft::group_id group) {
    return generation_prefix({group, raft::log_index{UINT64_MAX}});
  };
  rocksdb::WriteBatch ranges;
  for (const auto group : groups) {
    if (const auto owner = find(group)) {
      const std::lock_guard turn(owner->mutex);
      ++owner->epoch;
      owner->erased_through = owner->epoch;
      // Or a scan of the emptied group could record a range as empty that an older view still has.
      owner->held->gaps->clear();
    }
    const auto added = ranges.DeleteRange(generation_key(group), end_of(group));
    if (!added.ok()) return to_status(added, "write state in", db_->GetName());
  }
  auto written = writer_->write_all();
  // A full disk must not have to take the very data that is to be erased.
  if (written.code() == status_code::no_space) written = abandon_held(groups);
  if (!written.ok()) return written;
  rocksdb::WriteOptions writes;
  writes.sync = true;
  auto erased = to_status(db_->Write(writes, &ranges), "write state in", db_->GetName());
  if (!erased.ok()) return erased;
  count_range_deletions(groups.size());
  for (const auto group : groups) {
    const std::scoped_lock guard(mutex_, groups_mutex_);
    groups_.erase(group);
    durable_.erase(group);
  }
  for (const auto group : groups) {
    const auto begin = generation_key(group);
    const auto end = end_of(group);
    const rocksdb::Slice from(begin);
    const rocksdb::Slice to(end);
    // Compacting rewrites the neighbours in the same tables, which a small group does not repay.
    constexpr std::uint64_t compacted_bytes_min = 1U << 20U;
    const rocksdb::Range keys(from, to);
    std::uint64_t bytes = 0;
    if (db_->GetApproximateSizes(&keys, 1, &bytes).ok() && bytes < compacted_bytes_min) continue;
    compact_range(*db_, from, to);
  }
  return {};
}

bool state_store::impl::may_replace(const group_ownership& owner, raft::log_index snapshot) {
  // Each generation has an index of its own.
  const bool is_same = owner.is_wrong && snapshot == owner.point.index;
  return snapshot > owner.point.index || (is_same && owner.generation != snapshot);
}

status state_store::impl::check_ahead(const group_ownership& owner,
                                      const raft::snapshot_point& point) {
  const std::lock_guard guard(owner.mutex);
  if (may_replace(owner, point.index) && point.term >= owner.point.term) {
    return {};
  }
  return {status_code::mismatch,
          "the snapshot at index " + to_string(point.index) + " of term " + to_string(point.term) +
              " is not ahead of the state of group " + to_string(owner.group) + " at index " +
              to_string(owner.point.index) + " of term " + to_string(owner.point.term)};
}

status state_store::impl::switch_to(group_ownership& owner, const raft::snapshot_point& point) {
  // Writers may have passed the snapshot meanwhile; from here on they wait.
  std::unique_lock lock(owner.mutex);
  if (!may_replace(owner, point.index)) {
    return {status_code::mismatch, "the state of group " + to_string(owner.group) +
                                       " has passed the snapshot at index " +
                                       to_string(point.index)};
  }
  auto done = without_commits(owner, lock,
                              [&] { return switch_generation(*db_, {owner.group, point.index}); });
  if (!done.ok()) {
    return done;
  }
  ++owner.epoch;
  owner.point = point;
  owner.is_wrong = false;
  owner.generation = point.index;
  // Only now: whoever still reads the old generation finds it whole.
  return without_commits(owner, lock, [&] {
    writer_->drop(*owner.held);
    return status();
  });
}

raft::expected<content, status> state_store::impl::content_of(raft::group_id group) const {
  const auto written = written_generation(group);
  if (!written) {
    return unexpected(written.error());
  }
  auto found = persistence::content_of(*db_, *written, is_running_);
  if (!found) damage_->note(found.error());
  return found;
}

raft::expected<std::unique_ptr<state_store>, status> state_store::open(
    const state_store_options& options) {
  const auto parts = std::make_shared<database_parts>();
  auto of_database = options_for(options);
  parts->env =
      with_descriptor_wait(*of_database.env, options.path,
                           [&is_running = parts->is_running] { return is_running.load(); });
  of_database.env = parts->env.get();
  auto db = open_database(of_database, options.path, state_version_key(), state_version);
  if (!db) {
    return unexpected(db.error());
  }
  parts->db = std::move(*db);
  if (auto deleted = delete_unfinished_table(*parts->db); !deleted.ok()) {
    return unexpected(std::move(deleted));
  }
  parts->is_running = true;
  return std::unique_ptr<state_store>(new state_store(std::make_shared<impl>(parts, options)));
}

state_store::state_store(std::shared_ptr<impl> held) : impl_(std::move(held)) {}
state_store::~state_store() {
  begin_closing();
}

void state_store::begin_closing() {
  impl_->begin_closing();
}

raft::expected<std::shared_ptr<group_state>, status> state_store::open_group(
    raft::group_id group, const raft::configuration& initial) {
  return impl_->open_group(group, initial);
}

std::uint64_t state_store::held_bytes() const {
  return impl_->writer().held_bytes();
}

std::uint64_t state_store::held_bytes_max() const {
  return impl_->writer().held_bytes_max();
}

bool state_store::is_out_of_space() const {
  return impl_->writer().is_out_of_space();
}

status state_store::flush() {
  return impl_->flush();
}

std::uint64_t state_store::estimated_bytes(raft::group_id group) const {
  return impl_->estimated_bytes(group);
}

raft::log_index state_store::durable_applied(raft::group_id group) const {
  return impl_->durable_applied(group);
}

raft::expected<snapshot_manifest, status> state_store::export_snapshot(
    raft::group_id group, const std::string& directory) {
  return impl_->export_snapshot(group, directory);
}

raft::expected<pinned_state, status> state_store::pin(raft::group_id group) const {
  return impl_->pin(group);
}

void state_store::reclaim(bool is_needed) {
  impl_->reclaim(is_needed);
}

status state_store::scrub(const std::function<bool()>& wait) {
  return impl_->scrub(wait);
}

void state_store::distrust(raft::group_id group) {
  impl_->distrust(group);
}

status state_store::erase_all(std::span<const raft::group_id> groups) {
  return impl_->erase(groups);
}

status state_store::install_snapshot(raft::group_id group, const std::string& directory,
                                     table_origin origin) {
  return impl_->install_snapshot(group, directory, origin);
}

raft::expected<content, status> state_store::content_of(raft::group_id group) const {
  return impl_->content_of(group);
}

}  // namespace troupe::persistence
