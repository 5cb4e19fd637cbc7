// cluster_view: what a node shows of itself and its groups to an operator's interface, and the few
// things an operator can ask for. Implemented by node; faked in tests of the HTTP folder.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "codec/membership.hpp"
#include "troupe/group.hpp"
#include "troupe/status.hpp"

namespace troupe {

class cluster_view {
 public:
  cluster_view() = default;
  cluster_view(const cluster_view&) = delete;
  cluster_view& operator=(const cluster_view&) = delete;
  virtual ~cluster_view() = default;

  [[nodiscard]] virtual troupe::group group(const std::string& name) = 0;
  /// `done` is called once, from any thread.
  virtual void status(std::function<void(node_status)> done) = 0;
  /// Like status(), but may leave out every other group, and so not wait for them.
  virtual void status_of(const std::string& /*group*/, std::function<void(node_status)> done) {
    status(std::move(done));
  }
  /// Like status(), but leaves out the groups of kinds if there are many. For periodic work, whose
  /// cost must not grow with them.
  virtual void brief_status(std::function<void(node_status)> done) { status(std::move(done)); }
  /// `peer` is a node id in decimal or a peer address (host:port). Possible errors: unknown_group,
  /// unparsable_peer, unknown_peer, not_leader, no_leader, read_timed_out (nothing was changed).
  virtual void transfer(const std::string& group, const std::string& peer,
                        std::function<void(error)> done) = 0;
  /// Changes the group's members; `done` hears once the change is committed. Possible errors:
  /// unknown_group, invalid_argument, change_pending, not_caught_up, not_leader, no_leader,
  /// overloaded (nothing was changed), outcome_unknown.
  virtual void change_members(const std::string& group, codec::membership_request wanted,
                              std::function<void(error)> done) = 0;
  /// Puts what this node has applied on disk and drops the part of its log that nobody needs any
  /// more: a restart begins there. Possible errors: unknown_group, no_leader (the group is being
  /// loaded), overloaded, outcome_unknown.
  virtual void snapshot(const std::string& group, std::function<void(error)> done) = 0;
  /// Reads the group's whole state on this node. Possible errors: unknown_group, storage_failed,
  /// shutting_down; read_timed_out when who was reading had to be started again.
  virtual void content(const std::string& group, std::function<void(content_result)> done) = 0;
  /// Empty when every group knows its leader and has applied what was committed at start; else the
  /// reasons, one a group.
  virtual void readiness(std::function<void(std::vector<std::string>)> done) = 0;
};

}  // namespace troupe
