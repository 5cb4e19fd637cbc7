#include "cluster/founding/founder.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {
namespace {

const codec::initial_member* find_member(const codec::initial_members& all, raft::node_id id) {
  const auto found = std::ranges::find(all, id, &codec::initial_member::id);
  return found == all.end() ? nullptr : &*found;
}

/// Nodes that skipped different peers still agree: they differ only in unknown storage IDs.
bool is_same_founding(const codec::founding& a, const codec::founding& b) {
  return std::ranges::equal(a.members, b.members, [](const auto& x, const auto& y) {
    return x.id == y.id && x.is_voter == y.is_voter &&
           (x.storage == y.storage || x.storage == 0 || y.storage == 0);
  });
}

/// Each node reports its own applied index, so the index is not compared.
bool is_same_electorate(const codec::electorate& a, const codec::electorate& b) {
  return a.order == b.order && a.anchor == b.anchor && a.uses_entries == b.uses_entries &&
         a.members == b.members;
}

bool has_replica(const codec::founding_state& state) {
  return std::ranges::any_of(state.groups, [](const auto& group) { return group.second.is_held; });
}

/// Unlike are_different_foundings(), this also compares groups without a replica.
bool is_other_cluster(const codec::founding_state& own, const codec::founding_state& other) {
  return std::ranges::any_of(own.groups, [&](const auto& group) {
    const auto theirs = other.groups.find(group.first);
    if (theirs == other.groups.end() || theirs->second.removals != group.second.removals) {
      return false;
    }
    const auto& a = group.second.founded;
    const auto& b = theirs->second.founded;
    return a && b && a->is_confirmed && b->is_confirmed && !is_same_founding(*a, *b);
  });
}

}  // namespace

replica_start start_of(const std::optional<codec::founding>& founded, raft::node_id self,
                       std::uint64_t storage) {
  const auto* own = founded ? find_member(founded->members, self) : nullptr;
  // A node that replaces a lost disk must not act on the initial members: two such nodes could
  // elect each other.
  if (!founded || own == nullptr || (own->storage != 0 && own->storage != storage)) return {};
  replica_start start;
  for (const auto& member : founded->members) {
    (member.is_voter ? start.initial.voters : start.initial.learners).push_back(member.id);
  }
  start.may_have_lost_all = own->storage != storage;
  // Nodes that were skipped on purpose are not waited for, but must wait for the others.
  const bool has_skipped =
      std::ranges::count(founded->members, 0U, &codec::initial_member::storage) > 0;
  start.first_election_needs_all = own->storage == 0 || (!founded->is_confirmed && !has_skipped);
  start.joins_first_election = own->storage == storage || !founded->is_confirmed;
  return start;
}

bool are_different_foundings(const codec::group_record& a, const codec::group_record& b) {
  if (!a.is_held || !b.is_held || !a.founded || !b.founded) return false;
  if (a.lineage != 0 && b.lineage != 0) return a.lineage != b.lineage;
  if (a.removals != b.removals) return true;
  // Healthy replicas of an unconfirmed founding may have started from different flags.
  return a.founded->is_confirmed && b.founded->is_confirmed &&
         !is_same_founding(*a.founded, *b.founded);
}

founder::founder(raft::node_id self, std::uint64_t storage, codec::founding_state stored,
                 raft::group_id directory_id)
    : self_(self), storage_(storage), directory_(directory_id), state_(std::move(stored)) {
  state_.deciders.reset();
  for (auto& [id, record] : state_.groups) record.is_registered = false;
}

// ---- events on this node ------------------------------------------------------------------------

void founder::registered(raft::group_id group) {
  auto& record = state_.groups[group];
  if (std::exchange(record.is_registered, true)) return;
  record.is_held = record.is_held || !start_of(group).initial.voters.empty();
  ++version_;
}

void founder::holds(raft::group_id group, const codec::founding& derived, std::uint64_t lineage) {
  auto& record = state_.groups[group];
  if (!record.founded || (record.founded->members.empty() && !derived.members.empty())) {
    found(record, derived);
  }
  if (record.is_held && (lineage == 0 || lineage == record.lineage)) return;
  record.is_held = true;
  if (lineage != 0) record.lineage = lineage;
  ++version_;
}

