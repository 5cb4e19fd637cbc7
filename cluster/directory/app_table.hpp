// app_table: the apps and kinds that this program has added or workers have registered, and how to
// make a replica of one of their groups. The directory decides which groups this node holds.
// Independent of what an app is. Thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/placement/directory/records.hpp"
#include "groups/messages.hpp"
#include "troupe/kinds.hpp"

namespace troupe::groups {

struct app_spec {
  std::string name;
  std::uint32_t shard_count = 1;  ///< 0 for a kind
  placement::version_range versions;
  /// Called off the I/O threads each time this node starts to hold the shard. The gate of the
  /// result gets stop() when the replica is deleted or the node stops.
  std::function<group_spec(std::uint32_t shard, raft::group_id id)> make_replica;
  /// Whatever the layer above keeps per app, whether or not this node holds a shard.
  std::shared_ptr<void> host;
  /// Like those of a request_gate, for `host`.
  std::function<void()> drain = [] {};
  std::function<void()> stop = [] {};
  /// Whether a shard's gate may hold this query for a long time.
  std::function<bool(std::string_view query)> may_wait = [](std::string_view) { return false; };
  std::uint64_t registration = 0;  ///< see placement::app_record
  /// A program's app may also run with any other count up to this one.
  std::uint32_t shard_count_max = 0;
  /// Returns the app that replaces this one, which must then be stopped.
  std::function<app_spec(std::uint32_t shard_count)> with_shard_count{};
  /// When it replaced an app with another count, unless the node was starting.
  std::optional<clock::time_point> resharded_at{};
  /// A kind has this in place of `make_replica`. It may throw.
  std::function<group_spec(const group_identity& group)> make_group{};
  /// Of a kind; may be empty. See kind_definition::erased.
  std::function<void(const group_identity& group)> erased{};
  /// Of a kind: the groups that the node had stored when the kind was added. Readiness ignores the
  /// others, or every creation would make the node unready for a moment.
  std::set<raft::group_id> stored_at_start{};
  /// Of a kind that is an app with a group for each tenant: what a client gets in place of the
  /// shard count. Otherwise empty.
  std::string tenant_layout{};
  /// Of a kind; may be empty. A creation repeats this until it succeeds, instead of waiting for a
  /// leader. It fails with `refused` and the reason while the group has one, but takes no commands.
  std::function<void(const std::string& group, std::chrono::milliseconds timeout, completion)>
      check_start{};

  [[nodiscard]] bool has_tenants() const { return !tenant_layout.empty(); }
  [[nodiscard]] bool is_kind() const { return shard_count == 0; }
  [[nodiscard]] bool allows(std::uint32_t count) const {
    if (is_kind() || count == 0) return count == shard_count;
    return registration != 0 || count == shard_count || count <= shard_count_max;
  }
};

using app_spec_ptr = std::shared_ptr<const app_spec>;

class app_table {
 public:
  /// False if the name is taken.
  bool add(app_spec app) {
    const std::lock_guard lock(writing_);
    auto changed = std::make_shared<by_name>(*apps_.load());
    auto name = app.name;
    const bool is_new =
        changed->try_emplace(std::move(name), std::make_shared<app_spec>(std::move(app))).second;
    apps_.store(std::move(changed));
    ++revision_;
    return is_new;
  }
  /// Replaces the app of that name in one step, or with null removes it.
  void replace(const std::string& name, app_spec_ptr app) {
    const std::lock_guard lock(writing_);
    auto changed = std::make_shared<by_name>(*apps_.load());
    changed->erase(name);
    if (app) changed->emplace(name, std::move(app));
    apps_.store(std::move(changed));
    ++revision_;
  }
  [[nodiscard]] app_spec_ptr find(std::string_view name) const {
    const auto apps = apps_.load();
    const auto found = apps->find(name);
    return found == apps->end() ? nullptr : found->second;
  }
  /// Sorted by name.
  [[nodiscard]] std::vector<app_spec_ptr> all() const {
    const auto apps = apps_.load();
    std::vector<app_spec_ptr> listed;
    listed.reserve(apps->size());
    for (const auto& [name, app] : *apps) listed.push_back(app);
    return listed;
  }

  using worker_app_maker = std::function<app_spec(const placement::app_record&)>;
  void set_worker_app_maker(worker_app_maker make) {
    make_worker_app_.store(std::make_shared<const worker_app_maker>(std::move(make)));
    ++revision_;
  }
  /// Null unless the program runs worker apps.
  [[nodiscard]] std::shared_ptr<const worker_app_maker> maker_of_worker_apps() const {
    return make_worker_app_.load();
  }

  /// Rises with each change of the apps or of that function.
  [[nodiscard]] std::size_t revision() const { return revision_; }

  /// Whether the program may still add groups and apps; see node::finish_adding().
  [[nodiscard]] bool is_adding() const { return is_adding_; }
  void finish_adding() { is_adding_ = false; }

 private:
  using by_name = std::map<std::string, app_spec_ptr, std::less<>>;

  std::atomic<std::shared_ptr<const worker_app_maker>> make_worker_app_;
  std::mutex writing_;
  /// Replaced as a whole, because every request to an actor reads it.
  std::atomic<std::shared_ptr<const by_name>> apps_{std::make_shared<const by_name>()};
  std::atomic<std::size_t> revision_{0};
  std::atomic<bool> is_adding_{true};
};

}  // namespace troupe::groups
