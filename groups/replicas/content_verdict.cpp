#include "groups/replicas/content_verdict.hpp"

#include <algorithm>
#include <map>

#include "actors/logging.hpp"
#include "codec/feature.hpp"

namespace troupe::groups {
namespace {

bool is_same_entry(const replica& one, const replica& other) {
  return one.content.index == other.content.index && one.content.term == other.content.term;
}

/// A replica that was found wrong stays so until it is replaced or found correct.
void record_difference(group_entry& entry, const collected_hashes& found, raft::log_index same_at) {
  const auto& [own, members, others, awaiting_data] = found;
  const auto nodes = differing(own, others);
  if (nodes.empty()) {
    if (agreeing(own, others) * 2 > members) entry.set_differs(std::nullopt);
    return;
  }
  const auto all = weigh(own, others, members, same_at);
  // Below level 2 no replica watch rebuilds a replica, and the hashes also cover the responses in
  // sessions, which may differ.
  const bool can_rebuild = codec::supports(entry.level(), codec::feature::replica_rebuilds);
  if (all == verdict_on_data::right && !can_rebuild) entry.set_to_heal(nodes.front());
  const auto known = entry.differs();
  if (known && (known->is_ours || known->has_no_majority) && all == verdict_on_data::open) return;
  const bool is_ours = all == verdict_on_data::wrong;
  // Any of the replicas may be the wrong one, also if a missing member could decide it.
  const bool has_no_majority = can_rebuild && all == verdict_on_data::open;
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

std::size_t agreeing(const replica& own, const std::vector<other_replica>& others) {
  const auto agrees = [&](const other_replica& o) {
    return is_same_entry(o.held, own) && o.held.content.hash == own.content.hash;
  };
  return 1 + static_cast<std::size_t>(std::count_if(others.begin(), others.end(), agrees));
}

verdict_on_data weigh(const replica& own, const std::vector<other_replica>& others,
                      std::size_t members, raft::log_index same_at) {
  std::map<std::uint64_t, std::size_t> witnesses;
  const auto receive = [&](const replica& held) {
    if (is_same_entry(held, own) && held.copied_at <= same_at) ++witnesses[held.content.hash];
  };
  receive(own);
  for (const auto& other : others) receive(other.held);
  for (const auto& [hash, count] : witnesses) {
    if (count * 2 <= members) continue;
    return hash == own.content.hash ? verdict_on_data::right : verdict_on_data::wrong;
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