void founder::removed(raft::group_id group) {
  const auto record = state_.groups.find(group);
  if (record == state_.groups.end() || !record->second.founded) return;
  record->second = {.removals = record->second.removals + 1};
  ++version_;
}

void founder::committed(const codec::founding_state& entry) {
  for (const auto& [id, record] : entry.groups) learn(id, record);
}

void founder::found(codec::group_record& record, const codec::founding& value) {
  record.founded = value;
  record.confirmed.reset();
  const bool starts = !groups::start_of(value, self_, storage_).initial.voters.empty();
  record.is_held = record.is_held || (record.is_registered && starts);
  ++version_;
}

// ---- events of peers ----------------------------------------------------------------------------

void founder::connected(raft::node_id peer) {
  auto& link = peers_[peer].link;
  if (link) link = obstacle::no_report;
}

void founder::unreachable(raft::node_id peer) {
  peers_[peer].link = obstacle::unreachable;
}

void founder::rejected(raft::node_id peer, bool has_history) {
  peers_[peer].link = obstacle::rejection;
  // Durable, so that the peer is not skipped later, when it happens to be down.
  const bool is_empty = std::ranges::none_of(
      state_.groups, [](const auto& group) { return group.second.founded.has_value(); });
  if (has_history && is_empty && state_.nodes_with_history.insert(peer).second) ++version_;
}

void founder::receive(raft::node_id peer, codec::founding_state state) {
  auto& known = peers_[peer] = {std::nullopt, std::move(state)};
  if (state_.nodes_with_history.erase(peer) != 0) ++version_;
  if (conflicts_with(peer).empty()) merge(known.reported);
}

void founder::follows(raft::node_id leader, raft::group_id group) {
  const auto* theirs = record_of(leader, group);
  if (has_replica(state_) || theirs == nullptr || !theirs->founded) return;
  merge(peers_.at(leader).reported);
  state_.groups[group].is_held = true;
  ++version_;
}

/// A node without a replica may be connected to two clusters. It keeps the records of one at a
/// time, and no node with a replica takes them from it.
void founder::merge(const codec::founding_state& other) {
  const bool knows_cluster = std::ranges::any_of(
      state_.groups, [](const auto& group) { return group.second.founded.has_value(); });
  if (knows_cluster && !has_replica(other)) return;
  if (has_replica(state_) && is_other_cluster(state_, other)) return;
  if (knows_cluster && !has_replica(state_)) {
    for (auto& [id, record] : state_.groups) record.founded.reset();
    ++version_;
  }
  for (const auto& [id, record] : other.groups) {
    if (record.founded || record.removals != 0) learn(id, record);
  }
  if (other.is_complete && !std::exchange(state_.is_complete, true)) ++version_;
}

void founder::learn(raft::group_id group, const codec::group_record& other) {
  auto& record = state_.groups[group];
  if (other.removals > record.removals && !record.is_held) {
    record = {.removals = other.removals, .is_registered = record.is_registered};
    ++version_;
  }
  // The count starts again at 0 when DIR/foundings is lost.
  if (other.removals > record.removals && record.lineage != 0 && record.lineage == other.lineage) {
    record.removals = other.removals;
    ++version_;
  }
  if (other.removals != record.removals || !other.founded) return;
  const auto& value = *other.founded;
  const bool is_completed =
      record.founded && record.founded->members.empty() && !value.members.empty();
  if (!record.founded || is_completed) found(record, value);
}

// ---- deciding -----------------------------------------------------------------------------------

raft::group_id founder::anchor() const {
  const auto own = state_.groups.find(directory_);
  const bool has_directory =
      own != state_.groups.end() && own->second.is_registered && own->second.founded;
  if (has_directory) return directory_;
  std::optional<std::pair<std::uint32_t, raft::group_id>> oldest;
  for (const auto& [id, record] : state_.groups) {
    if (!record.is_registered || !record.founded || id == directory_) continue;
    const std::pair age{record.founded->order, id};
    if (!oldest || age < *oldest) oldest = age;
  }
  return oldest ? oldest->second : raft::group_id{};
}

