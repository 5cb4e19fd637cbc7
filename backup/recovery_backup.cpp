// troupe::back_up(): writes a backup file from views of the groups.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>

#include "actors/system_clock.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/directory_calls.hpp"
#include "backup/recovery_call.hpp"
#include "codec/group_name.hpp"
#include "codec/release.hpp"
#include "codec/short_listing.hpp"
#include "node/node_internals.hpp"
#include "persistence/durable_file.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {
namespace {

error file_error(const persistence::status& why) {
  return why.ok() ? error{} : error{error_code::storage_failed, why.message(), {}};
}

/// The groups that are saved one by one, and whether some node has their processor.
std::map<std::string, bool> single_groups(node& on, const placement::directory& state) {
  std::map<std::string, bool> all;
  for (const auto& [id, group] : state.groups) {
    const auto* const app = placement::lookup(state.apps, group.app);
    if (id == placement::directory_group || (app != nullptr && app->shard_count > 1)) continue;
    all[group.name] = std::ranges::any_of(state.nodes, [&, &name = group.name](const auto& node) {
      return app ? node.second.has_app(*app) : node.second.description.supported.contains(name);
    });
  }
  for (const auto& entry : on.inside().groups->all()) {
    if (entry->is_shard() || entry->is_stand_in()) continue;
    if (entry->id() != placement::directory_group) all[entry->name()] = true;
  }
  for (const auto& group : on.inside().stored->unregistered()) {
    if (group.stored.app.empty()) all.try_emplace(group.stored.name, false);
  }
  return all;
}

/// Another backup may have renamed the file between its opening and its locking.
bool is_still_at(int file, const std::string& path) {
  struct stat opened {};
  struct stat named {};
  return ::fstat(file, &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         opened.st_ino == named.st_ino;
}

class backup_saver {
 public:
  backup_saver(node& on, durable::app_views& views, std::chrono::milliseconds timeout)
      : node_(on), views_(views), timeout_(timeout) {}
  ~backup_saver() {
    if (!unfinished_.empty()) ::unlink(unfinished_.c_str());
  }
  backup_saver(const backup_saver&) = delete;
  backup_saver& operator=(const backup_saver&) = delete;

  error save(const std::string& path) {
    auto why = open(path + ".unfinished");
    if (why.code == error_code::ok) why = plan();
    if (why.code == error_code::ok) why = write(writer_.begin(head_));
    auto next = head_.groups.begin();
    for (const auto& [app, view] : of_apps_) {
      for (std::uint32_t i = 0; why.code == error_code::ok && i < view.holders.size(); ++i) {
        why = save_shard(*next++, view, i);
      }
    }
    while (why.code == error_code::ok && next != head_.groups.end()) why = save_alone(*next++);
    for (const auto& [app, view] : of_apps_) views_.drop(view.name);
    if (why.code == error_code::ok) why = write(writer_.end());
    if (why.code == error_code::ok) why = keep_as(path);
    if (why.code != error_code::ok || incomplete_.empty()) return why;
    return {error_code::refused,
            path + " was saved, but may be missing writes to groups that cannot run: " +
                codec::list_of_groups(incomplete_) + ". Start all nodes with their processors once",
            {}};
  }

 private:
  error open(const std::string& path) {
    // A backup may contain secrets.
    file_ = persistence::open_file(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file_.valid()) return file_error(persistence::system_failure("create", path));
    const bool is_busy = ::flock(file_.number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (is_busy || !is_still_at(file_.number(), path)) {
      return {error_code::refused, "another backup is writing to " + path, {}};
    }
    unfinished_ = path;
    if (::ftruncate(file_.number(), 0) == 0) return {};
    return file_error(persistence::system_failure("truncate", path));
  }

  template <class T>
  error obtain(T& value, const std::function<raft::expected<T, error>()>& attempt) const {
    return repeat_for(timeout_, [&] {
      auto got = attempt();
      if (!got) return got.error();
      value = *std::move(got);
      return error{};
    });
  }

  error plan() {
    std::shared_ptr<const placement::directory> state;
    auto why = obtain<decltype(state)>(state, [this] { return current_directory(node_); });
    if (why.code != error_code::ok) return why;
    head_ = {system_now_ms(), node_.inside().facts->cluster, codec::release_version(), {}};
    head_.level = static_cast<std::uint32_t>(agreed_level(node_));
    for (const auto& [name, app] : state->apps) {
      const auto version = app.is_kind() ? app.active_version : 0;
      codec::backup_app saved{name, app.shard_count, version, app.has_workers()};
      if (app.shard_count > 1) why = pin(saved);
      if (why.code != error_code::ok) return why;
      if (app.shard_count != 1 || app.has_workers()) head_.apps.push_back(std::move(saved));
    }
    for (const auto& [name, is_registered] : single_groups(node_, *state)) add(name, is_registered);
    note_doubts(*state);
    return {};
  }

  /// A group that does not run cannot confirm that a replica has all acknowledged writes.
  void note_doubts(const placement::directory& state) {
    unapplied_ = views_.unapplied_commands();
    const auto reached = reached_nodes(node_);
    const auto is_reached = [&](raft::node_id id) { return placement::has(reached, id); };
    for (const auto& group : head_.unregistered) {
      const auto* const id = placement::lookup(state.group_ids, group);
      if (id == nullptr) continue;
      const auto& voters = state.groups.at(*id).possible_voters;
      if (2 * std::ranges::count_if(voters, is_reached) > std::ssize(voters)) continue;
      unapplied_[group] = raft::log_index{UINT64_MAX};
    }
  }

  error pin(codec::backup_app& app) {
    durable::app_view view;
    auto why = obtain<durable::app_view>(view, [&] { return views_.pin(app.name); });
    if (why.code != error_code::ok) return why;
    of_apps_[app.name] = view;
    if (view.holders.size() != app.shard_count) {
      return {error_code::no_leader, "app " + app.name + " was just resharded; try again", {}};
    }
    app.version = view.version;
    for (std::uint32_t i = 0; i < app.shard_count; ++i) {
      add(codec::shard_group_name(app.name, i, app.shard_count), view.is_registered);
    }
    return {};
  }

  void add(const std::string& group, bool is_registered) {
    head_.groups.push_back(group);
    if (!is_registered) head_.unregistered.push_back(group);
  }

  error save_alone(const std::string& group) {
    durable::app_view view;
    auto why = obtain<durable::app_view>(view, [&] { return views_.pin_group(group); });
    if (why.code == error_code::unknown_group && codec::is_of_kind(head_.apps, group)) {
      why = write(writer_.begin_group({group, {}, {}}));
      return why.code == error_code::ok ? write(writer_.end_group(0, 0)) : why;
    }
    if (why.code != error_code::ok) return why;
    why = save_shard(group, view, 0);
    views_.drop(view.name);
    return why;
  }

  error save_shard(const std::string& group, const durable::app_view& view, std::uint32_t shard) {
    codec::backup_part part;
    for (std::uint64_t number = 0; !part.is_last; ++number) {
      keep_views();
      std::string bytes;
      auto why = obtain<std::string>(
          bytes, [&] { return views_.part(view.name, view.holders[shard], shard, number); });
      if (why.code != error_code::ok) return {why.code, group + ": " + why.message, {}};
      const auto frame = writer_.part(group, bytes, part);
      if (!frame) return {error_code::refused, group + ": unexpected response format", {}};
      if (why = write(*frame); why.code != error_code::ok) return why;
    }
    if (!view.is_registered && unapplied_[group] > part.group.index) incomplete_.push_back(group);
    return {};
  }

  void keep_views() {
    const auto now = std::chrono::steady_clock::now();
    if (now < kept_at_ + (durable::pinned_views::idle_timeout / 4)) return;
    kept_at_ = now;
    for (const auto& [app, view] : of_apps_) views_.keep(view.name);
  }

  error write(std::string_view bytes) { return file_error(file_.write(bytes, unfinished_)); }

  error keep_as(const std::string& path) {
    if (::fsync(file_.number()) != 0) return file_error(persistence::system_failure("sync", path));
    if (auto why = read_back(); !why.empty()) {
      return {error_code::storage_failed, path + " failed verification: " + why, {}};
    }
    if (std::rename(unfinished_.c_str(), path.c_str()) != 0) {
      return file_error(persistence::system_failure("rename to", path));
    }
    unfinished_.clear();
    return file_error(persistence::sync_directory(persistence::parent_of(path)));
  }

  [[nodiscard]] std::string read_back() const {
    auto reader = read_backup_file(unfinished_);
    if (const auto head = reader.begin(); !head) return head.error();
    for (;;) {
      const auto group = reader.next_group();
      if (!group || !*group) return group ? std::string() : group.error();
    }
  }

  node& node_;
  durable::app_views& views_;
  const std::chrono::milliseconds timeout_;
  codec::backup_head head_;
  std::map<std::string, durable::app_view> of_apps_;  ///< their shards come first in the head
  std::map<std::string, raft::log_index> unapplied_;
  std::vector<std::string> incomplete_;
  std::chrono::steady_clock::time_point kept_at_ = std::chrono::steady_clock::now();
  codec::backup_writer writer_;
  persistence::open_file file_;
  std::string unfinished_;
};

}  // namespace
}  // namespace troupe::groups

namespace troupe {

error back_up(node& on, const std::string& file, std::chrono::milliseconds timeout) {
  return groups::with_services(on, [&](const groups::backup_services& services) {
    auto why = groups::repeat_for(timeout, [&] { return check_recovery_nodes(on, services); });
    if (why.code != error_code::ok) return why;
    return groups::backup_saver(on, *services.views, timeout).save(file);
  });
}

}  // namespace troupe
