#include "cluster/directory/directory_follower.hpp"

#include <algorithm>
#include <utility>

#include "actors/gather.hpp"
#include "cluster/directory/following_rules.hpp"
#include "groups/peers/next_book.hpp"
#include "raft/rescue.hpp"

namespace troupe::groups {
namespace {

// On the wire: do not change. See docs/specification/wire-format.md.
constexpr const char* follower_part = "#directory";
constexpr std::string_view has_followed = "d";
constexpr std::string_view is_following = "b";

/// Election timeouts for which the directory heeds the announcement of a change.
constexpr int announcement_timeouts = 2;

void respond_with(const completion& done, std::string_view text) {
  done(response{raft::bytes(std::string(text)), {}, {}});
}

/// Calls `then` if this node leads the group, and otherwise gives `done` an empty response.
void as_leader_of(const group_entry_ptr& entry, completion done,
                  std::function<void(const group_status&, const completion&)> then) {
  const auto replica = entry ? entry->actor() : std::nullopt;
  if (!replica) return respond_with(done, {});
  const auto promised = std::make_shared<actors::promise>(
      std::move(done), error{error_code::no_leader, "the replica was restarted", {}});
  auto receive = [promised, then = std::move(then)](const group_status& status,
                                                    const std::string&) {
    if (status.core.soft.role != raft::role::leader) return promised->answer(response{});
    then(status, [promised](result r) { promised->answer(std::move(r)); });
  };
  actors::send(*replica,
               status_request{std::make_shared<std::function<void(group_status, std::string)>>(
                   std::move(receive))});
}

raft::configuration members_in(const codec::address_book& book) {
  placement::node_list members;
  for (const auto& record : book) members.push_back(record.id);
  return followed_members(raft::make_configuration(marked_to_vote(book)), members);
}

/// As a rule, the group that founded the directory. A program with only apps uses a shard.
group_entry_ptr reference_of(const peer_table& nodes, const local_groups& groups,
                             const cluster_directory& cluster) {
  if (auto oldest = groups.find(nodes.oldest_group())) return oldest;
  group_entry_ptr first;
  cluster.read([&](const placement::directory& state) {
    for (const auto& [name, app] : state.apps) {
      if (first || app.is_kind()) continue;
      first = groups.find(codec::shard_group_name(name, 0, app.shard_count));
    }
    for (auto next = state.groups.begin(); !first && next != state.groups.end(); ++next) {
      if (state.is_kind(next->second.app)) first = groups.find(next->first);
    }
  });
  return first;
}

placement::node_list unreachable_members(const node_facts& facts,
                                         const raft::configuration& peers) {
  auto members = peers.members();
  std::erase_if(members,
                [&](auto id) { return id == facts.self || facts.nodes->is_connected(id); });
  return members;
}

placement::node_list nodes_to_follow(const peer_table& nodes) {
  auto members = nodes.nodes_of_groups();
  const auto of_directory = nodes.configuration_of(placement::directory_group);
  std::erase_if(members, [&](raft::node_id id) {
    return !of_directory.contains(id) && is_away_since_rescue(nodes, id);
  });
  return members;
}

}  // namespace

bool is_away_since_rescue(const peer_table& nodes, raft::node_id id) {
  const auto rescued = nodes.rescues().made;
  if (rescued.given_up.empty() || nodes.is_connected(id)) return false;
  const auto known = nodes.remembered();
  const auto node = known.find(id);
  return node != known.end() && rescued.names({id, node->second.birth});
}

bool prepare_directory(const node_facts& facts, const local_groups& groups,
                       const cluster_directory& cluster, raft::group_id group,
                       const raft::configuration& from, const raft::configuration& to) {
  const auto& before = followed_voters(from);
  const auto& after = followed_voters(to);
  if (before == after || cluster.mode() != placement::placement_mode::disabled) return true;
  if (!facts.nodes->founding_of(placement::directory_group).is_founded) return true;
  const auto reference = reference_of(*facts.nodes, groups, cluster);
  if (!reference || reference->id() != group) return true;

  const auto validity = facts.tick * facts.election_timeout_ticks * announcement_timeouts;
  facts.nodes->announce({before, after, clock::now() + validity});
  const auto of_directory = facts.nodes->configuration_of(placement::directory_group);
  const auto all = followed_members(to, of_directory.members());
  return may_change_voters(before, after, of_directory, unreachable_members(facts, all));
}

directory_follower::directory_follower(const cluster_parts& node,
                                       std::shared_ptr<local_backend> backend,
                                       std::shared_ptr<neighbours> others)
    : facts_(node.facts),
      groups_(node.groups),
      cluster_(node.cluster),
      is_restoring_(node.is_restoring),
      backend_(std::move(backend)),
      others_(std::move(others)) {}

void directory_follower::serve() {
  others_->serve(
      follower_part, [weak = weak_from_this()](const raft::bytes& request, completion done) {
        const auto self = weak.lock();
        if (!self) return respond_with(done, {});
        if (request.view().empty()) return self->send_wanted(std::move(done));
        const auto book = codec::decode_book(request.view());
        if (book) return self->take_step(*book, std::move(done));
        done(raft::unexpected(error{error_code::invalid_argument, book.error().what, {}}));
      });
}

group_entry_ptr directory_follower::reference() const {
  return reference_of(*facts_->nodes, *groups_, *cluster_);
}

raft::configuration directory_follower::wanted_members(
    const raft::configuration& of_reference) const {
  const auto& nodes = *facts_->nodes;
  const auto& voters = followed_voters(of_reference);
  const auto announced = nodes.voters_after(voters, clock::now());
  auto followed = followed_members(of_reference, nodes_to_follow(nodes), announced);
  // An operator's change is announced, and a restore's is not. With one voter, the directory would
  // acknowledge changes from one disk, and be lost with the restoring node.
  const bool is_announced = !announced.empty() && announced != voters;
  if (is_announced || (voters.size() > 1 && !*is_restoring_)) return followed;
  return keeping_voters(followed, of_reference, nodes.configuration_of(placement::directory_group));
}

std::optional<raft::configuration> directory_follower::unrecorded_members(
    raft::group_id reference, const raft::configuration& peers) const {
  std::optional<raft::configuration> members;
  if (*is_restoring_) return {};
  cluster_->read([&](const auto& state) { members = members_to_record(state, reference, peers); });
  return members;
}

bool directory_follower::is_behind() const {
  const auto& nodes = *facts_->nodes;
  if (!nodes.founding_of(placement::directory_group).is_founded || !can_follow()) return false;
  const auto group = reference();
  const auto peers = group ? nodes.configuration_of(group->id()) : raft::configuration{};
  return !peers.voters.empty() &&
         (wanted_members(peers) != nodes.configuration_of(placement::directory_group) ||
          unrecorded_members(group->id(), peers));
}

bool directory_follower::can_follow() const {
  if (cluster_->mode() != placement::placement_mode::disabled) return false;
  const auto& nodes = *facts_->nodes;
  if (!nodes.founding_of(placement::directory_group).is_founded) {
    // It is about to be founded, perhaps with the members from before a change.
    return groups_->find(nodes.oldest_group()) && nodes.founding_waits_for().empty();
  }
  const auto peers = nodes.configuration_of(placement::directory_group);
  const auto away = unreachable_members(*facts_, peers);
  // A node that the directory has yet to add knows no voters.
  return reference() && (peers.voters.empty() || raft::has_quorum_without(peers, away));
}

void directory_follower::follow(std::function<void(bool)> done) const {
  ask_all({}, [done = std::move(done)](auto progress) { done(progress == has_followed); });
}

/// `done` gets the first response that is not empty, or else an empty one.
void directory_follower::ask_all(const std::string& request, responded done) const {
  auto peers = others_->others();
  std::erase_if(peers, [](const auto& peer) { return !peer.is_connected; });
  const actors::gather<responded> waiting(
      [](const responded& unanswered) {
        if (unanswered) unanswered({});
      },
      std::move(done));
  const auto receive = [waiting](const result& r) {
    if (!r || r->data.view().empty()) return;
    const auto first = waiting.update([](responded& then) { return std::exchange(then, nullptr); });
    if (first) first(r->data.view());
  };
  const raft::bytes payload{std::string(request)};
  for (const auto& peer : peers) {
    others_->ask(peer.node, follower_part, payload, facts_->tick * facts_->election_timeout_ticks,
                 receive);
  }
  others_->answer(follower_part, payload, receive);
}

void directory_follower::send_wanted(completion done) const {
  auto send = [self = shared_from_this()](const group_status& status, const completion& reply) {
    const auto& peers = status.core.peers;
    const bool is_changing = !status.core.peers_applied || (peers.is_joint() && peers.auto_leave);
    if (is_changing) return respond_with(reply, {});
    const auto wanted = self->wanted_members(peers);
    auto book = self->facts_->nodes->book_of(wanted.members());
    mark_to_vote(book, wanted.voters);
    const auto follow = [self, reply, request = codec::encode_book(book)] {
      self->ask_all(request, [reply](std::string_view progress) { respond_with(reply, progress); });
    };
    const auto members = self->unrecorded_members(status.id, peers);
    if (!members) return follow();
    self->cluster_->propose(placement::set_members{*members}, std::nullopt,
                            [follow](const directory_result& /*asked again*/) { follow(); });
  };
  as_leader_of(reference(), std::move(done), std::move(send));
}

void directory_follower::take_step(const codec::address_book& book, completion done) const {
  auto step = [self = shared_from_this(), book](const group_status& status,
                                                const completion& reply) {
    if (self->cluster_->mode() != placement::placement_mode::disabled) {
      return respond_with(reply, has_followed);
    }
    const auto& facts = *self->facts_;
    placement::node_list connected{facts.self};
    for (const auto& peer : self->others_->others()) {
      if (peer.is_connected) connected = placement::with(std::move(connected), peer.node);
    }
    auto next =
        next_following_step(members_in(book), status.core, connected, facts.core.promotion_lag_max);
    if (next.change.changes.empty()) {
      return respond_with(reply, next.is_done ? has_followed : is_following);
    }
    for (auto& each : next.change.changes) {
      if (status.core.peers.contains(each.id)) continue;
      // This node may not be in the group that has added the new one.
      facts.nodes->learn_of({*std::ranges::find(book, each.id, &codec::member_record::id)});
      each.address = facts.address_of(each.id);
    }
    self->backend_->change(status.name, std::move(next.change),
                           facts.tick * facts.election_timeout_ticks, false,
                           [reply](const result&) { respond_with(reply, is_following); });
  };
  as_leader_of(groups_->find(placement::directory_group), std::move(done), std::move(step));
}

}  // namespace troupe::groups