std::optional<codec::electorate> founder::electorate_for(const founding_inputs& in) const {
  if (const auto id = anchor(); !id.is_none()) {
    if (!in.anchor || in.anchor->peers.is_joint()) return std::nullopt;
    const auto order = state_.groups.at(id).founded.value_or(codec::founding{}).order;
    return codec::electorate{.order = order + 1,
                             .anchor = id,
                             .index = in.anchor->index,
                             .uses_entries = true,
                             .members = initial_members_of(in.anchor->peers)};
  }
  bool has_history = false;
  bool holds_any = false;
  std::uint32_t order = 0;
  for (const auto& [id, record] : state_.groups) {
    has_history = has_history || record.founded || record.removals != 0;
    holds_any = holds_any || record.is_held || record.removals != 0;
    if (record.founded) order = std::max(order, record.founded->order);
  }
  if (!has_history) {
    return codec::electorate{.members = initial_members_of(raft::make_configuration(in.listed))};
  }
  if (!holds_any) return std::nullopt;
  std::vector nodes{self_};
  for (const auto& [id, storage] : in.storage_ids) nodes.push_back(id);
  return codec::electorate{.order = order + 1,
                           .members = initial_members_of(raft::make_configuration(nodes))};
}

std::map<raft::node_id, obstacle> founder::obstacles() const {
  std::map<raft::node_id, obstacle> found;
  if (!state_.deciders) return found;
  const auto& deciders = *state_.deciders;
  if (deciders.order == 0) {
    // Also those that --members does not list: the list may be from before the cluster grew.
    for (const auto id : state_.nodes_with_history) found[id] = obstacle::has_history;
  }
  for (const auto& member : deciders.members) {
    if (member.id == self_) continue;
    const auto peer = peers_.find(member.id);
    const auto link = peer == peers_.end() ? obstacle::no_report : peer->second.link;
    if (link) {
      found.try_emplace(member.id, *link);
      continue;
    }
    const auto& theirs = peer->second.reported.deciders;
    if (!theirs || !is_same_electorate(*theirs, deciders)) {
      found[member.id] = obstacle::other_members;
    }
  }
  return found;
}

const codec::group_record* founder::record_of(raft::node_id node, raft::group_id id) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return nullptr;
  const auto& groups = peer->second.reported.groups;
  const auto record = groups.find(id);
  return record == groups.end() ? nullptr : &record->second;
}

/// --begin-incomplete on one node is enough.
bool founder::is_skipped_by_peer(raft::node_id node) const {
  for (const auto& [id, peer] : peers_) {
    for (const auto& [group, record] : peer.reported.groups) {
      if (!record.confirmed) continue;
      const auto* member = find_member(record.confirmed->value.members, node);
      if (member != nullptr && member->storage == 0) return true;
    }
  }
  return false;
}

/// The peers that take part in deciding; none if the electorate cannot decide now.
std::optional<std::vector<raft::node_id>> founder::quorum(const codec::electorate& deciders,
                                                          bool may_skip) const {
  if (find_member(deciders.members, self_) == nullptr) return std::nullopt;
  if (deciders.order == 0 && !state_.nodes_with_history.empty()) return std::nullopt;
  const auto absent = obstacles();
  std::vector<raft::node_id> present;
  int majority = 0;
  for (const auto& member : deciders.members) {
    const auto why = absent.find(member.id);
    if (member.is_voter) majority += why == absent.end() ? 1 : -1;
    if (why == absent.end()) {
      if (member.id != self_) present.push_back(member.id);
      continue;
    }
    const bool is_down = why->second == obstacle::unreachable;
    const bool is_skipped =
        deciders.order == 0 && is_down && (may_skip || is_skipped_by_peer(member.id));
    const bool is_outvoted = deciders.uses_entries && state_.is_complete &&
                             (is_down || why->second == obstacle::rejection);
    if (!is_skipped && !is_outvoted) return std::nullopt;
  }
  return majority > 0 ? std::optional(present) : std::nullopt;
}

codec::founding founder::fresh_value(const codec::electorate& deciders,
                                     const std::vector<raft::node_id>& present,
                                     const founding_inputs& inputs) const {
  codec::founding value{deciders.members, deciders.order, true};
  for (auto& member : value.members) {
    const bool is_present = std::ranges::find(present, member.id) != present.end();
    const auto known = inputs.storage_ids.find(member.id);
    if (member.id == self_) {
      member.storage = storage_;
    } else if (known != inputs.storage_ids.end() && (is_present || deciders.order != 0)) {
      member.storage = known->second;
    }
  }
  return value;
}

