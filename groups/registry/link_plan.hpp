// link_plan: decides which peer links a node opens and closes: one to every other node of the peer
// table, at its present address. Pure: the registry carries the decisions out.
#pragma once

#include <chrono>
#include <map>
#include <ranges>
#include <vector>

#include "codec/membership.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

class link_plan {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// How long the link to a removed node is kept. That node may still have to respond to a request,
  /// such as the one that removed it.
  static constexpr std::chrono::seconds kept_after_removal{10};

  struct changes {
    std::vector<raft::node_id> to_close;  ///< first
    std::vector<raft::node_id> to_open;
    /// A node was removed or replaced, so its connections to this one must be checked again.
    bool has_node_left = false;
    bool must_repeat = false;  ///< call update() again after kept_after_removal
  };

  /// `nodes` is the peer table's list, which includes `self` and removed nodes.
  [[nodiscard]] changes update(codec::known_nodes nodes, raft::node_id self, time_point now);
  [[nodiscard]] auto linked_nodes() const { return std::views::keys(linked_); }

 private:
  [[nodiscard]] bool must_close(raft::node_id node, const codec::known_nodes& wanted,
                                time_point now, changes& out);

  codec::known_nodes linked_;                    ///< as they were known at the last update
  std::map<raft::node_id, time_point> leaving_;  ///< until when their links are kept
};

}  // namespace troupe::groups
