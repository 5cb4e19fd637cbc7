// app_table: the apps that this program has added, and how to make a replica of one of their
// shards. The directory decides which shards this node holds. Independent of what an app is.
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "groups/messages.hpp"
#include "placement/directory/records.hpp"

namespace troupe::groups {

struct app_spec {
  std::string name;
  std::uint32_t shard_count = 1;
  placement::version_range versions;
  /// Called off the I/O threads each time this node starts to hold the shard. The gate of the
  /// result gets stop() when the replica is deleted or the node stops.
  std::function<group_spec(std::uint32_t shard, raft::group_id id)> make_replica;
  /// Whatever the layer above keeps per app, whether or not this node holds a shard.
  std::shared_ptr<void> host;
  /// Like those of a request_gate, for `host`.
  std::function<void()> drain = [] {};
  std::function<void()> stop = [] {};
};

using app_spec_ptr = std::shared_ptr<const app_spec>;

class app_table {
 public:
  /// False if the name is taken.
  bool add(app_spec app) {
    const std::lock_guard lock(guard_);
    auto name = app.name;
    return apps_.try_emplace(std::move(name), std::make_shared<app_spec>(std::move(app))).second;
  }
  [[nodiscard]] app_spec_ptr find(const std::string& name) const {
    const std::lock_guard lock(guard_);
    const auto found = apps_.find(name);
    return found == apps_.end() ? nullptr : found->second;
  }
  /// Sorted by name.
  [[nodiscard]] std::vector<app_spec_ptr> all() const {
    const std::lock_guard lock(guard_);
    std::vector<app_spec_ptr> apps;
    apps.reserve(apps_.size());
    for (const auto& [name, app] : apps_) apps.push_back(app);
    return apps;
  }

 private:
  mutable std::mutex guard_;
  std::map<std::string, app_spec_ptr> apps_;
};

}  // namespace troupe::groups
