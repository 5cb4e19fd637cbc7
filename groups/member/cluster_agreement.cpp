#include "groups/member/cluster_agreement.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/logging.hpp"
#include "codec/checksum.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/group_foundings.hpp"

namespace troupe::groups {
namespace {

/// Differs from the ID of any other cluster, because storage IDs are random. Never 0.
std::uint64_t draw_cluster_id(const node_facts& facts, raft::group_id group, raft::term term) {
  const auto drawn = codec::checksum64(to_string(raft::node_id{facts.birth}) + "/" +
                                       to_string(group) + "/" + to_string(term));
  return std::max<std::uint64_t>(drawn, 1);
}

}  // namespace

// ---- starting ----------------------------------------------------------------------------------

std::optional<raft::configuration> cluster_agreement::initial_members() {
  auto start = replica_.facts().nodes->founding_of(replica_.spec.id).start;
  if (!start) return std::nullopt;
  start_ = *std::move(start);
  return start_.initial;
}

void cluster_agreement::loaded(actors::loaded_member& stored) {
  data_ = stored.data;
  applied(persistence::agreement_of(*data_->own_view()));
  auto& state = *stored.state;
  // An earlier release may have stored its flags with a vote.
  if (state.last.is_none()) {
    state.snapshot.peers = start_.initial;
    state.votes_only_from = std::max(state.votes_only_from, start_.started);
  }
  if (state.snapshot.index.is_none()) logged_initial_ = state.snapshot.peers;
  origin_ = replica_.facts().nodes->origin_of(replica_.spec.id);
}

raft::core_options cluster_agreement::applied_to(raft::core_options options) const {
  options.asks_what_is_committed = true;
  options.first_election_needs_all = start_.first_election_needs_all;
  options.may_have_lost_all = start_.may_have_lost_all;
  options.origin = origin_;
  return options;
}

bool cluster_agreement::is_outdated() const {
  if (!replica_.core->peers().voters.empty()) return false;
  const auto start = replica_.facts().nodes->founding_of(replica_.spec.id).start;
  return start && *start != start_ && !start->initial.voters.empty();
}

// ---- founding ----------------------------------------------------------------------------------

/// Only initial members elect the first leader. Any other empty replica could complete a majority
/// for a candidate that has lost its data.
bool cluster_agreement::ignores(const raft::message& message) const {
  const auto* vote = std::get_if<raft::vote_request>(&message.body);
  return vote != nullptr && vote->last_index.is_none() && !start_.joins_first_election;
}

void cluster_agreement::report() const {
  if (replica_.spec.is_shard()) return;  // the directory founds it
  const auto& core = replica_.core;
  const auto keeper = replica_.node.keeper->get();
  if (!keeper || !core || core->peers().voters.empty() || core->status().last.is_none()) return;
  const auto& facts = replica_.facts();
  codec::founding derived{initial_members_of(logged_initial_)};
  auto known = facts.nodes->remembered();
  known[facts.self].birth = facts.birth;
  for (auto& each : derived.members) {
    const auto& node = known[each.id];
    each.storage = node.added == 0 && !node.removed ? node.birth : replaced_storage;
  }
  const auto own = data_->own_view();
  actors::send(*keeper, held_replica{replica_.spec.id, std::move(derived),
                                     persistence::agreement_of(*own).lineage,
                                     persistence::foundings_in(*own), core->soft().leader});
}

void cluster_agreement::propose(const found_groups& groups) {
  if (!ensure_floor()) return;
  auto& core = *replica_.core;
  // The members may have changed since the cluster keeper saw them.
  const auto state = codec::decode_founding_state(groups.entry.view());
  if (state && state->deciders && state->deciders->members != initial_members_of(core.peers())) {
    return;
  }
  // The cluster keeper repeats a proposal that is rejected or lost.
  const std::vector<raft::bytes> entry{groups.entry};
  std::ignore = core.propose(entry, core.soft().term, raft::entry_type::founding);
}

std::optional<group_problem> cluster_agreement::problem() const {
  const auto& core = replica_.core;
  const auto& nodes = *replica_.facts().nodes;
  const auto founding = nodes.founding_of(replica_.spec.id);
  const bool has_members = core && !core->peers().voters.empty();
  if (!founding.is_founded && !has_members && !founding.without_processor.empty()) {
    return group_problem{problem_kind::not_founded,
                         "the group is new, and starts once every node runs with its processor; "
                         "waiting for " +
                             node_names(founding.without_processor)};
  }
  if (!core) return std::nullopt;
  if (const auto& conflict = core->conflict()) {
    return group_problem{
        problem_kind::conflict,
        raft::describe(*conflict) + "; this replica has stopped and keeps its data",
        conflict->index, conflict->term};
  }
  const auto others = nodes.other_foundings_of(replica_.spec.id);
  if (others.empty()) return std::nullopt;
  const bool is_minority = 2 * others.size() > nodes.addresses().size();
  if (!is_minority && !core->soft().leader.is_none()) return std::nullopt;
  return group_problem{problem_kind::conflict,
                       "this replica was founded separately from that on " + node_names(others) +
                           ", and exchanges no messages with it; both keep their data"};
}

/// A voter whose reply the check after a restart needs, and whose node accepts this node's
/// connection but sends nothing. It may still be writing to a connection of this node's earlier
/// process, and it may have the only copy of a write that this node has lost.
raft::node_id cluster_agreement::blocked_voter() const {
  const auto& core = *replica_.core;
  const auto& facts = replica_.facts();
  if (!core.soft().leader.is_none()) return {};
  for (const auto id : core.peers().members()) {
    const bool is_awaited = core.peers().is_voter(id) && core.awaits_reply_of(id);
    if (!is_awaited || !facts.nodes->is_connected(id)) continue;
    // A claim lasts for an election timeout after the peer's last frame, and so may the check.
    // Looking ahead finds the silence first.
    const auto claims = facts.nodes->claims(clock::now() + facts.election_timeout() / 4);
    const auto claim = std::ranges::find(claims, id, &codec::process_claim::node);
    if (claim == claims.end() || claim->accepted_round == 0) return id;
  }
  return {};
}

void cluster_agreement::watch_replies() {
  // Longer than a peer takes to give up a dead connection.
  constexpr std::chrono::seconds report_after{10};
  const auto blocked = blocked_voter();
  replica_.core->replies_blocked(!blocked.is_none());
  if (blocked.is_none()) {
    blocked_since_.reset();
    why_blocked_.clear();
    return;
  }
  const auto now = replica_.host.system->clock().now();
  if (!blocked_since_) blocked_since_ = now;
  if (now - *blocked_since_ < report_after) return;
  auto why = "node " + to_string(blocked) +
             " accepts connections but sends nothing to this node, which does not vote without "
             "its reply; let it connect to this node, or stop it";
  if (why != why_blocked_) actors::log_warning("{}", why);
  why_blocked_ = std::move(why);
}

void cluster_agreement::flushed() {
  watch_replies();
  if (origin_ == raft::log_origin::own || replica_.core->is_copy()) return;
  origin_ = raft::log_origin::own;
  replica_.facts().nodes->clear_copied(replica_.spec.id);
  actors::send(replica_.node.registry, nodes_changed{});
}

// ---- the feature level -------------------------------------------------------------------------

codec::group_level cluster_agreement::appended_level() const {
  return proposed_in_ == replica_.core->soft().term ? std::max(level(), proposed_level_) : level();
}

bool cluster_agreement::propose_upgrade(clock::time_point now) {
  if (!replica_.leads() || level() == codec::newest_group_level) return true;
  auto& core = *replica_.core;
  const auto& facts = replica_.facts();
  const auto term = core.soft().term;
  const auto wanted = level_.wanted(term, now, [&] {
    // No node below the agreed level is admitted, so nodes that are down need not be asked for it.
    return std::max(facts.nodes->common_level(facts.level_max), facts.nodes->agreed());
  });
  if (!wanted) return true;
  const codec::agreement on{*wanted, draw_cluster_id(facts, replica_.spec.id, term)};
  const std::vector<raft::bytes> entry{raft::bytes(codec::encode_agreement(on))};
  if (!core.propose(entry, term, raft::entry_type::level)) {
    level_.look_soon();
    return false;
  }
  level_.proposed(term);
  proposed_level_ = *wanted;
  proposed_in_ = term;
  return true;
}

bool cluster_agreement::ensure_floor() {
  if (!replica_.leads() || level_.has_floor(replica_.core->soft().term)) return true;
  level_.look_soon();
  return propose_upgrade(replica_.host.system->clock().now());
}

void cluster_agreement::applied(const codec::agreement& on) {
  const auto& spec = replica_.spec;
  if (on.level > level()) {
    actors::log_debug("group {}: now at feature level {}", spec.name,
                      static_cast<std::uint32_t>(on.level));
  }
  level_.agreed(on.level);
  if (replica_.entry) replica_.entry->agreed(level());
  if (spec.gate) spec.gate->agreed(on);
  // Not every node has a shard, so a shard cannot identify the cluster.
  const auto cluster_id = spec.is_shard() ? codec::lineage{} : codec::lineage{spec.id, on.lineage};
  if (replica_.facts().nodes->agreed(on.level, cluster_id)) {
    actors::send(replica_.node.registry, nodes_changed{});
  }
  report();
}

}  // namespace troupe::groups
