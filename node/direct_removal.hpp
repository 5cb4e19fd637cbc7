// direct_removal: removes nodes that are lost before the directory has taken over the members,
// which it cannot do while they keep the feature level from rising. Each group is changed by
// itself, in the order that a node of the previous release expects. Independent of the directory's
// records, which its keeper corrects afterwards.
#pragma once

#include <cstdint>
#include <functional>

#include "cluster/placement/directory/records.hpp"
#include "troupe/node.hpp"

namespace troupe::groups {

enum class removal_scope : std::uint8_t {
  all_groups,
  with_quorum,  ///< for a rescue, which takes care of the other groups
};

/// One step, as in node_membership.hpp.
void remove_directly(const node::internals& via, const placement::node_list& lost,
                     removal_scope scope, std::function<void(error)> done);

}  // namespace troupe::groups
