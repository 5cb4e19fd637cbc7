#include "backup/node_erasure.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <thread>
#include <vector>

#include "actors/applying/apply_monitor.hpp"
#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "backup/awaited.hpp"
#include "backup/directory_calls.hpp"
#include "backup/resharding/build_record.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/placement/replica_rule.hpp"
#include "codec/backup_format.hpp"
#include "durable/shard/storage/garbage.hpp"
#include "node/node_internals.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/free_space.hpp"
#include "persistence/replica_record.hpp"

namespace troupe::groups {
namespace {

/// Each function that returns a string returns the obstacle, or nothing if there is none.
class erasure_run {
 public:
  erasure_run(node& on, const actors::loop_actor& loop, const erasure_request& wanted)
      : node_(on), parts_(on.inside()), loop_(loop), wanted_(wanted) {}

  std::string carry_out() {
    if (auto obstacle = check_space(); !obstacle.empty()) return obstacle;
    if (const auto damaged = path_of("state.damaged"); std::filesystem::exists(damaged)) {
      return damaged + " is an old copy of the state; delete it";
    }
    for (;;) {
      auto obstacle = find_obsolete_state();
      if (obstacle.empty()) obstacle = compact_logs();
      if (obstacle.empty()) obstacle = find_copy();
      if (obstacle.empty()) break;
      if (!pause()) return obstacle;
    }
    return wanted_.rewrites_files ? rewrite_files().message() : std::string();
  }

 private:
  /// Each is fixed when it is first needed, so that new work cannot delay the erasure.
  struct replica_targets {
    std::optional<std::uint64_t> next_id;  ///< of a shard
    std::optional<raft::log_index> last;   ///< the log must start after it
  };

  [[nodiscard]] std::string path_of(const char* name) const {
    return parts_.options.data_directory + '/' + name;
  }

  /// A compaction frees its input only when it ends. It may take all files of a small state, and
  /// RocksDB's options bound it in a large one.
  [[nodiscard]] std::string check_space() const {
    constexpr std::uint64_t compaction_bytes_max = std::uint64_t{2} << 30U;
    std::uint64_t stored_bytes = 0;
    for (const auto* name : {"log", "state"}) {
      for (const auto& file : std::filesystem::directory_iterator(path_of(name))) {
        std::error_code deleted;
        const auto bytes = file.file_size(deleted);
        if (!deleted) stored_bytes += bytes;
      }
    }
    const auto space = persistence::free_space_at(parts_.options.data_directory);
    const auto needed = actors::disk_room::reserve_of(space) +
                        std::min({stored_bytes, space.all_bytes / 8, compaction_bytes_max});
    if (space.free_bytes >= needed && !parts_.room->is_short()) return {};
    return "the disk is too full to rewrite its files: that needs " +
           std::to_string((needed >> 20U) + 1) + " MiB, and " +
           std::to_string(space.free_bytes >> 20U) + " MiB are free; free some space first";
  }

  bool pause() {
    constexpr std::chrono::milliseconds interval{200};
    if (loop_.is_stopped() || waited_ >= wanted_.wait) return false;
    std::this_thread::sleep_for(interval);
    waited_ += interval;
    return true;
  }

  /// Removing an app, moving a replica and resharding leave states that get no further deletions.
  /// The node deletes them in the background, after the command has returned.
  [[nodiscard]] std::string find_obsolete_state() const {
    const auto replicas = parts_.log->replicas();
    if (replicas.empty()) return {};
    const auto directory = current_directory(node_);
    if (!directory) return "the directory cannot be read: " + directory.error().message;
    const auto self = parts_.facts->self;
    for (const auto& [id, record] : replicas) {
      if (!record->created) continue;
      // The storage ID and the hard state do not decide whether a replica is kept.
      const placement::stored_replica stored{
          record->created, {}, record->tombstone, record->is_of_kind()};
      const auto view = placement::view_of(**directory, id, self, 0, stored);
      if (placement::decide_replica(self, view, stored) != placement::replica_action::keep) {
        return "its obsolete replica of " + record->name() + " is not deleted yet";
      }
    }
    return {};
  }

  bool is_deleting(const group_status& replica, replica_targets& targets) const {
    const auto app =
        parts_.apps->find(replica.is_of_kind ? replica.app : codec::app_of_shard(replica.name));
    if (!app || (replica.is_of_kind && !app->has_tenants())) return false;
    const auto entry = parts_.groups->find(replica.name);
    if (!entry) return true;
    const auto state = parts_.states->pin(entry->id());
    if (!state) return state.error().code() != persistence::status_code::absent;
    const std::string space(1, static_cast<char>(persistence::state_space::data));
    const auto shard = durable::find_row<durable::shard_record>(
        *state->records, space + durable::row_key(durable::row_kind::shard));
    if (!shard) return false;
    if (!targets.next_id) targets.next_id = shard->status.next_id;
    return durable::has_pending_deletions(*state->records, space, *targets.next_id);
  }

