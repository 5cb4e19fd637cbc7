// cluster_rescue: the steps of a rescue that concern the directory. Independent of HTTP, and of
// which survivor of any other group is the best. See docs/internals/backup.md.
//
// Thread-safe. All functions block, and may be repeated.
//
// Placement stays paused while a group has no survivor, or the directory does not know one. The
// planner would otherwise create another group under that name, and the first could no longer be
// adopted.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "backup/node_calls.hpp"
#include "backup/rescue.hpp"
#include "backup/rescue_plan.hpp"
#include "backup/rules/rescue_steps.hpp"

namespace troupe::groups {

class cluster_directory;

using text_by_group = std::map<std::string, std::string>;

struct rescue_survey {
  placement::placement_mode mode = placement::placement_mode::every_node;
  placement::node_list given_up{};  ///< by a rescue that has not removed them yet
  cluster_remains remains{};        ///< empty while placement is disabled
};

class cluster_rescue {
 public:
  explicit cluster_rescue(std::shared_ptr<node> running);

  /// Like troupe::rescue(). While placement is disabled, first rescues the directory, which callers
  /// need not know. While it is running, only the directory can be rescued.
  rescue_result rescue_group(const std::string& group, const std::string& plan);

  /// Likewise on `node`, for any number of groups. Returns the error of each that is refused.
  [[nodiscard]] raft::expected<text_by_group, error> rescue_on(raft::node_id node,
                                                               const text_by_group& plans) const;

  /// Sorted. Leaves out the replicas of removed groups, and has a trouble for one that the node
  /// stores or should start, but does not run.
  [[nodiscard]] raft::expected<std::vector<surveyed_replica>, error> survivors_on(
      raft::node_id node) const;

  /// Asks every node that this one reaches. Needs no quorum.
  raft::expected<rescue_survey, error> survey();
  /// Once the directory has a quorum: pauses placement, and marks the nodes as down and draining.
  error give_up(const placement::node_list& lost);
  /// Once the other groups have one; see commands_after_rescue().
  error reset_placement(const rescue_choices& chosen);
  /// Returns the nodes that some group still counts on.
  raft::expected<placement::node_list, error> remove(const placement::node_list& lost);

  [[nodiscard]] std::vector<raft::node_id> reached() const { return calls_.reached(); }
  /// Error unknown_group: the node has no cluster_rescue.
  [[nodiscard]] error ping(raft::node_id node) const;
  void stop() { calls_.stop(); }

 private:
  [[nodiscard]] rescue_result rescue_here(const std::string& group, std::string plan) const;
  /// What must precede the rescue of other groups than the directory, which lose the nodes `lost`.
  [[nodiscard]] error prepare(const placement::node_list& lost);
  [[nodiscard]] error give_up_on_every_node(const placement::node_list& lost) const;
  [[nodiscard]] error try_directory_rescue(const placement::node_list& lost);
  /// Fails if one of the `recreated` shards is about to start from a state that a resharding built.
  [[nodiscard]] raft::expected<cluster_remains, error> remains(
      const placement::directory& state, const std::vector<std::string>& recreated = {});
  [[nodiscard]] error propose_all(const std::vector<placement::command>& commands) const;
  [[nodiscard]] error catch_up() const;
  [[nodiscard]] call_result directory_view(const std::string& plan) const;
  [[nodiscard]] call_result local_replicas() const;
  [[nodiscard]] call_result local_views(const nlohmann::json& request);
  [[nodiscard]] std::set<std::string> replicas_to_survey() const;
  /// A page of this node's replicas; empty after the last.
  [[nodiscard]] std::vector<surveyed_replica> survivors_after(const std::string& group) const;
  raft::expected<text_by_group, error> rescue_groups(const text_by_group& plans);

  std::shared_ptr<node> node_;
  std::shared_ptr<cluster_directory> directory_;
  node_calls calls_;  ///< last: its handlers use the others
};

}  // namespace troupe::groups
