#include "groups/peers/fence.hpp"

namespace troupe::groups {
namespace {

/// Stricter than check_membership(), which accepts any storage ID of a node that was never met.
bool is_known_member(const codec::node_storage& who, const codec::known_nodes& known) {
  const auto found = known.find(who.node);
  return found != known.end() && !found->second.removed && found->second.birth != 0 &&
         found->second.birth == who.storage;
}

}  // namespace

bool proves_given_up(const codec::rescue_notice& notice, const introduction& sender,
                     const fence_inputs& here) {
  // Storage IDs are random, so a notice cannot name a replacement with the same node id, a node of
  // another cluster, or one of a cluster that was restored from a backup.
  if (!notice.names(here.self) || here.cluster.contradicts(sender.lineage)) return false;
  // The rescue is later than all that this node knows only if the rescuer is still a member here.
  // If this side has removed or replaced it, with a quorum or by a rescue of its own, both sides
  // have continued on purpose, and only an operator can choose between them.
  const bool is_from_members = is_known_member({sender.node, sender.storage}, here.known) &&
                               is_known_member(notice.rescuer, here.known);
  // A rescue on this node counts before its groups have applied the removal.
  if (!is_from_members || here.own_rescues.names(notice.rescuer)) return false;
  // A notice that was passed on may be out of date, or stem from a clone of the rescuer.
  return !here.is_linked_to_rescuer;
}

/// A rescue changes one group at a time. If the lost nodes return before it is complete, they stay
/// members, and must not be stopped.
codec::rescue_notice still_given_up(codec::rescue_notice record, const codec::known_nodes& known) {
  std::erase_if(record.given_up, [&](const codec::node_storage& each) {
    return !check_membership(each.node, each.storage, known);
  });
  return record;
}

}  // namespace troupe::groups
