// cluster_picture: merges the examined nodes' views into one view of the cluster: which nodes
// belong to it, what its leaders report about each member, and whether its data is complete
// without a given node. Gives no advice.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "apps/ctl/doctor/checks.hpp"

namespace troupe::apps::doctor {

/// One member, as the leaders of its groups report it. The lists hold group names.
struct member_report {
  std::string address;
  std::set<std::string> groups;
  std::vector<std::string> unresponsive;
  std::vector<std::string> lagging;
  std::vector<std::string> learner;  ///< responds and has caught up, but does not vote
  bool votes_everywhere = true;
};

/// A process that the cluster rejects, or that rejects the cluster.
struct outsider {
  std::uint64_t id = 0;
  std::string address;  ///< may be empty
  std::string reason;   ///< as in `rejection`
  std::string message;
};

/// Refers to the examination, which must outlive it.
class cluster_picture {
 public:
  explicit cluster_picture(const examination& seen);

  /// The examined nodes, without outsiders: those may lead groups of another cluster.
  [[nodiscard]] const std::vector<const examined_node*>& nodes() const { return nodes_; }
  /// Null if that node was not examined or is an outsider.
  [[nodiscard]] const examined_node* find(std::uint64_t id) const;
  [[nodiscard]] const std::vector<outsider>& outsiders() const { return outsiders_; }
  [[nodiscard]] const std::map<std::uint64_t, member_report>& members() const { return members_; }
  /// Whether placement is enabled: then shards are on some nodes only, and learners are normal.
  [[nodiscard]] bool is_placed() const { return is_placed_; }
  /// The app of each shard, by the shard's name, as the directory has them.
  [[nodiscard]] const std::map<std::string, std::string>& shards() const { return shards_; }
  /// The groups that belong on every node and whose leader was examined.
  [[nodiscard]] const std::set<std::string>& led_groups() const { return led_; }
  /// Whether every group has an examined leader other than `id`, with intact data and a responding
  /// majority without `id`. Such a leader has every committed entry (Raft §5.4), and can commit a
  /// membership change. Advice to give up a node's data requires this.
  [[nodiscard]] bool is_complete_without(std::uint64_t id) const;

 private:
  void find_outsiders(const examination& seen);
  void note_outsider(outsider found);
  void note_members(const nlohmann::json& group);

  std::vector<const examined_node*> nodes_;
  std::vector<outsider> outsiders_;
  std::map<std::uint64_t, member_report> members_;
  std::set<std::string> led_;
  bool is_placed_ = false;
  std::map<std::string, std::string> shards_;
};

/// The `problems` of a group's JSON; older nodes report none.
nlohmann::json problems_of(const nlohmann::json& group);
/// The JSON of the node's replica of that group, or null.
const nlohmann::json* replica_of(const examined_node& node, const std::string& group);
/// Whether the node has log entries or stored groups.
bool has_data(const examined_node& node);
bool is_removed(const examined_node& node);
/// Whether the node reports that it has not been added to its groups yet.
bool waits_to_be_added(const examined_node& node);

}  // namespace troupe::apps::doctor
