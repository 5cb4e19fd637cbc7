// cluster_directory: this node's view of the directory group, and the way to change it. Independent
// of who reads it and why. See docs/internals/membership.md#the-directory.
//
// Thread-safe and non-blocking. The view is that of the local replica, so it may be arbitrarily
// old.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/directory/rejection.hpp"
#include "groups/group_placement.hpp"
#include "troupe/group.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

/// What one or more applied entries have changed.
struct directory_change {
  bool is_reloaded = false;        ///< anything may have changed
  bool has_nodes_or_apps = false;  ///< or the placement settings
  std::vector<raft::group_id> groups;
};

struct directory_result {
  error why;  ///< code ok: applied. Otherwise the message is fit for an operator
  std::optional<placement::rejection> rejection;  ///< if the directory's rules rejected it
};

class cluster_directory {
 public:
  cluster_directory() = default;
  cluster_directory(const cluster_directory&) = delete;
  cluster_directory& operator=(const cluster_directory&) = delete;
  virtual ~cluster_directory() = default;

  /// The processor of the directory's group, which keeps this view up to date.
  [[nodiscard]] virtual std::shared_ptr<processor> make_processor() = 0;

  /// Calls `reader` under a shared lock, so it must be short and must not call this object. The
  /// directory has no nodes until the local replica has applied something.
  virtual void read(const std::function<void(const placement::directory&)>& reader) const = 0;
  /// For long work. Copies the directory if it has changed since the last call.
  [[nodiscard]] virtual std::shared_ptr<const placement::directory> snapshot() const = 0;
  [[nodiscard]] virtual std::optional<group_route> route(const std::string& group) const = 0;
  [[nodiscard]] virtual placement::placement_mode mode() const = 0;
  /// See placement::directory::last_removal(). Takes no lock.
  [[nodiscard]] virtual std::uint64_t last_removal() const { return 0; }
  /// The term in which this node leads the directory, if it does.
  [[nodiscard]] virtual std::optional<raft::term> leading_term() const = 0;
  /// The directory's log time, advanced to the present. It counts the time for which the cluster
  /// has run, not the time of day, so only differences have a meaning.
  [[nodiscard]] virtual std::uint64_t now_ms() const = 0;

  /// `listener` is called without the lock after each change, and when leading_term() changes, for
  /// as long as the returned object lives. It must not block, and a call in progress may
  /// outlast that object.
  [[nodiscard]] virtual std::shared_ptr<void> subscribe(
      std::function<void(const directory_change&)> listener) = 0;

  /// One attempt, forwarded to the leader. With `expected_term`, only that term's leader commits
  /// it.
  virtual void propose(const placement::command& command, std::optional<raft::term> expected_term,
                       std::function<void(directory_result)> done) = 0;
  /// After code ok, the view has everything that was committed before this call.
  virtual void catch_up(std::function<void(error)> done,
                        std::chrono::milliseconds timeout = query_options{}.timeout) = 0;
};

/// For a new placed group. A random id is new even to a directory that a rescue has rolled back.
raft::group_id draw_group_id();

/// `backend` takes the proposals and queries of the directory's group.
std::shared_ptr<cluster_directory> make_cluster_directory(std::weak_ptr<group_backend> backend);

}  // namespace troupe::groups