  std::string compact_logs() {
    awaited<std::optional<node_status>> asked;
    node_.status(asked.taker());
    const auto now = asked.wait(std::nullopt);
    if (!now) return "its replicas do not respond";
    std::string obstacle;
    std::vector<awaited<error>> compactions;
    for (const auto& replica : now->groups) {
      auto& targets = targets_[replica.name];
      firsts_[replica.id] = replica.core.first;
      if (!replica.available) {
        obstacle = "group " + replica.name + " is not running";
      } else if (!targets.last && is_deleting(replica, targets)) {
        obstacle = "shard " + replica.name + " is still deleting rows; is its app running?";
      } else {
        // A new leader may have shortened the log.
        targets.last = std::min(targets.last.value_or(replica.core.last), replica.core.last);
        if (replica.core.first > *targets.last) continue;
        obstacle = "group " + replica.name + " still needs its log, because a replica is behind";
        node_.snapshot(replica.name, compactions.emplace_back().taker());
      }
    }
    // The next status shows their results.
    for (auto& one : compactions) static_cast<void>(one.wait({}));
    return obstacle;
  }

  /// Transfers, restores and reshardings delete their own files.
  [[nodiscard]] std::string find_copy() const {
    if (const auto built = path_of(build_record_file); std::filesystem::exists(built)) {
      return built + " lists the states of an unfinished resharding";
    }
    for (const auto* name : {"snapshots", "restore/incoming", "restore/accepted",
                             "restore/share/incoming", "restore/share/accepted"}) {
      const auto folder = path_of(name);
      if (!std::filesystem::exists(folder)) continue;
      std::error_code failed;
      std::filesystem::recursive_directory_iterator at(folder, failed);
      for (; !failed && at != std::filesystem::end(at); at.increment(failed)) {
        if (at->is_directory(failed)) continue;
        return at->path().string() + " belongs to an unfinished snapshot transfer or restore";
      }
      if (failed) return folder + ": " + failed.message();
    }
    return {};
  }

  persistence::status rewrite_files() {
    for (const auto last = parts_.log->newest_segment();;) {
      if (loop_.is_stopped()) return {persistence::status_code::fenced, "the node is stopping"};
      const auto has_more = parts_.log->retire(last);
      if (!has_more) return has_more.error();
      if (!*has_more) break;
    }
    auto done = parts_.states->scrub([this] { return pause(); });
    if (done.ok()) done = parts_.monitors->faults().forget_compacted(firsts_);
    // Otherwise a power loss could bring the deleted files back.
    for (const auto* name : {"log", "state", "."}) {
      if (done.ok()) done = persistence::sync_directory(path_of(name));
    }
    if (done.ok()) actors::log_info("deleted data was erased from the data directory");
    return done;
  }

  node& node_;
  node::internals& parts_;
  const actors::loop_actor& loop_;
  erasure_request wanted_;
  std::chrono::milliseconds waited_{};
  std::map<std::string, replica_targets> targets_;
  std::map<raft::group_id, raft::log_index> firsts_;  ///< where each log starts
};

}  // namespace

std::optional<erasure_progress> node_erasure::begin(const erasure_request& wanted) {
  const std::lock_guard lock(guard_);
  if (progress_.is_running) return std::nullopt;
  loop_.start(node_->inside().system(), [this](auto /*now*/) {
    run();
    return actors::loop_actor::idle;
  });
  if (!requests_.post([&wanted](auto& next) { next = wanted; })) return std::nullopt;
  // The time keeps an ID from recurring after a restart.
  progress_ = {.id = std::max<std::uint64_t>(progress_.id + 1, system_now_ms()),
               .is_running = true};
  return progress_;
}

erasure_progress node_erasure::progress() const {
  const std::lock_guard lock(guard_);
  return progress_;
}

void node_erasure::run() {
  const auto wanted = requests_.take();
  if (!wanted) return;
  std::string failure;
  try {
    failure = erasure_run(*node_, loop_, *wanted).carry_out();
  } catch (const std::exception& thrown) {
    failure = thrown.what();
  }
  const std::lock_guard lock(guard_);
  progress_.is_running = false;
  progress_.failure = std::move(failure);
}

}  // namespace troupe::groups
