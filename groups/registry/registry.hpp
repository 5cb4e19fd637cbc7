// registry: group id → group actor. Starts the groups and the actors that they share, watches all
// of them, and starts again what ended. Stands on no request's path: others read the directory.
//
//   accepts  add_group      answered with added
//            stop_group     for a shard that leaves this node
//            nodes_changed  links begin and move as the roster says, and end a while after
//            resolve_peer   answered with resolved_peer; unknown group, unparsable peer and
//                           unknown peer are different errors
//            restart_group  from itself, after a pause
//            group_settled  from groups that know their leader; also from itself, after a while
//   sends    load and everything else is the groups' own business
//   blocks   no
//   bound    one record for each group; at most groups_starting_max start at once, the others wait
//   fails    a group that ends is started again, at once, then with a pause when it keeps ending; a
//            shared role that ends (log writer, log reader, snapshotter, ticker, forwarder) is
//            replaced and every group is started again from disk; if the registry ends, the node
//            ends its children and starts a new one
#pragma once

#include <functional>
#include <memory>

#include "actors/log_writer.hpp"
#include "actors/published.hpp"
#include "groups/messages.hpp"
#include "groups/processing/query_pool.hpp"
#include "groups/tables/services.hpp"

namespace troupe::groups {

/// Who has to end when the registry does. Written by the registry, read by the node.
class child_list {
 public:
  void add(const caf::actor& child) {
    std::lock_guard lock(guard_);
    children_.insert_or_assign(child.address(), child);
  }
  void remove(const caf::actor_addr& child) {
    std::lock_guard lock(guard_);
    children_.erase(child);
  }
  std::vector<caf::actor> take() {
    std::lock_guard lock(guard_);
    std::vector<caf::actor> all;
    for (auto& [address, child] : children_) all.push_back(child);
    children_.clear();
    return all;
  }

 private:
  std::mutex guard_;
  std::map<caf::actor_addr, caf::actor> children_;
};

class report_table;

/// What a node gives to its registry, and to the next one when that has ended.
struct registry_options : node_parts {
  std::shared_ptr<child_list> children = std::make_shared<child_list>();
  std::shared_ptr<actors::writer_fence> fence = std::make_shared<actors::writer_fence>();
  std::shared_ptr<query_pool> queries;
  std::shared_ptr<report_table> reports;  ///< null: processors are not watched
  std::string roster_path;
  std::string lineage_path;
  std::string foundings_path;  ///< empty: no cluster keeper runs; the caller fills the peer table
  std::string snapshots_path;
  std::shared_ptr<actors::published<actors::snapshot_intake_actor>> intake =
      std::make_shared<actors::published<actors::snapshot_intake_actor>>();
  std::shared_ptr<actors::published<actors::snapshotter_actor>> snapshotter =
      std::make_shared<actors::published<actors::snapshotter_actor>>();
  /// Of the data directory; see actors/log_writer.hpp.
  std::function<persistence::status(codec::group_level)> raise_level = [](auto) {
    return persistence::status{};
  };
  std::function<actors::peer_link_actor(raft::node_id, const actors::ticker_actor&)> make_link;
  /// A node has left: its connections to us are to end, too. Empty: nobody has any.
  std::function<void()> node_left;
  std::size_t groups_starting_max = 512;
  std::vector<group_spec> specs;  ///< of groups that exist already, when the registry is replaced
};

registry_actor spawn_registry(caf::actor_system& system, registry_options options);

}  // namespace troupe::groups
