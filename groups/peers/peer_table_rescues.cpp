// The peer table's records of rescues: whom this node has given up, and who has given it up.

#include <utility>

#include "groups/peers/fence.hpp"
#include "groups/peers/peer_table.hpp"

namespace troupe::groups {

void peer_table::set_rescues(rescue_records stored) {
  const std::lock_guard lock(guard_);
  rescues_ = std::move(stored);
}

rescue_records peer_table::rescues() const {
  const std::lock_guard lock(guard_);
  return rescues_;
}

void peer_table::give_up(const std::vector<raft::node_id>& lost, std::uint64_t own_storage) {
  {
    const std::lock_guard lock(guard_);
    auto& made = rescues_.made;
    made.rescuer = {self_, own_storage};
    for (const auto id : lost) {
      const auto found = nodes_.find(id);
      if (found == nodes_.end() || found->second.birth == 0) continue;
      const codec::node_storage who{id, found->second.birth};
      if (made.names(who)) continue;
      if (made.given_up.size() == codec::rescue_notice::given_up_max) {
        made.given_up.erase(made.given_up.begin());
      }
      made.given_up.push_back(who);
    }
  }
  notify(on_stored_);
}

std::string peer_table::notice_for(const codec::node_storage& peer) const {
  const std::lock_guard lock(guard_);
  const auto notice = rescues_.is_fenced() ? rescues_.fence : still_given_up(rescues_.made, nodes_);
  return notice.names(peer) ? codec::encode_rescue_notice(notice) : std::string{};
}

bool peer_table::fence_if_given_up(raft::node_id peer, const codec::hello_reply& rejection,
                                   std::uint64_t own_storage) {
  auto notice = codec::decode_rescue_notice(rejection.rescue);
  if (!notice) return false;
  {
    const std::lock_guard lock(guard_);
    const auto found = links_.find(notice->rescuer.node);
    const fence_inputs here{{self_, own_storage},
                            cluster_,
                            nodes_,
                            rescues_.made,
                            found != links_.end() && found->second.level.has_value()};
    const introduction sender{peer, rejection.birth, rejection.level, rejection.lineage};
    if (rescues_.is_fenced() || !proves_given_up(*notice, sender, here)) return false;
    rescues_.fence = std::move(*notice);
  }
  notify(on_stored_);
  return true;
}

raft::node_id peer_table::fenced_by() const {
  const std::lock_guard lock(guard_);
  return rescues_.fence.rescuer.node;
}

std::string why_fenced(raft::node_id self, raft::node_id rescuer) {
  return "node " + to_string(self) + " was given up by a rescue on node " + to_string(rescuer) +
         ", and has stopped serving. Stop it and keep its data directory, which may have later "
         "writes; to use it again, add it with an empty one";
}

}  // namespace troupe::groups
