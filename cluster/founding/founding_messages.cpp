#include "cluster/founding/founding_messages.hpp"

#include "persistence/wording.hpp"

namespace troupe::groups {
namespace {

std::map<raft::node_id, obstacle> only(std::map<raft::node_id, obstacle> obstacles, obstacle kind) {
  std::erase_if(obstacles, [kind](const auto& each) { return each.second != kind; });
  return obstacles;
}

}  // namespace

std::string awaited_nodes(const std::map<raft::node_id, obstacle>& obstacles,
                          const node_addresses& addresses) {
  std::string text;
  for (const auto& [id, why] : obstacles) {
    text += (text.empty() ? "node " : ", node ") + to_string(id);
    if (const auto address = addresses.find(id); address != addresses.end()) {
      text += " (" + address->second + ")";
    }
  }
  return text;
}

std::string why_no_new_cluster(const std::map<raft::node_id, obstacle>& obstacles,
                               const node_addresses& addresses) {
  using persistence::worded;
  const auto nodes = [&](obstacle kind) { return awaited_nodes(only(obstacles, kind), addresses); };
  if (const auto holders = nodes(obstacle::has_history); !holders.empty()) {
    return "this node is empty, and " + holders +
           " has or may have data: it is waiting to be added" +
           worded(
               "; troupectl doctor shows the command. If no node has data, give all the same "
               "--members, and delete DIR/foundings here",
               " by node::add_node(). If no node has data, give all the same "
               "node_options::members, and delete the file foundings in this data directory");
  }
  if (const auto rejecting = nodes(obstacle::rejection); !rejecting.empty()) {
    return "no cluster is founded while the handshake with " + rejecting + " is rejected; " +
           worded("troupectl doctor shows why", "the logs show why");
  }
  if (const auto others = nodes(obstacle::other_members); !others.empty()) {
    return "no cluster is founded while " + others + " has different node ids in " +
           worded("--members, runs with --join",
                  "node_options::members, has node_options::join set") +
           ", or has data";
  }
  if (obstacles.empty() || !nodes(obstacle::no_report).empty()) return {};
  return "a new cluster is founded once all of its nodes are running; missing: " +
         nodes(obstacle::unreachable) + ". If they never had data and are permanently lost: " +
         worded("--begin-incomplete", "set node_options::begin_incomplete");
}

}  // namespace troupe::groups
