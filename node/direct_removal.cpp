#include "node/direct_removal.hpp"

#include <algorithm>
#include <utility>

#include "actors/gather.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "node/node_internals.hpp"
#include "raft/rescue.hpp"

namespace troupe::groups {
namespace {

constexpr std::size_t removals_at_once_max = 256;
constexpr std::chrono::seconds direct_removal_timeout{5};

codec::membership_request removal_from(const raft::configuration& peers,
                                       const placement::node_list& lost) {
  codec::membership_request wanted;
  for (const auto id : lost) {
    if (peers.contains(id)) wanted.changes.push_back({raft::change_kind::remove, id, {}});
  }
  return wanted;
}

/// The groups to change next. The directory loses the votes first and the members last: the
/// previous release keeps every member of another group in it.
std::vector<group_entry_ptr> groups_to_change(const node::internals& via,
                                              const placement::node_list& lost, removal_scope scope,
                                              bool do_shards_follow) {
  const auto& nodes = *via.facts->nodes;
  std::vector<group_entry_ptr> others;
  group_entry_ptr directory;
  for (const auto& entry : via.groups->all()) {
    const auto peers = nodes.configuration_of(entry->id());
    if (removal_from(peers, lost).changes.empty()) continue;
    if (scope == removal_scope::with_quorum && !raft::has_quorum_without(peers, lost)) continue;
    if (entry->id() == placement::directory_group) {
      directory = entry;
      if (std::ranges::any_of(lost, [&](auto id) { return peers.is_voter(id); })) return {entry};
    } else if (!(entry->is_shard() && do_shards_follow) && others.size() < removals_at_once_max) {
      others.push_back(entry);
    }
  }
  return others.empty() && directory ? std::vector{directory} : others;
}

}  // namespace

void remove_directly(const node::internals& via, const placement::node_list& lost,
                     removal_scope scope, std::function<void(error)> done) {
  const auto& nodes = *via.facts->nodes;
  raft::configuration members;
  via.cluster->read([&](const placement::directory& state) { members = state.members; });
  const auto next = groups_to_change(via, lost, scope, !members.voters.empty());
  const bool is_in_members = !removal_from(members, lost).changes.empty();
  const auto is_left = [&](raft::node_id id) { return nodes.is_in_a_group(id); };
  if (next.empty() && !is_in_members &&
      (scope == removal_scope::with_quorum || std::ranges::none_of(lost, is_left))) {
    return done({});
  }
  const actors::gather<error> all(
      std::move(done),
      error{error_code::change_pending, "the groups are dropping " + node_names(lost), {}});
  const auto note = [all](const error& why) {
    // This node's replica may not have applied the removal yet.
    if (why.code == error_code::ok || why.code == error_code::unknown_peer) return;
    all.update([&](error& first) { first = why; });
  };
  for (const auto& entry : next) {
    via.backend->change(
        entry->exact_name(), removal_from(nodes.configuration_of(entry->id()), lost),
        direct_removal_timeout, [note](const result& r) { note(r ? error{} : r.error()); });
  }
  const auto is_fixed = [](const auto& entry) { return entry->id() != placement::directory_group; };
  if (!is_in_members || std::ranges::any_of(next, is_fixed)) return;
  placement::role_map gone;
  for (const auto id : lost) gone[id] = placement::member_role::none;
  members = placement::with_roles(std::move(members), gone);
  // A rescue may have left only learners, which vote in the directory by now.
  if (members.voters.empty()) members = raft::make_configuration(members.learners);
  via.cluster->propose(placement::set_members{members}, std::nullopt,
                       [note](const directory_result& r) { note(r.why); });
}

}  // namespace troupe::groups