void founder::confirm(raft::group_id group, const codec::confirmation& own,
                      const std::vector<raft::node_id>& present) {
  auto& record = state_.groups.at(group);
  const auto matches = [&](const std::optional<codec::confirmation>& other) {
    return other && is_same_electorate(other->by, own.by) &&
           is_same_founding(other->value, own.value);
  };
  if (!matches(record.confirmed)) {
    record.confirmed = own;
    ++version_;
  }
  const bool is_unanimous = std::ranges::all_of(
      present, [&](raft::node_id id) { return matches(record_of(id, group)->confirmed); });
  if (!is_unanimous) return;
  found(record, own.value);
  // A new cluster has no group that only a skipped node knows, so later ones need not wait for it.
  state_.is_complete = true;
}

codec::founding_state founder::step(const founding_inputs& inputs) {
  const auto deciders = electorate_for(inputs);
  if (deciders != state_.deciders) {
    state_.deciders = deciders;
    ++version_;
  }
  codec::founding_state entry;
  const auto present = deciders ? quorum(*deciders, inputs.may_skip) : std::nullopt;
  if (!deciders || !present) return entry;
  const auto fresh = fresh_value(*deciders, *present, inputs);
  const bool all_reported = present->size() + 1 == deciders->members.size();
  if (all_reported && !std::exchange(state_.is_complete, true)) ++version_;
  if (deciders->uses_entries && !(inputs.anchor && inputs.anchor->leads)) return entry;

  for (const auto& [id, record] : state_.groups) {
    if (record.founded || !record.is_registered) continue;
    auto latest = record.confirmed;
    bool is_wanted_by_all = true;
    for (const auto node : *present) {
      const auto* theirs = record_of(node, id);
      is_wanted_by_all = is_wanted_by_all && theirs != nullptr && theirs->is_registered &&
                         !theirs->founded && theirs->removals == record.removals;
      if (is_wanted_by_all) latest = std::max(latest, theirs->confirmed);
    }
    if (!is_wanted_by_all) continue;
    const auto& value = latest ? latest->value : fresh;
    if (deciders->uses_entries) {
      entry.groups[id] = {.removals = record.removals, .founded = value};
    } else {
      confirm(id, {*deciders, value}, *present);
    }
  }
  return entry;
}

// ---- results ------------------------------------------------------------------------------------

replica_start founder::start_of(raft::group_id group) const {
  const auto record = state_.groups.find(group);
  if (record == state_.groups.end()) return {};
  return groups::start_of(record->second.founded, self_, storage_);
}

std::set<raft::group_id> founder::conflicts_with(raft::node_id peer) const {
  std::set<raft::group_id> conflicts;
  for (const auto& [id, record] : state_.groups) {
    const auto* theirs = record_of(peer, id);
    if (theirs != nullptr && are_different_foundings(record, *theirs)) conflicts.insert(id);
  }
  return conflicts;
}

std::vector<raft::node_id> founder::without_processor(raft::group_id group) const {
  std::vector<raft::node_id> nodes;
  const auto record = state_.groups.find(group);
  if (record == state_.groups.end()) return nodes;
  const auto& founded = record->second.founded;
  const bool has_electorate = state_.deciders && state_.deciders->order != 0;
  if (!has_electorate && !founded) return nodes;
  for (const auto& member : has_electorate ? state_.deciders->members : founded->members) {
    if (member.id == self_) continue;
    const auto* theirs = record_of(member.id, group);
    const auto peer = peers_.find(member.id);
    const bool is_current = peer != peers_.end() && !peer->second.link;
    const bool has_processor = theirs != nullptr && theirs->is_registered;
    // A peer that has registered nothing yet is starting.
    const auto has_others = [&] {
      return std::ranges::any_of(peer->second.reported.groups,
                                 [](const auto& each) { return each.second.is_registered; });
    };
    const bool is_missing =
        founded ? is_current && !has_processor && has_others() : !is_current || !has_processor;
    if (is_missing) nodes.push_back(member.id);
  }
  return nodes;
}

}  // namespace troupe::groups
