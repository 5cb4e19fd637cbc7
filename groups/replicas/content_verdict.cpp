#include "groups/replicas/content_verdict.hpp"

#include <algorithm>
#include <map>

#include "actors/logging.hpp"
#include "raft/quorum.hpp"

namespace troupe::groups {
namespace {

bool is_same_entry(const replica& one, const replica& other) {
  return one.content.index == other.content.index && one.content.term == other.content.term;
}

/// Those with the same applied index as this replica, which is included if it votes.
std::vector<other_replica> compared_voters(const collected_hashes& found) {
  auto all = found.others;
  all.push_back({found.self, found.own});
  std::erase_if(all, [&found](const other_replica& each) {
    return !found.members.is_voter(each.node) || !is_same_entry(each.held, found.own);
  });
  return all;
}

/// A replica that was found wrong stays so until it is replaced or found correct.
void record_difference(group_entry& entry, const collected_hashes& found, raft::log_index same_at) {
  const auto& own = found.own;
  const auto nodes = differing(own, found.others);
  const auto all = weigh(found, same_at);
  if (nodes.empty()) {
    if (all == verdict_on_data::right) entry.set_differs(std::nullopt);
    return;
  }
  const auto known = entry.differs();
  if (known && (known->is_ours || known->has_no_majority) && all == verdict_on_data::open) return;
  const bool is_ours = all == verdict_on_data::wrong;
  // Any of the replicas may be the wrong one, also if a missing member could decide it. A learner
  // that differs stops only itself.
  const bool is_disputed = !differing(own, compared_voters(found)).empty();
  const bool has_no_majority = is_disputed && all == verdict_on_data::open;
  const difference now{own.content.index, is_ours, has_no_majority};
  if (known == now) return;
  entry.set_differs(now);
  for (const auto node : nodes) {
    actors::log_error("group {}: this node and node {} hold different data at entry {}{}",
                      entry.name(), to_string(node), to_string(own.content.index),
                      is_ours ? ", and most nodes agree with that node" : "");
  }
}

}  // namespace

std::vector<raft::node_id> differing(const replica& own, const std::vector<other_replica>& others) {
  std::vector<raft::node_id> found;
  for (const auto& [node, held] : others) {
    if (is_same_entry(held, own) && held.content.hash != own.content.hash) found.push_back(node);
  }
  return found;
}

bool collected_hashes::agrees(raft::node_id node) const {
  return node == self || std::ranges::any_of(others, [&](const other_replica& o) {
           return o.node == node && is_same_entry(o.held, own) &&
                  o.held.content.hash == own.content.hash;
         });
}

bool collected_hashes::are_all_equal() const {
  return std::ranges::all_of(members.members(), [this](auto node) { return agrees(node); });
}

bool collected_hashes::are_voters_equal() const {
  return std::ranges::all_of(members.members(),
                             [this](auto node) { return !members.is_voter(node) || agrees(node); });
}

verdict_on_data weigh(const collected_hashes& found, raft::log_index same_at) {
  const auto voters = compared_voters(found);
  std::map<std::uint64_t, raft::votes> witnesses;
  for (const auto& [node, held] : voters) {
    if (held.copied_at <= same_at || differing(held, voters).empty()) {
      witnesses[held.content.hash].record(node, true);
    }
  }
  for (const auto& [hash, votes] : witnesses) {
    if (votes.result(found.members) != raft::vote_result::won) continue;
    return hash == found.own.content.hash ? verdict_on_data::right : verdict_on_data::wrong;
  }
  return verdict_on_data::open;
}

void record_verdict(group_entry& entry, const collected_hashes& found, raft::log_index same_at) {
  record_difference(entry, found, same_at);
  // Any healthy replica can repair a node that has no state or cannot apply an entry.
  const auto differs = entry.differs();
  const bool helps =
      !found.awaiting_data.is_none() && !(differs && differs->is_ours) && !wants_data(entry);
  if (helps) entry.set_to_heal(found.awaiting_data);
  // The group may be quiesced, and repairs others or transfers leadership only when woken.
  const auto member = differs || helps ? entry.actor() : std::nullopt;
  if (member) actors::send(*member, actors::flush{});
}

}  // namespace troupe::groups
