// write_back: see the header.
#include "persistence/database/write_back.hpp"

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <new>
#include <string>
#include <utility>

#include "persistence/database/deleted_data.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/database/table_write.hpp"
#include "persistence/rocks_status.hpp"
#include "persistence/shortage.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::persistence {
namespace {

using clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds pause_min{5};
constexpr int pause_per_round = 50;
/// Before what failed for want of memory, descriptors or room is tried again.
constexpr std::chrono::seconds lack_pause{1};
/// Groups are added to a part until it has so many bytes of keys and values.
constexpr std::uint64_t part_bytes = 32U << 20U;
/// What a batch keeps beside a key and a value.
constexpr std::size_t record_bytes_max = 16;

/// The thread that is woken may take the caller's core, and every commit needs the mutex.
void notify_unlocked(std::condition_variable& waiters, std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  waiters.notify_all();
  lock.lock();
}

std::uint64_t bytes_of(const std::vector<change>& changes) {
  std::uint64_t bytes = 0;
  for (const auto& c : changes) bytes += c.key_bytes + c.value_bytes;
  return bytes;
}

/// Call it before the changes are written.
std::optional<key_span> erased_by(rocksdb::DB& db, const std::vector<change>& sorted) {
  std::vector<std::string_view> keys;
  for (const auto& c : sorted) {
    if (c.is_erased) keys.push_back(c.key());
  }
  if (keys.empty()) return std::nullopt;
  return key_span{std::string(keys.front()), std::string(keys.back()),
                  estimate_stored_bytes(db, keys)};
}

}  // namespace

write_back::write_back(std::shared_ptr<rocksdb::DB> db, const write_back_options& options)
    : db_(std::move(db)), options_(options), thread_([this] { run(); }) {}

