#include "actors/snapshots/snapshotter.hpp"

#include <algorithm>
#include <atomic>
#include <deque>
#include <filesystem>
#include <mutex>

#include "actors/aside.hpp"
#include "actors/contained.hpp"
#include "actors/logging.hpp"
#include "actors/snapshots/snapshot_failures.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {
namespace {

/// Of the process: a snapshotter that takes another's place must not use the names of snapshots
/// that are still being sent.
std::atomic<std::uint64_t> exports{0};

/// Counts the exports that exist, and keeps the jobs that wait for one of them to be deleted.
class export_turns {
 public:
  /// False if the job has to wait. It replaces that of an earlier replica of its group.
  bool take(const export_job& job, std::size_t exports_max) {
    const std::scoped_lock lock(guard_);
    if (taken_ < exports_max) {
      ++taken_;
      return true;
    }
    const auto earlier = std::ranges::find(waiting_, job.group, &export_job::group);
    if (earlier == waiting_.end()) {
      waiting_.push_back(job);
    } else if (job.member.id() >= earlier->member.id()) {  // a job that tries again may be older
      *earlier = job;
    }
    return false;
  }

  /// Returns the job that should try again.
  std::optional<export_job> give_back() {
    const std::scoped_lock lock(guard_);
    --taken_;
    if (waiting_.empty()) return std::nullopt;
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    return next;
  }

 private:
  std::mutex guard_;
  std::size_t taken_ = 0;
  std::deque<export_job> waiting_;
};

struct snapshotter_state {
  static inline const char* name = "snapshotter";
  snapshotter_state() = default;
  snapshotter_options options;
  /// Expires with this actor, and so before the system does.
  std::shared_ptr<caf::actor_system*> system;
  std::shared_ptr<export_turns> turns = std::make_shared<export_turns>();
};

using snapshotter_pointer = snapshotter_actor::stateful_pointer<snapshotter_state>;

/// Null if the job has to wait. The turn ends with the result's last owner, on any thread.
std::shared_ptr<void> take_turn(snapshotter_pointer self, const export_job& job) {
  auto& state = self->state;
  if (!state.turns->take(job, state.options.exports_max)) return nullptr;
  return {state.turns.get(), [weak = std::weak_ptr(state.turns),
                              me = caf::actor_cast<caf::weak_actor_ptr>(self)](void*) {
            const auto turns = weak.lock();
            auto next = turns ? turns->give_back() : std::nullopt;
            if (!next) return;
            if (auto alive = caf::actor_cast<caf::strong_actor_ptr>(me)) {
              contained("resuming an export",
                        [&] { send(caf::actor_cast<snapshotter_actor>(alive), *std::move(next)); });
            }
          }};
}

using snapshot_ptr = std::shared_ptr<const exported_snapshot>;

/// Deleting the files can take a second, and their last owner may be a member or a message to it.
snapshot_ptr deleted_aside(const snapshotter_state& state, snapshot_ptr files,
                           std::shared_ptr<void> turn) {
  const auto* const shown = files.get();
  return {shown, [files = std::move(files), turn = std::move(turn),
                  weak = std::weak_ptr(state.system)](const exported_snapshot*) mutable {
            const auto system = weak.lock();
            if (!system) return;
            contained("deleting a snapshot", [&] {
              do_aside(**system, [held = std::pair(std::move(turn), std::move(files))] {});
            });
          }};
}

exported export_state(snapshotter_state& state, const export_job& job, std::shared_ptr<void> turn) {
  auto directory =
      state.options.directory + "/" + to_string(job.group) + "-" + std::to_string(++exports);
  auto manifest = state.options.states->export_snapshot(job.group, directory);
  if (!manifest) {
    log_snapshot_failure("exporting a snapshot of group " + state.options.name_of(job.group),
                         manifest.error().message());
    return {nullptr};
  }
  log_as(state.options.routine_of(job.group), "group {}: snapshot at index {} exported",
         state.options.name_of(job.group), to_string(manifest->point.index));
  return {deleted_aside(
      state, std::make_shared<const exported_snapshot>(std::move(directory), std::move(*manifest)),
      std::move(turn))};
}

installed install(snapshotter_state& state, const install_job& job) {
  const std::string directory(job.directory.view());
  auto done = state.options.states->install_snapshot(job.group, directory);
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  if (done.ok()) {
    log_as(state.options.routine_of(job.group), "group {}: snapshot at index {} installed",
           state.options.name_of(job.group), to_string(job.point.index));
  } else if (done.code() == persistence::status_code::io_error) {
    state.options.fatal("installing a snapshot failed: " + persistence::with_remedy(done));
  } else {
    log_snapshot_failure("installing a snapshot of group " + state.options.name_of(job.group),
                         done.message());
  }
  return {std::move(done)};
}

/// The log goes only as far as the state is on disk.
log_compacted compact(snapshotter_state& state, const compact_job& job) {
  auto& o = state.options;
  // When many groups compact at once, the first flush covers them all.
  const bool is_durable = o.states->durable_applied(job.group) >= std::max(job.limit, job.flush_to);
  auto done = is_durable ? persistence::status{} : o.states->flush();
  auto index = job.limit;
  if (done.ok()) {
    index = std::min(index, o.states->durable_applied(job.group));
    done = o.log->compact(job.group, index);
  }
  if (persistence::is_shortage(done.code())) {
    log_warning("group {}: log compaction is postponed: {}", state.options.name_of(job.group),
                done.message());
    index = {};
  } else if (!done.ok()) {
    o.fatal("compacting a log failed: " + persistence::with_remedy(done));
  }
  return {index, o.states->estimated_bytes(job.group)};
}

snapshotter_actor::behavior_type make_snapshotter(snapshotter_pointer self,
                                                  snapshotter_options options) {
  persistence::name_this_thread(snapshotter_state::name);
  self->state.options = std::move(options);
  self->state.system = std::make_shared<caf::actor_system*>(&self->system());
  return {
      [=](const export_job& job) {
        if (auto turn = take_turn(self, job))
          send(job.member, export_state(self->state, job, std::move(turn)));
      },
      [=](const install_job& job) { send(job.member, install(self->state, job)); },
      [=](const compact_job& job) { send(job.member, compact(self->state, job)); },
      [=](const content_job& job) { job.done(self->state.options.states->content_of(job.group)); },
  };
}

}  // namespace

exported_snapshot::~exported_snapshot() {
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
}

snapshotter_actor spawn_snapshotter(caf::actor_system& system, snapshotter_options options) {
  return spawn_blocking(system, make_snapshotter, std::move(options));
}

}  // namespace troupe::actors
