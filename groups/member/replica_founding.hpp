// replica_founding: a replica's part in founding. It starts from what the cluster keeper has
// published, reports to it what its log shows, and, in the anchor group, proposes the foundings of
// other groups. docs/internals/founding.md.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class replica_founding {
 public:
  replica_founding(const node_parts& node, const group_spec& spec) : node_(node), spec_(spec) {}

  /// Gives an empty log its initial members.
  void begin(replica_start start, actors::loaded_member& loaded);
  [[nodiscard]] const replica_start& start() const { return start_; }
  /// It began without members, and has since been founded with this node: it has to start again.
  [[nodiscard]] bool is_outdated(const raft::core& core) const;
  [[nodiscard]] bool is_foreign_election(const raft::message& m) const;
  /// In these two, `core` is empty while the replica is not loaded.
  void report(const std::optional<raft::core>& core) const;
  [[nodiscard]] std::optional<group_problem> problem(const std::optional<raft::core>& core) const;
  static void propose(raft::core& core, const found_groups& groups);

 private:
  const node_parts& node_;
  const group_spec& spec_;
  replica_start start_;
  raft::configuration logged_initial_;  ///< empty if the log no longer begins at index 1
  std::shared_ptr<const persistence::group_state> data_;
};

}  // namespace troupe::groups
