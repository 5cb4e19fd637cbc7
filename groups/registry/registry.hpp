// registry: a node's supervisor. It starts each group's actor and the actors that all groups share,
// and starts again whichever of them exits. It publishes the running replicas in local_groups, so
// a request finds its group there and never waits for this actor. Independent of what its
// children do.
//
//   accepts  add_group      replies with added
//            stop_group     for a replica that leaves this node
//            resolve_peer   replies with resolved_peer
//            nodes_changed  the peer table has changed: opens and closes peer links
//            restart_group  from itself, after a pause
//   sends    load_job and content_job, to learn that a stopped group actor is done
//   blocks   no
//   limit    one record for each group. The replica waker decides when a new replica loads
//   exits    only if it is killed. The node then kills its children, and starts a new registry
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/log_writer.hpp"
#include "actors/published.hpp"
#include "groups/messages.hpp"
#include "groups/processing/query_pool.hpp"
#include "groups/tables/services.hpp"

namespace troupe::groups {

/// What the registry does when an actor that all groups share exits.
enum class after_exit : std::uint8_t {
  nothing,           ///< the node works without it
  replace,           ///< no replica holds its handle, so none notices
  restart_replicas,  ///< replace it. Replicas hold its handle, and may have lost messages with it
  restart_all,       ///< the same, and also replace the forwarder and the links, which hold it too
};

/// One row of the registry's table of shared actors.
struct shared_actor {
  const char* name;
  /// Spawns the actor, and publishes its handle to those who need it.
  std::function<caf::actor(caf::actor_system&)> start;
  after_exit then = after_exit::replace;
  bool needs_links = false;  ///< it first starts after the peer links
};

/// The registry's running children, which the node kills if the registry exits. Thread-safe.
class child_list {
 public:
  void add(const caf::actor& child) {
    const std::lock_guard lock(guard_);
    children_.insert_or_assign(child.address(), child);
  }
  void remove(const caf::actor_addr& child) {
    const std::lock_guard lock(guard_);
    children_.erase(child);
  }
  std::vector<caf::actor> take() {
    const std::lock_guard lock(guard_);
    std::vector<caf::actor> all;
    all.reserve(children_.size());
    for (auto& [address, child] : children_) all.push_back(child);
    children_.clear();
    return all;
  }

 private:
  std::mutex guard_;
  std::map<caf::actor_addr, caf::actor> children_;
};

class report_table;

/// What a node gives its registry besides the node_parts. It outlives the registry, and goes to the
/// next one too.
struct registry_options {
  std::shared_ptr<child_list> children = std::make_shared<child_list>();
  /// Lets only the newest log writer write.
  std::shared_ptr<actors::writer_fence> fence = std::make_shared<actors::writer_fence>();
  std::shared_ptr<query_pool> queries;
  std::shared_ptr<report_table> reports;  ///< null: processors are not watched
  std::string data_path;                  ///< on the disk whose free space counts
  std::string snapshots_path;
  std::shared_ptr<actors::published<actors::snapshot_intake_actor>> intake =
      std::make_shared<actors::published<actors::snapshot_intake_actor>>();
  std::shared_ptr<actors::published<actors::snapshotter_actor>> snapshotter =
      std::make_shared<actors::published<actors::snapshotter_actor>>();
  /// Passed on to the log writer; see actors::log_writer_options.
  std::function<persistence::status(codec::group_level)> raise_level = [](auto) {
    return persistence::status{};
  };
  std::function<actors::peer_link_actor(raft::node_id, const actors::ticker_actor&)> make_link;
  std::vector<group_spec> specs;  ///< the groups to start at once: those of the previous registry

  /// Further rows for the registry's table, which start after the engine's own.
  std::vector<shared_actor> shared_actors;

  // These are called in the registry's turn, so they must not block.
  std::function<void(const group_spec&)> after_group_added = [](const group_spec&) {};
  std::function<void()> after_nodes_changed = [] {};
  /// A node was removed or replaced, so its connections to this one should be closed.
  std::function<void()> node_left = [] {};
};

registry_actor spawn_registry(caf::actor_system& system, node_parts node, registry_options options);

}  // namespace troupe::groups
