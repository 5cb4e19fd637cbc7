// node_watchers: tells the program which nodes are reachable; see node::watch_nodes(). Independent
// of groups: quiesced ones exchange no messages, so only the links know. Thread-safe.
//
//   blocks   no
//   limit    one flag per node and watcher; changes between two steps are merged
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "actors/loop_actor.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class node_watchers {
 public:
  using callback = std::function<void(raft::node_id id, bool is_reachable)>;

  void start(caf::actor_system& system, std::shared_ptr<const node_facts> facts);
  void add(callback changed);
  /// Returns the function to call when the link to `peer` has opened, or an attempt to open it has
  /// ended. It may outlive this object.
  [[nodiscard]] std::function<void()> reporter_for(raft::node_id peer) const;
  void stop() { loop_.stop_and_wait(); }

 private:
  struct watcher {
    callback changed;
    std::map<raft::node_id, bool> told{};
  };

  struct mail {
    std::vector<callback> added;
    std::set<raft::node_id> tried;
  };

  void report_changes(const node_facts& facts);

  std::vector<watcher> watchers_;
  /// A node that starts must not report the others as unreachable before it has tried them.
  std::set<raft::node_id> tried_;
  actors::loop_actor loop_{"node_watchers", actors::loop_actor::runs::on_io_threads};
  actors::inbox<mail> inbox_{loop_};
};

}  // namespace troupe::groups