write_back::~write_back() {
  {
    const std::lock_guard guard(mutex_);
    is_ending_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

status write_back::admits(const held_writes& group) {
  {
    const std::lock_guard guard(mutex_);
    if (!failed_.ok()) return failed_;
  }
  if (held_bytes_ < options_.held_bytes_max) return {};
  // The groups that have caused the stall must not block those that hold little. Such groups may
  // be many, so they have a limit too, unless one of them may have to record a removal.
  constexpr std::uint64_t little_bytes = 64U << 10U;
  const bool has_room = is_out_of_space_ || held_bytes_ < 2 * options_.held_bytes_max;
  if (has_room && group.bytes() < little_bytes) return {};
  return {status_code::stalled, "writes to the state store are stalled"};
}

void write_back::add(const std::shared_ptr<held_writes>& group, change_log& committed) {
  held_bytes_ -= group->drop_overwritten();
  held_bytes_ += group->add(committed);
  note(group, held_bytes_ > options_.held_bytes_max / 2);
}

/// The changes are taken over: whoever heard of a failure now would commit them twice. So without
/// memory even for this the process ends, and begins again from what is on disk.
void write_back::note(const std::shared_ptr<held_writes>& group, bool is_pressing) noexcept {
  const bool is_new = !group->is_waiting.exchange(true);
  if (!is_new && !is_pressing) return;
  {
    const std::lock_guard guard(mutex_);
    if (is_new) waiting_.push_back(group);
    // Further groups join the round that the first one has woken the thread for.
    const bool is_first = is_new && waiting_.size() == 1;
    const bool ends_pause = is_pressing && !std::exchange(is_pressed_, true);
    if (!is_first && !ends_pause) return;
  }
  wake_.notify_one();
}

void write_back::drop(held_writes& group) {
  held_bytes_ -= group.clear();
}

status write_back::write_all() {
  std::unique_lock lock(mutex_);
  const auto mine = ++rounds_asked_;
  notify_unlocked(wake_, lock);
  round_over_.wait(lock, [&] { return rounds_answered_ >= mine; });
  return failed_.ok() ? lacking_ : failed_;
}

std::optional<key_span> write_back::take_erased() {
  const std::lock_guard guard(mutex_);
  return std::exchange(erased_, std::nullopt);
}

std::optional<key_span> write_back::erased() {
  const std::lock_guard guard(mutex_);
  return erased_;
}

void write_back::note_erased(key_span span) {
  const std::lock_guard guard(mutex_);
  if (erased_) {
    span = {std::min(span.first, erased_->first), std::max(span.last, erased_->last),
            span.erased_bytes + erased_->erased_bytes};
  }
  erased_ = std::move(span);
}

void write_back::run() {
  name_this_thread("write_back");
  std::unique_lock lock(mutex_);
  for (;;) {
    wait_for_work(lock);
    const auto answered = rounds_asked_;
    const auto held = std::exchange(waiting_, {});
    is_pressed_ = false;
    if (held.empty() && is_ending_) return;
    const bool is_tried = failed_.ok();
    const auto began = clock::now();
    if (is_tried) {
      lock.unlock();
      if (options_.writing) options_.writing(true);
      auto outcome = write_round(held);
      if (options_.writing) options_.writing(false);
      lock.lock();
      round_ended(std::move(outcome), held);
    }
    const auto took = clock::now() - began;
    rounds_answered_ = answered;
    notify_unlocked(round_over_, lock);
    if (!lacking_.ok()) {
      if (is_ending_) return;  // the log has it all
      wake_.wait_for(lock, lack_pause, [this] { return is_ending_; });
    } else if (is_tried) {
      pause(lock, took);
    }
  }
}

void write_back::wait_for_work(std::unique_lock<std::mutex>& lock) {
  const auto has_work = [this] {
    return is_ending_ || !waiting_.empty() || rounds_asked_ > rounds_answered_;
  };
  if (!written_.empty()) {
    wake_.wait_for(lock, written_logs::kept_for, has_work);
    lock.unlock();
    written_.trim(clock::now());
    lock.lock();
  }
  wake_.wait(lock, has_work);
}

void write_back::round_ended(status outcome, const groups& held) {
  const bool is_repeated = is_shortage(outcome.code());
  is_out_of_space_ = outcome.code() == status_code::no_space;
  lacking_ = is_repeated ? outcome : status();
  failed_ = is_repeated ? status() : std::move(outcome);
  if (!is_repeated) return;
  for (const auto& group : held) {
    if (!group->is_waiting.exchange(true)) waiting_.push_back(group);
  }
}

void write_back::pause(std::unique_lock<std::mutex>& lock, clock::duration took) {
  const auto length = std::clamp<clock::duration>(took * pause_per_round, pause_min,
                                                  std::max(pause_min, options_.pause_max));
  wake_.wait_for(lock, length,
                 [this] { return is_ending_ || is_pressed_ || rounds_asked_ > rounds_answered_; });
}

status write_back::write_round(const groups& held) {
  for (const auto& group : held) group->is_waiting = false;
  try {
    // What the last round could not write goes by itself, before what has come since.
    auto outcome = lacking_.ok() ? status() : write(held);
    return outcome.ok() ? write(held) : outcome;
  } catch (const std::bad_alloc& e) {
    return {status_code::lacking,
            std::string("write state in ") + db_->GetName() + ": " + e.what()};
  }
}

status write_back::write(const groups& held) {
  groups staged;
  std::vector<std::shared_ptr<const change_log>> logs;
  std::vector<std::vector<change>> of_groups;
  std::vector<std::string> discarded;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < held.size(); ++i) {
    if (held[i]->is_abandoned) {
      held_bytes_ -= held[i]->clear();
      if (held[i]->begin_writing()) held_bytes_ -= held[i]->end_writing();
    } else if (const auto log = held[i]->begin_writing()) {
      of_groups.push_back(log->newest());
      bytes += bytes_of(of_groups.back());
      for (auto& prefix : log->discarded(log->size())) discarded.push_back(std::move(prefix));
      staged.push_back(held[i]);
      logs.push_back(log);
    }
    if ((i + 1 < held.size() && bytes < part_bytes) || staged.empty()) continue;
    // The time limit is for a part, because a round has no limit on its size.
    if (options_.writing) options_.writing(true);
    auto outcome = write_part(std::exchange(of_groups, {}), std::exchange(discarded, {}));
    if (!outcome.ok()) return outcome;
    for (const auto& group : std::exchange(staged, {})) held_bytes_ -= group->end_writing();
    for (auto& log : std::exchange(logs, {})) written_.keep(std::move(log), clock::now());
    bytes = 0;
  }
  return {};
}

/// RocksDB does not come back from a write that a full disk has cut short: it is not to meet one.
status write_back::check_room(std::uint64_t bytes) {
  // Less after a small write, such as a deletion that is to free space.
  const auto left_for_compactions = std::clamp<std::uint64_t>(16 * bytes, 2U << 20U, 16U << 20U);
  std::uint64_t free_bytes = 0;
  const auto known = db_->GetEnv()->GetFreeSpace(db_->GetName(), &free_bytes);
  if (!known.ok() || free_bytes >= bytes + left_for_compactions) return {};
  return {status_code::no_space, "write state in " + db_->GetName() + ": No space left on device"};
}

/// The keys of a group stand together, so the whole is sorted when the groups are.
status write_back::write_part(std::vector<std::vector<change>> of_groups,
                              const std::vector<std::string>& discarded) {
  std::sort(of_groups.begin(), of_groups.end(),
            [](const auto& a, const auto& b) { return a.front().key() < b.front().key(); });
  std::vector<change> sorted;
  for (const auto& group : of_groups) sorted.insert(sorted.end(), group.begin(), group.end());
  const auto bytes = bytes_of(sorted);
  const bool is_table = bytes >= table_bytes_min_for(*db_, options_.table_bytes_min) &&
                        discarded.empty() && !is_crowded(*db_);
  // A batch is stored twice: in the write-ahead log, and then in a table.
  if (auto room = check_room(is_table ? bytes : 2 * bytes); !room.ok()) return room;
  auto span = erased_by(*db_, sorted);
  auto written = is_table ? write_table(*db_, sorted) : write_batch(sorted, discarded);
  if (written.ok() && span) note_erased(*std::move(span));
  if (!written.ok()) static_cast<void>(delete_unfinished_table(*db_));
  return written;
}

/// May wait for RocksDB to flush and compact: that is how writers learn to wait.
status write_back::write_batch(const std::vector<change>& sorted,
                               const std::vector<std::string>& discarded) {
  rocksdb::WriteBatch batch(bytes_of(sorted) + record_bytes_max * sorted.size());
  for (const auto& c : sorted) {
    // A batch that does not protect itself fails only beyond 4 GiB.
    (c.is_erased ? batch.Delete(c.key()) : batch.Put(c.key(), c.value())).PermitUncheckedError();
  }
  // Last, because the part may have puts with these prefixes.
  for (const auto& prefix : discarded) {
    batch.DeleteRange(prefix, end_of_prefix(prefix)).PermitUncheckedError();
  }
  const auto written = db_->Write({}, &batch);
  if (written.ok() && !discarded.empty()) {
    // Only a table can be compacted. If this fails, the next flush frees the space.
    rocksdb::FlushOptions soon;
    soon.wait = false;
    soon.allow_write_stall = true;  // otherwise it waits for compactions
    db_->Flush(soon).PermitUncheckedError();
  }
  return to_status(written, "write state in", db_->GetName());
}

}  // namespace troupe::persistence
