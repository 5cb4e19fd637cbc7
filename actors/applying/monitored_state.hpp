// monitored_state: a group's state as its processor receives it. It keeps a running digest of the
// net writes of each command, stores the digest in the same batch, and reports to the replica's
// apply_monitor. Independent of what the keys mean, and of how digests are compared.
//
// The digest covers the last put or erase of each key within a command, in any order. It does not
// depend on how commands are batched, and a difference stays in it until the state is replaced. It
// also covers the messages that a command sends, in their order.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "actors/applying/apply_monitor.hpp"
#include "actors/channels/channel_news.hpp"
#include "persistence/group_state.hpp"
#include "persistence/log_time.hpp"
#include "persistence/prefix_discard.hpp"
#include "troupe/processor.hpp"

namespace troupe::persistence {
class sessions;
}

namespace troupe::actors {

class channel_records;

class monitored_state final : public persistence::group_state,
                              public std::enable_shared_from_this<monitored_state> {
 public:
  /// Starts the replica in `monitor`. `stored` must have been opened just now.
  static std::shared_ptr<monitored_state> open(std::shared_ptr<group_state> stored,
                                               std::shared_ptr<apply_monitor> monitor,
                                               const std::shared_ptr<apply_monitors>& node);
  /// `state` itself if it is monitored; else `state` with a monitor that no node watches.
  static std::shared_ptr<monitored_state> of(const std::shared_ptr<group_state>& state);

  [[nodiscard]] persistence::applied_state point() const override { return stored_->point(); }
  [[nodiscard]] raft::log_index applied() const override { return stored_->applied(); }
  [[nodiscard]] std::unique_ptr<persistence::state_write> begin() override;
  [[nodiscard]] std::unique_ptr<persistence::state_view> view() const override {
    return stored_->view();
  }
  [[nodiscard]] std::unique_ptr<persistence::state_view> own_view() const override {
    return stored_->own_view();
  }

  [[nodiscard]] apply_monitor& monitor() const { return *monitor_; }

  /// Reports it to the monitor, and to the listener, which only a simulation has.
  void note_hook_exception(std::string_view hook, std::string_view what) const;
  /// Call it before the processor gets this state.
  void on_hook_exception(std::function<void(std::string)> listener) {
    on_hook_exception_ = std::move(listener);
  }

  /// Whether the processor is troupe::timed. A processor in an actor is made in that actor's first
  /// turn, and until then it is `unknown`.
  enum class timing : std::uint8_t { none, unknown, timed };
  [[nodiscard]] timing time_use() const { return timing_; }
  void set_time_use(timing use) const { timing_ = use; }
  /// The processor's options of these names; false until its host has declared them.
  [[nodiscard]] bool followers_may_lag() const { return followers_may_lag_; }
  [[nodiscard]] bool followers_may_apply_late() const { return followers_may_apply_late_; }
  void set_follower_options(bool may_lag, bool may_apply_late) {
    followers_may_lag_ = may_lag;
    followers_may_apply_late_ = may_apply_late;
  }

  /// processor::frees_space(); false while none is set, and if it throws. Any thread may call
  /// these, and no call of the former function outlasts set_frees_space().
  [[nodiscard]] bool frees_space(std::string_view command) const;
  void set_frees_space(std::function<bool(std::string_view)> decide) const;
  /// The keys and values that commits have put since the last call.
  [[nodiscard]] std::uint64_t take_put_bytes() const { return put_bytes_.exchange(0); }

  /// As committed. It reads no disk, and any thread may call it.
  [[nodiscard]] codec::channel_summary channel_summary() const;
  /// What commits have changed since the last call; null if nothing. The FSM caller takes it after
  /// each batch, and passes it on in `applied`.
  [[nodiscard]] std::shared_ptr<const channel_news> take_channel_news();

  /// The entry at `index` is for the channels, and has left the processor's data as it was.
  void note_unchanged(raft::log_index index) {
    if (next(unchanged_to_.exchange(index)) != index) unchanged_from_ = index;
  }
  /// The last entry up to `applied` that may have changed the data. Call it between batches.
  [[nodiscard]] raft::log_index last_change(raft::log_index applied) const {
    const auto from = unchanged_from_.load();
    return from.is_none() || unchanged_to_.load() != applied ? applied : previous(from);
  }

  /// Whether this start of the replica has ended, which a processor's actor cannot see in a call.
  [[nodiscard]] bool has_stopped() const { return has_stopped_; }
  void note_stop() { has_stopped_ = true; }

  /// Changes the monitor's facts, unless the replica has started again since.
  template <class Change>
  void update(const Change& change) const {
    monitor_->update([&](replica_facts& f) {
      if (f.start == start_) change(f);
    });
  }
  /// The batch that ends at `index` also records that this entry was skipped. `actors` is as for
  /// persistence::put_skipped().
  void record_skip_with(raft::log_index index, std::string actors = {});
  /// apply_monitor::abandoned_calls() when the replica started.
  [[nodiscard]] std::uint32_t abandoned_at_start() const { return abandoned_at_start_; }
  /// Reads the level, version, digest and channel summary again, after an entry that may change
  /// them.
  void reload();
  /// Not ok if that failed, here or in open(): nothing may be applied then.
  [[nodiscard]] const persistence::status& reload_status() const { return reloaded_; }

 private:
  friend class monitored_write;
  struct digests {
    bool is_enabled = false;  ///< from level 2 on
    persistence::digest_record stored;
    std::uint64_t replies = 0;
    raft::log_index skipping{};
    std::string skipping_actors{};
  };

  monitored_state(std::shared_ptr<group_state> stored, std::shared_ptr<apply_monitor> monitor,
                  std::uint64_t start)
      : stored_(std::move(stored)), monitor_(std::move(monitor)), start_(start) {}

  const std::shared_ptr<group_state> stored_;
  const std::shared_ptr<apply_monitor> monitor_;
  const std::uint64_t start_;
  mutable std::atomic<timing> timing_{timing::none};
  std::atomic<bool> followers_may_lag_{false};
  std::atomic<bool> followers_may_apply_late_{false};
  std::atomic<bool> has_stopped_{false};
  /// The latest run of consecutive entries from note_unchanged().
  std::atomic<raft::log_index> unchanged_from_{};
  std::atomic<raft::log_index> unchanged_to_{};
  const std::uint32_t abandoned_at_start_ = monitor_->abandoned_calls();
  persistence::status reloaded_;
  std::function<void(std::string)> on_hook_exception_;
  mutable std::atomic<std::uint64_t> put_bytes_{0};
  mutable std::mutex frees_space_guard_;
  mutable std::function<bool(std::string_view)> frees_space_;
  mutable std::mutex guard_;  ///< for the rest
  digests digests_;
  std::unique_ptr<codec::channel_summary> summary_;  ///< null in most groups, which have none
  std::shared_ptr<channel_news> news_;
  std::atomic<bool> has_news_{false};
};

/// One batch of a monitored_state. Only the writes of apply_command() count in the digest.
/// A write that takes the batch beyond 25% of the node's memory throws std::bad_alloc.
class monitored_write final : public persistence::state_write,
                              public persistence::discards_prefixes {
 public:
  explicit monitored_write(std::shared_ptr<monitored_state> state);
  ~monitored_write() override;

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return stored_->get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    stored_->scan(prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const persistence::key_visitor& visit) const override {
    stored_->scan_reverse(prefix, before, visit);
  }
  [[nodiscard]] persistence::status read_status() const override { return stored_->read_status(); }
  void put(std::string_view key, std::string_view value) override;
  void erase(std::string_view key) override;
  void discard(std::string_view prefix) override;
  state_batch& own() override { return stored_->own(); }
  void set_savepoint() override;
  void rollback() override;
  void fail(const persistence::status& why) override { stored_->fail(why); }
  persistence::status commit(const persistence::applied_change& at) override;

  [[nodiscard]] apply_monitor& monitor() const { return state_->monitor(); }
  void note_unchanged(raft::log_index index) const { state_->note_unchanged(index); }
  /// Every change to the channels must go through this.
  [[nodiscard]] channel_records& channels();
  /// The same for the sessions; commit() flushes them. A batch has one level, and so one `rule`.
  [[nodiscard]] persistence::sessions& sessions(persistence::time_rule rule);
  /// Adds a message to the digest and to the batch's size. Call it before the message is stored.
  void count_message(std::string_view receiver, std::string_view command);
  /// Adds the writes since the last savepoint, and the reply, to the digests.
  void end_command(raft::log_index index, const reply& r) override;

 private:
  struct hashed_write {
    std::uint64_t key;
    std::size_t position;  ///< within the command
    std::uint64_t value;
    friend auto operator<=>(const hashed_write&, const hashed_write&) = default;
  };

  void count_memory(std::size_t bytes);
  void publish(channel_news news);

  const std::shared_ptr<monitored_state> state_;
  const std::unique_ptr<persistence::state_write> stored_;
  monitored_state::digests digests_;
  std::vector<hashed_write> writes_;  ///< since the last savepoint
  checkpoint_window checkpoints_;
  /// Null until a command needs them.
  std::unique_ptr<persistence::sessions> sessions_;
  std::unique_ptr<channel_records> channels_;  ///< null until a command needs them
  std::uint64_t sends_ = 0;                    ///< since the last savepoint
  std::uint64_t bytes_ = 0;                    ///< that the batch holds in memory
  std::uint64_t put_bytes_ = 0;
  std::uint64_t put_bytes_at_savepoint_ = 0;
  bool has_commands_ = false;
};

/// Does nothing unless `state` is monitored, as that of every replica is.
inline void set_time_use(const persistence::group_state& state, monitored_state::timing use) {
  if (const auto* known = dynamic_cast<const monitored_state*>(&state)) known->set_time_use(use);
}

}  // namespace troupe::actors
