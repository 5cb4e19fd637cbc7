#include "actors/applying/monitored_state.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "actors/channels/channel_records.hpp"
#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/sessions.hpp"

namespace troupe::actors {
namespace {

/// Used instead of a value's hash.
constexpr std::uint64_t erased_value = 0;
constexpr std::uint64_t discarded_value = 1;

/// Stored and compared between nodes: change it only with a new level.
std::uint64_t hash_of_pair(std::uint64_t first, std::uint64_t second) {
  std::array<char, 2 * sizeof(std::uint64_t)> both{};
  codec::store_big_endian(first, both.data());
  codec::store_big_endian(second, both.data() + sizeof(first));
  return codec::checksum64({both.data(), both.size()});
}

}  // namespace

std::shared_ptr<monitored_state> monitored_state::open(
    std::shared_ptr<group_state> stored, std::shared_ptr<apply_monitor> monitor,
    const std::shared_ptr<apply_monitors>& node) {
  const auto start = monitor->begin(node);
  std::shared_ptr<monitored_state> state(
      new monitored_state(std::move(stored), std::move(monitor), start));
  state->reload();
  return state;
}

std::shared_ptr<monitored_state> monitored_state::of(const std::shared_ptr<group_state>& state) {
  if (auto monitored = std::dynamic_pointer_cast<monitored_state>(state)) return monitored;
  return open(state, std::make_shared<apply_monitor>(std::string{}, raft::group_id{}),
              std::make_shared<apply_monitors>());
}

void monitored_state::reload() {
  const auto own = stored_->own_view();
  const auto version = persistence::version_of(*own);
  const auto level = persistence::agreement_of(*own).level;
  const auto at = stored_->point();
  const auto summary = codec::supports(level, codec::feature::channels) ? channel_summary_of(*own)
                                                                        : codec::channel_summary{};
  std::unique_lock lock(guard_);
  if (summary != codec::channel_summary{}) {
    summary_ = std::make_unique<codec::channel_summary>(summary);
  }
  digests_.is_enabled = codec::supports(level, codec::feature::replica_digests);
  digests_.stored = persistence::digest_of(*own);
  const auto now = digests_;
  lock.unlock();
  reloaded_ = own->read_status();
  if (!reloaded_.ok()) return;
  if (now.is_enabled) monitor_->start_deferring();
  update([&](replica_facts& f) {
    f.is_loading = false;
    f.applied = at.index;
    f.members = at.peers;
    f.version = version;
    f.level = level;
    if (std::exchange(f.last_skipped, now.stored.last_skipped) != now.stored.last_skipped) {
      f.checkpoints = {};
    }
    if (!now.is_enabled) return;
    f.checkpoints.add_base({now.stored.index, now.stored.writes, now.replies});
  });
}

void monitored_state::note_hook_exception(std::string_view hook, std::string_view what) const {
  monitor_->note_exception(hook, what);
  if (!on_hook_exception_) return;
  on_hook_exception_(std::string(hook).append("() threw an exception: ").append(what));
}

bool monitored_state::frees_space(std::string_view command) const {
  const std::scoped_lock lock(frees_space_guard_);
  try {
    return frees_space_ && frees_space_(command);
  } catch (const std::exception& e) {
    note_hook_exception("frees_space", e.what());
  } catch (...) {
    note_hook_exception("frees_space", "not a std::exception");
  }
  return false;
}

void monitored_state::set_frees_space(std::function<bool(std::string_view)> decide) const {
  const std::scoped_lock lock(frees_space_guard_);
  frees_space_ = std::move(decide);
}

codec::channel_summary monitored_state::channel_summary() const {
  const std::scoped_lock lock(guard_);
  return summary_ ? *summary_ : codec::channel_summary{};
}

std::shared_ptr<const channel_news> monitored_state::take_channel_news() {
  if (!has_news_) return nullptr;
  const std::scoped_lock lock(guard_);
  has_news_ = false;
  return std::exchange(news_, nullptr);
}

void monitored_state::record_skip_with(raft::log_index index, std::string actors) {
  const std::scoped_lock lock(guard_);
  digests_.skipping = index;
  digests_.skipping_actors = std::move(actors);
}

std::unique_ptr<persistence::state_write> monitored_state::begin() {
  return std::make_unique<monitored_write>(shared_from_this());
}

monitored_write::monitored_write(std::shared_ptr<monitored_state> state)
    : state_(std::move(state)), stored_(state_->stored_->begin()) {
  const std::scoped_lock lock(state_->guard_);
  digests_ = state_->digests_;
}

monitored_write::~monitored_write() = default;

/// Real exhaustion would fail the allocations of all other groups too, or make the kernel kill the
/// process. The limit differs between nodes, so it holds the entry and does not reject it.
/// A node of 0.6.0 has no such limit, and may have acknowledged any entry below feature level 8.
void monitored_write::count_memory(std::size_t bytes) {
  constexpr std::uint64_t bookkeeping_bytes = 64;
  static std::atomic<std::uint64_t> bytes_max{1U << 20U};
  bytes_ += bytes + bookkeeping_bytes;
  if (bytes_ <= bytes_max.load(std::memory_order_relaxed)) return;
  const auto share = persistence::batch_memory_share();  // a container may have grown meanwhile
  bytes_max = share;
  if (bytes_ <= share) return;
  if (!codec::supports(monitor().facts().level, codec::feature::quotas)) {
    bytes_ = 0;
    return;
  }
  // The batch fails even if the processor catches the exception.
  stored_->fail({persistence::status_code::lacking,
                 "its writes need over " + std::to_string(share >> 20U) + " MiB, which is " +
                     std::string(persistence::batch_share_mark)});
  throw std::bad_alloc();
}

void monitored_write::put(std::string_view key, std::string_view value) {
  count_memory(key.size() + value.size());
  // First, because hashing what was just copied waits for that copy to reach the cache.
  const auto key_hash = digests_.is_enabled ? codec::checksum64(key) : 0;
  const auto value_hash = digests_.is_enabled ? codec::checksum64(value) : 0;
  stored_->put(key, value);
  put_bytes_ += key.size() + value.size();
  if (!digests_.is_enabled) return;
  auto& added = writes_.emplace_back();
  added.key = key_hash;
  added.position = writes_.size() - 1;
  added.value = value_hash;
}

void monitored_write::erase(std::string_view key) {
  count_memory(key.size());
  stored_->erase(key);
  if (!digests_.is_enabled) return;
  writes_.push_back({codec::checksum64(key), writes_.size(), erased_value});
}

void monitored_write::discard(std::string_view prefix) {
  persistence::discard_prefix(*stored_, prefix);
  if (!digests_.is_enabled) return;
  writes_.push_back({codec::checksum64(prefix), writes_.size(), discarded_value});
}

channel_records& monitored_write::channels() {
  if (!channels_) channels_ = std::make_unique<channel_records>(stored_->own());
  return *channels_;
}

persistence::sessions& monitored_write::sessions(persistence::time_rule rule) {
  if (!sessions_) {
    sessions_ = std::make_unique<persistence::sessions>(own(), persistence::session_limits{}, rule);
  }
  return *sessions_;
}

void monitored_write::count_message(std::string_view receiver, std::string_view command) {
  count_memory(receiver.size() + command.size());
  put_bytes_ += receiver.size() + command.size();
  if (!digests_.is_enabled) return;
  writes_.push_back({hash_of_pair(codec::checksum64(receiver), sends_++), writes_.size(),
                     codec::checksum64(command)});
}

void monitored_write::publish(channel_news news) {
  const std::scoped_lock lock(state_->guard_);
  state_->summary_ = std::make_unique<codec::channel_summary>(news.summary);
  if (state_->news_) news.receivers.merge(state_->news_->receivers);
  state_->news_ = std::make_shared<channel_news>(std::move(news));
  state_->has_news_ = true;
}

void monitored_write::set_savepoint() {
  stored_->set_savepoint();
  put_bytes_at_savepoint_ = put_bytes_;
  sends_ = 0;
  writes_.clear();
}

void monitored_write::rollback() {
  stored_->rollback();
  if (channels_) channels_->drop_cache();
  put_bytes_ = put_bytes_at_savepoint_;
  writes_.clear();
}

void monitored_write::end_command(raft::log_index index, const reply& r) {
  stored_->end_command(index, r);
  if (!digests_.is_enabled) return;
  if (writes_.size() > 1) std::sort(writes_.begin(), writes_.end());
  std::uint64_t net = index.value();
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    const bool is_overwritten = i + 1 < writes_.size() && writes_[i + 1].key == writes_[i].key;
    if (!is_overwritten) net += hash_of_pair(writes_[i].key, writes_[i].value);
  }
  writes_.clear();
  auto& digest = digests_.stored;
  digest.writes = hash_of_pair(digest.writes, net);
  digests_.replies += r.success ? codec::checksum64(r.data) : ~codec::checksum64(r.error);
  checkpoints_.add(std::exchange(digest.index, index), {index, digest.writes, digests_.replies});
  has_commands_ = true;
}

persistence::status monitored_write::commit(const persistence::applied_change& at) {
  if (!monitor().begin_commit()) {
    return {persistence::status_code::lacking, "an operator has stopped its retries"};
  }
  const bool is_skip = has_commands_ && at.index == digests_.skipping;
  if (is_skip) {
    persistence::put_skipped(stored_->own(), at.index, digests_.skipping_actors);
    digests_.stored.last_skipped = std::max(digests_.stored.last_skipped, at.index);
  }
  if (has_commands_) persistence::put_digest(stored_->own(), digests_.stored);
  if (sessions_) sessions_->flush();
  // Before the commit, which spends the batch.
  auto news = channels_ ? channels_->news_so_far() : std::nullopt;
  auto done = stored_->commit(at);
  if (!done.ok()) return done;
  if (news) publish(*std::move(news));
  state_->put_bytes_ += put_bytes_;
  if (has_commands_) {
    const std::scoped_lock lock(state_->guard_);
    state_->digests_ = digests_;
  }
  if (is_skip) {
    state_->reload();  // digests from before a skip are not comparable
    return done;
  }
  state_->update([&](replica_facts& f) {
    f.applied = at.index;
    f.checkpoints.add(checkpoints_);
  });
  return done;
}

}  // namespace troupe::actors
