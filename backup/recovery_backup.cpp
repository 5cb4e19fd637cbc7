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
#include "backup/rules/backup_contents.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "codec/group_name.hpp"
#include "codec/release.hpp"
#include "node/node_internals.hpp"
#include "persistence/durable_file.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {
namespace {

error file_error(const persistence::status& why) {
  return why.ok() ? error{} : error{error_code::storage_failed, why.message(), {}};
}

/// Without the versions of apps with several shards, which their views have.
backup_survey survey_for_backup(node& on, const placement::directory& state) {
  backup_survey survey{.apps = durable::apps_to_save(state),
                       .level = static_cast<std::uint32_t>(agreed_level(on))};
  const auto is_on_some_node = [&state](const auto& has) {
    return std::ranges::any_of(state.nodes, [&](const auto& node) { return has(node.second); });
  };
  for (const auto& [name, app] : state.apps) {
    const auto runs = [&record = app](const auto& node) { return node.has_app(record); };
    if (!is_on_some_node(runs)) survey.unregistered.insert(name);
  }
  for (const auto& [id, group] : state.groups) {
    if (id != placement::directory_group) survey.groups.insert(group.name);
    const auto runs = [&name = group.name](const auto& node) {
      return node.description.supported.contains(name);
    };
    if (!group.is_placed() && !is_on_some_node(runs)) survey.unregistered.insert(group.name);
  }
  const auto& parts = on.inside();
  for (const auto& group : parts.stored->unregistered()) {
    const auto& name = group.stored.name;
    if (group.stored.app.empty() && survey.groups.insert(name).second) {
      survey.unregistered.insert(name);
    }
  }
  for (const auto& entry : parts.groups->all()) {
    if (entry->is_shard() || entry->is_stand_in()) continue;
    if (entry->id() == placement::directory_group) continue;
    // One that is still being introduced has no data.
    if (parts.facts->nodes->founding_of(entry->id()).is_founded) {
      survey.groups.insert(entry->name());
    }
    survey.unregistered.erase(entry->name());
  }
  return survey;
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
    for (const auto& [app, view] : of_apps_) {
      for (std::uint32_t i = 0; why.code == error_code::ok && i < view.holders.size(); ++i) {
        const auto& shard = head_.groups[saved_++];
        const auto holder = view.holders[i];
        why = holder.is_none() ? save_empty(shard)
                               : save_parts(shard, view.name, i, {.holder = holder});
        report_.add(shard, holder.is_none() ? job_outcome::failed : job_outcome::done,
                    holder.is_none() ? std::string(no_replica_warning) : std::string());
      }
    }
    while (why.code == error_code::ok && saved_ < head_.groups.size()) why = save_batch();
    for (const auto& [app, view] : of_apps_) views_.drop(view.name);
    if (why.code == error_code::ok) why = write(writer_.end());
    if (why.code != error_code::ok) return why;
    const auto missing = doubts();
    if (missing.empty()) return keep_as(path);
    const auto other_path = path + std::string(incomplete_ending);
    if (why = keep_as(other_path); why.code != error_code::ok) return why;
    return {
        error_code::refused,
        other_path + " was saved, but may be missing writes: " + report_.summary("saved") + missing,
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

  /// Without a majority of the directory, this node's view of it is all that there is.
  error plan() {
    std::shared_ptr<const placement::directory> state;
    auto why = obtain<decltype(state)>(state, [this] {
      is_directory_current_ = reaches_directory(node_);
      return is_directory_current_ ? current_directory(node_) : node_.inside().cluster->snapshot();
    });
    if (why.code != error_code::ok) return why;
    auto survey = survey_for_backup(node_, *state);
    for (auto& app : survey.apps) {
      if (app.shard_count > 1) why = pin(app);
      if (why.code != error_code::ok) return why;
    }
    std::erase_if(survey.apps, [&](const auto& app) {
      if (app.is_kind() || has_data(app, *state)) return false;
      survey.groups.erase(app.name);
      of_apps_.erase(app.name);
      app_warnings_[app.name] = "is left out: " + std::string(no_replica_warning);
      return true;
    });
    head_ = *backup_contents(survey, {});
    head_.made_ms = system_now_ms();
    head_.cluster = node_.inside().facts->cluster;
    head_.program = codec::release_version();
    return {};
  }

  error pin(codec::backup_app& app) {
    durable::app_view view;
    auto why = obtain<durable::app_view>(view, [&] { return views_.pin(app.name); });
    if (may_pass(why)) {
      why = obtain<durable::app_view>(view, [&] { return views_.pin_best_replicas(app.name); });
    }
    if (why.code != error_code::ok) return why;
    of_apps_[app.name] = view;
    if (!view.warning.empty()) app_warnings_[app.name] = view.warning;
    app.version = view.version;
    if (view.holders.size() == app.shard_count) return {};
    return {error_code::no_leader, "app " + app.name + " was just resharded; try again", {}};
  }

  [[nodiscard]] bool has_data(const codec::backup_app& app,
                              const placement::directory& state) const {
    if (const auto* view = placement::lookup(of_apps_, app.name)) {
      return !std::ranges::all_of(view->holders, &raft::node_id::is_none);
    }
    const auto* const id = placement::lookup(state.group_ids, app.name);
    return id == nullptr || views_.has_replica(*id);
  }

  /// May end early, at a group whose node fails while it is read.
  error save_batch() {
    const auto first = head_.groups.begin() + static_cast<std::ptrdiff_t>(saved_);
    const std::vector names(
        first, first + std::min<std::ptrdiff_t>(groups_per_batch, head_.groups.end() - first));
    durable::group_exports batch;
    auto why = obtain<decltype(batch)>(batch, [&] {
      keep_views();
      return views_.export_groups(names, patience_for_batch(timeout_, report_));
    });
    if (why.code != error_code::ok) return why;
    is_directory_current_ = is_directory_current_ && batch.is_directory_current;
    const auto before = saved_;
    for (std::uint32_t i = 0; why.code == error_code::ok && i < names.size(); ++i) {
      why = save_exported(names[i], batch.view, i, std::move(batch.groups[i]));
      if (saved_ != before + i + 1) break;
    }
    if (!batch.view.empty()) views_.drop(batch.view);
    return why;
  }

  /// Counts the group as saved, unless it is to be read again from another replica.
  error save_exported(const std::string& group, const std::string& view, std::uint32_t shard,
                      durable::group_export exported) {
    if (!exported.holder.is_none()) {
      const auto writer = writer_;
      const auto bytes = ::lseek(file_.number(), 0, SEEK_CUR);
      auto why = save_parts(group, view, shard, exported);
      if (why.code != error_code::ok) {
        if (!can_write_ || ::ftruncate(file_.number(), bytes) != 0) return why;
        ::lseek(file_.number(), bytes, SEEK_SET);
        writer_ = writer;
        if (++failed_reads_ < group_reads_max) return {};
        exported = {job_outcome::failed, why.message};
      }
    }
    failed_reads_ = 0;
    ++saved_;
    report_.add(group, exported.outcome, exported.message);
    if (!exported.holder.is_none()) return {};
    if (!codec::is_of_kind(head_.apps, group)) {  // the file can leave out only a kind's group
      return {
          error_code::no_leader, "group " + group + " cannot be saved: " + exported.message, {}};
    }
    return save_empty(group);
  }

  error save_empty(const std::string& group) {
    const auto frames = writer_.begin_group({group, {}, {}});
    return write(frames + writer_.end_group(0, 0));
  }

  error save_parts(const std::string& group, const std::string& view, std::uint32_t shard,
                   const durable::group_export& exported) {
    codec::backup_part part;
    part.group.id = exported.id;
    for (std::uint64_t number = 0; !part.is_last; ++number) {
      keep_views();
      std::string bytes = number < exported.parts.size() ? exported.parts[number] : std::string();
      const auto fetch = [&] { return views_.part(view, exported.holder, shard, number); };
      auto why = bytes.empty() ? obtain<std::string>(bytes, fetch) : error{};
      if (why.code != error_code::ok) return {why.code, group + ": " + why.message, {}};
      const auto frame = writer_.part(group, bytes, part);
      if (!frame) return {error_code::refused, group + ": unexpected response format", {}};
      if (why = write(*frame); why.code != error_code::ok) return why;
    }
    return {};
  }

  /// Empty if the backup is complete.
  [[nodiscard]] std::string doubts() const {
    std::string all;
    for (const auto outcome : {job_outcome::failed, job_outcome::warned}) {
      for (const auto& line : report_.lines(outcome)) all.append("; ").append(line);
    }
    for (const auto& [app, why] : app_warnings_) {
      all.append("; app ").append(app).append(": ").append(why);
    }
    if (!is_directory_current_) all.append("; ").append(stale_directory_warning);
    return all;
  }

  void keep_views() {
    const auto now = std::chrono::steady_clock::now();
    if (now < kept_at_ + (durable::pinned_views::idle_timeout / 4)) return;
    kept_at_ = now;
    for (const auto& [app, view] : of_apps_) views_.keep(view.name);
  }

  error write(std::string_view bytes) {
    const auto written = file_.write(bytes, unfinished_);
    can_write_ = written.ok();
    return file_error(written);
  }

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
  std::size_t saved_ = 0;                             ///< of the head's groups
  int failed_reads_ = 0;                              ///< of the next one
  job_report report_;
  std::map<std::string, std::string> app_warnings_;
  bool is_directory_current_ = true;
  bool can_write_ = true;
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
    auto why = groups::repeat_for(timeout, [&] { return check_recovery_nodes(services); });
    if (why.code != error_code::ok) return why;
    return groups::backup_saver(on, *services.views, timeout).save(file);
  });
}

}  // namespace troupe
