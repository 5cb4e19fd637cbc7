// cluster_picture: merges the nodes' reports into one view of the cluster: which nodes belong to
// it, which replicas work, and whether its data is complete without a given node. Gives no advice.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/verdict.hpp"
#include "cluster/placement/directory/records.hpp"

namespace troupe::health {

using placement::lookup;

/// A busy group's members are always somewhat behind. Beyond this, one lags.
inline constexpr std::uint64_t entries_behind_max = 10'000;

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
  node_id id;
  std::string address;  ///< may be empty
  /// As in rejection_report, or "disputed": either side may be the stale one.
  std::string reason;
  std::string message;
  bool is_second_process = false;  ///< the member with its id runs at another address
};

/// What a replica contributes to its group, in rising order.
enum class service : std::uint8_t {
  none,
  votes,  ///< it stores and acknowledges entries, but could not serve as the leader
  works,
};

/// Refers to the survey, which must outlive it.
class cluster_picture {
 public:
  explicit cluster_picture(const survey& seen);

  /// The nodes that reported, without outsiders: those may lead groups of another cluster.
  [[nodiscard]] const std::vector<const node_report*>& nodes() const { return nodes_; }
  /// Null if that node did not report or is an outsider.
  [[nodiscard]] const node_report* find(node_id id) const;
  [[nodiscard]] const std::vector<outsider>& outsiders() const { return outsiders_; }
  /// A second process is one only at its own address.
  [[nodiscard]] bool is_outsider(node_id id, const std::string& address = {}) const;
  [[nodiscard]] const std::map<node_id, member_report>& members() const { return members_; }
  /// The members and the nodes that reported.
  [[nodiscard]] const std::map<node_id, node_verdict>& states() const { return states_; }
  [[nodiscard]] node_state state_of(node_id id) const;

  /// Empty if there is no directory, or only an outsider's.
  [[nodiscard]] const placement_summary& placement() const { return *placement_; }
  /// The replica that leads with the highest term; null if no node that reported leads the group.
  [[nodiscard]] const replica_report* leader_of(const std::string& group) const;
  /// The groups that belong on every node and have a leader_of().
  [[nodiscard]] const std::set<std::string>& led_groups() const { return led_; }
  /// All groups that the directory has or a node runs.
  [[nodiscard]] std::set<std::string> all_groups() const;

  /// Whether one of the node's readiness reasons is about the group.
  [[nodiscard]] bool is_unready(const node_report& node, const std::string& group) const;
  [[nodiscard]] service service_of(const node_report& node, const std::string& group) const;

  /// Whether every group has a leader other than `id` that reported, with intact data and a
  /// responding majority without `id`. Such a leader has every committed entry (Raft §5.4), and can
  /// commit a membership change. Advice to give up a node's data requires this.
  [[nodiscard]] bool is_complete_without(node_id id) const;

 private:
  void find_given_up(const survey& seen);
  void find_outsiders(const survey& seen);
  void note_outsider(outsider found);
  void find_second_processes(const survey& seen);
  void note_members(const node_report& leader, const std::string& group);
  void note_directory_members();
  void find_states();
  [[nodiscard]] bool has_majority_without(const std::string& group, node_id id) const;

  std::vector<const node_report*> nodes_;
  std::vector<outsider> outsiders_;
  std::map<node_id, member_report> members_;
  std::map<node_id, node_verdict> states_;
  const placement_summary* placement_;
  std::map<std::string, const replica_report*> leaders_;
  std::set<std::string> led_;
  std::map<node_id, std::set<std::string>> unready_;
  mutable std::map<node_id, bool> complete_without_;
};

/// Empty if the node does not know it.
std::string address_of(const node_report& node, node_id id);
/// Whether the node has log entries or stored groups.
bool has_data(const node_report& node);
bool has_problem(const replica_report& replica, std::string_view kind);
/// The group or app that a readiness reason is about.
std::string subject_of(const std::string& reason);
bool is_about_disk(const std::string& reason);
/// Whether its disk is full, over its quota, failing or hanging.
bool cannot_write(const node_report& node);
bool is_removed(const node_report& node);
bool waits_to_be_added(const node_report& node);
/// Whether the node has proof of a later rescue, and has therefore stopped serving.
bool is_fenced(const node_report& node);
/// How many rescues the node's data has seen. Of two sides of a cluster, the stale one has fewer.
std::uint64_t rescues_of(const node_report& node);

}  // namespace troupe::health
