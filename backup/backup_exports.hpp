// backup_exports: the states of single groups on this node, pinned for a client that fetches them
// for a backup. Independent of HTTP and of the backup file format.
//
// Thread-safe; all functions may block. Bound: `copies_max` exports, which expire like all views.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "backup/pinned_views.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

class backup_exports {
 public:
  static constexpr std::size_t copies_max = 16;

  explicit backup_exports(std::shared_ptr<node> running);

  /// Returns the export's name. Errors: unknown_group, refused (this node has no data of the group
  /// yet), overloaded, storage_failed.
  raft::expected<std::string, error> offer(const std::string& group);
  /// See pinned_group::part(). An unknown or expired export gives invalid_argument.
  raft::expected<std::string, error> part(const std::string& name, std::uint64_t number);
  void withdraw(const std::string& name) { views_.drop(name); }
  /// Call it before the node stops.
  void stop() { views_.stop(); }

 private:
  std::shared_ptr<node> node_;
  std::atomic<std::uint64_t> last_name_{0};
  durable::pinned_views views_;
};

}  // namespace troupe::groups
