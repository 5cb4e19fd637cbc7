#include "groups/member/membership_changes.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "actors/applying/own_entries.hpp"
#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "codec/configuration_context.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "groups/member/staged_change.hpp"
#include "groups/peers/next_book.hpp"
#include "groups/replicas/problems.hpp"
#include "raft/promotion.hpp"

namespace troupe::groups {
namespace {

/// For the log: "node 4 becomes a voter, node 2 leaves". Empty if only addresses change.
std::string describe_change(const raft::configuration_change& change) {
  std::string text;
  for (const auto& [kind, id] : change.changes) {
    if (kind == raft::change_kind::update) continue;
    text += (text.empty() ? "node " : ", node ") + to_string(id);
    if (kind == raft::change_kind::remove) {
      text += " leaves";
    } else {
      text += kind == raft::change_kind::add_voter ? " becomes a voter" : " becomes a learner";
    }
  }
  return text;
}

/// The entry that ends a joint configuration has no context, so a stored state or a snapshot may
/// still have the addresses of the voters that left. They must not return to the peer table.
raft::bytes of_members(const raft::bytes& context, const raft::configuration& peers) {
  auto carried = codec::decode_context(context.view());
  if (!carried) return context;
  std::erase_if(carried->book, [&](const auto& record) { return !peers.contains(record.id); });
  return raft::bytes(codec::encode_context(*carried));
}

}  // namespace

membership_changes::membership_changes(replica_parts& replica, cluster_agreement& agreement,
                                       const membership_watch& membership, replica_status& status)
    : replica_(replica),
      agreement_(agreement),
      membership_(membership),
      status_(status),
      plan_(replica.node.placement ? replica.node.placement->plan_for(replica.spec) : nullptr) {}

// ---- requests ----------------------------------------------------------------------------------

void membership_changes::transfer(transfer_request&& r) {
  if (!membership_.is_member()) return r.done->fail(membership_.rejection());
  const auto started = replica_.core->transfer_leadership(r.to);
  if (!started) return decline(std::move(r), started.error());
  status_.transfer_started();
  r.done->answer(response{});
}

void membership_changes::decline(transfer_request&& r, const raft::refusal& why) const {
  switch (why.code) {
    case raft::refusal_code::not_leader:
      return r.done->decline(why.leader);
    case raft::refusal_code::unknown_peer:
      return r.done->fail(
          error_code::unknown_peer,
          "node " + to_string(r.to) + " is not a member of group '" + replica_.spec.name + "'");
    case raft::refusal_code::not_a_voter:
      return r.done->fail(error_code::invalid_argument,
                          "node " + to_string(r.to) + " is a learner and cannot lead");
    default:
      return r.done->fail(error_code::overloaded, "another transfer or change is in progress");
  }
}

raft::expected<raft::proposed, raft::refusal> membership_changes::propose(
    const raft::configuration_change& change) {
  if (agreement_.ensure_floor()) return replica_.core->propose_configuration(change);
  return raft::unexpected(raft::refusal{raft::refusal_code::change_pending, {}, {}, {}});
}

void membership_changes::change(change_request&& r) {
  auto& core = *replica_.core;
  const auto& group = replica_.spec.name;
  if (!membership_.is_member()) return r.done->fail(membership_.rejection());
  if (auto why = plan_ ? plan_->objection_to(r.wanted, core) : error{};
      why.code != error_code::ok) {
    return r.done->fail(std::move(why));
  }
  const auto stage = staged(r.wanted, core.peers(), to_vote_);
  raft::configuration_change wanted{
      .transition = stage.first.transition, .changes = {}, .context = {}};
  for (const auto& c : stage.first.changes) wanted.changes.push_back({c.kind, c.id});
  // On a follower, or without a valid result, the core rejects the change below.
  if (const auto target = raft::next_configuration(core.peers(), wanted);
      target && replica_.leads()) {
    for (const auto& c : r.wanted.changes) {
      auto why = misfit_of(c, core.peers(), group);
      if (why.code != error_code::ok) return r.done->fail(std::move(why));
    }
    auto book = book_after(r.wanted, target->members(), *replica_.facts().nodes,
                           system_now<std::chrono::microseconds>());
    if (!book) return r.done->fail(error_code::invalid_argument, book.error());
    wanted.context = context_of(*std::move(book), stage.to_vote, former_voters(*target, r.wanted));
  }
  if (!gate_.admit(core, wanted, r)) return;

  const auto before = core.peers();
  const auto at = propose(wanted);
  if (!at) return decline(std::move(r), at.error());
  if (replica_.entry && closes_group(r.wanted, before, core.peers())) {
    replica_.entry->set_demoted_voters(before.voters);
  }
  actors::log_as(replica_.spec.routine(), "group {}: changing its members at index {}", group,
                 to_string(at->first));
  if (stage.is_unfinished) {
    return r.done->fail(
        error_code::not_caught_up,
        "group '" + group + "': the new voters are still catching up; try again later");
  }
  replica_.complete_when_applied(*at, r.deadline, std::move(r.done));
}

void membership_changes::decline(change_request&& r, const raft::refusal& why) const {
  const auto& group = replica_.spec.name;
  switch (why.code) {
    case raft::refusal_code::not_leader:
      return r.done->decline(why.leader);
    case raft::refusal_code::invalid_change:
      return r.done->fail(error_code::invalid_argument, "changes: " + why.why);
    case raft::refusal_code::not_caught_up:
      return r.done->fail(
          error_code::not_caught_up,
          "group '" + group + "': " + promotion_obstacle(replica_.core->status(), r.wanted));
    default:
      return r.done->fail(
          error_code::change_pending,
          "group '" + group + "': another membership change or leadership transfer is in progress");
  }
}

// ---- the leader's own steps --------------------------------------------------------------------

void membership_changes::look_soon() {
  next_plan_step_ = {};
  is_on_every_node_ = plan_ && replica_.spec.is_shard() && plan_->is_on_every_node();
}

void membership_changes::update(clock::time_point now) {
  gate_.resume(*replica_.core, replica_.spec.name, now,
               [this](change_request&& r) { change(std::move(r)); });
  promote_learner(now);
  follow_plan(now);
}

clock::time_point membership_changes::next_deadline(clock::time_point next_tick) const {
  auto deadline = gate_.is_holding() ? next_tick : clock::time_point::max();
  if (!replica_.leads()) return deadline;
  if (plan_) deadline = std::min(deadline, next_plan_step_);
  return to_vote_.empty() ? deadline : std::min(deadline, next_promotion_);
}

/// Thesis §4.2.1: a new voter with an empty log could block every commit. So a node is added as a
/// learner, and the leader promotes it once it has caught up.
void membership_changes::promote_learner(clock::time_point now) {
  if (to_vote_.empty() || !replica_.leads() || now < next_promotion_) return;
  auto& core = *replica_.core;
  const auto& facts = replica_.facts();
  next_promotion_ = now + facts.heartbeat();
  if (plan_ && plan_->is_in_force()) return;  // then the plan decides who votes
  const auto ready = raft::next_to_vote(core.status(), to_vote_, facts.core.promotion_lag_max);
  if (!gate_.may_promote(core, ready)) return;
  auto others = to_vote_;
  std::erase(others, ready);
  const auto at = propose({.transition = raft::joint_transition::automatic,
                           .changes = {{raft::change_kind::add_voter, ready}},
                           .context = context_of(facts.nodes->book_of(core.peers().members()),
                                                 others, former_voters(core.peers()))});
  if (!at) return;
  actors::log_as(replica_.spec.routine(),
                 "group {}: node {} has caught up; promoting it to voter at index {}",
                 replica_.spec.name, to_string(ready), to_string(at->first));
}

void membership_changes::pause_plan_until(clock::time_point time) {
  next_plan_step_ = time;
  plan_->pause();
}

void membership_changes::follow_plan(clock::time_point now) {
  if (!plan_ || now < next_plan_step_) return;
  auto& core = *replica_.core;
  const auto& facts = replica_.facts();
  const auto& group = replica_.spec.name;
  if (!replica_.leads() || !plan_->is_in_force()) return pause_plan_until(clock::time_point::max());
  // A faulty leader waits: the replicas that it would drop may be the only ones with usable data.
  if (is_out_of_service(replica_.monitor->state())) {
    return pause_plan_until(now + facts.election_timeout());
  }

  auto step = plan_->next_step(core, generation_, now);
  next_plan_step_ = step.next_at;
  if (!step.transfer_to.is_none()) {
    actors::log_as(replica_.spec.routine(),
                   "group {}: this node is to stop voting; transferring leadership to node {}",
                   group, to_string(step.transfer_to));
    if (core.transfer_leadership(step.transfer_to)) status_.transfer_started();
  }
  if (!step.change) return;
  const auto target = raft::next_configuration(core.peers(), *step.change);
  if (!target) return;
  auto book = facts.nodes->book_of(target->members());
  for (auto& record : book) {
    // This node may know a new one only from --members, and so overtake the request that adds it.
    // Without a new timestamp, the others would expect the data that it had before a removal.
    if (replica_.spec.id == codec::directory_group && !core.peers().contains(record.id) &&
        !facts.nodes->is_in_a_group(record.id)) {
      record.added = time_of_addition(system_now<std::chrono::microseconds>(), record.added);
    }
  }
  step.change->context = context_of(std::move(book), {}, former_voters(*target), step.generation);
  const auto at = propose(*step.change);
  if (const auto text = describe_change(*step.change); at && !text.empty()) {
    actors::log_as(replica_.spec.routine(), "group {}: {} at index {}", group, text,
                   to_string(at->first));
  }
}

// ---- what configuration entries carry ----------------------------------------------------------

closure::voters membership_changes::former_voters(const raft::configuration& target,
                                                  const codec::membership_request& asked) const {
  const auto& peers = replica_.core->peers();
  // A new group has no level for a moment.
  const auto level = std::max(agreement_.level(), replica_.facts().nodes->agreed());
  const bool closes =
      supports(level, codec::feature::closed_groups) && closes_group(asked, peers, target);
  return replica_.closure.after(peers, target, closes);
}

raft::bytes membership_changes::context_of(codec::address_book book,
                                           const std::vector<raft::node_id>& to_vote,
                                           closure::voters former_voters,
                                           codec::generation generation) const {
  const auto& facts = replica_.facts();
  mark_to_vote(book, to_vote);
  // Storage IDs tell the members whose votes to count. Without them, a member that has never
  // connected to a node could not tell it from a successor with the same ID and an empty disk.
  tell_births(book, *facts.nodes, facts.self, facts.birth);
  // A snapshot keeps only the newest context, so no entry may carry an older generation.
  generation = std::max(generation, generation_);
  return raft::bytes(codec::encode_context(
      {std::move(book), generation.term, generation.index, std::move(former_voters)}));
}

raft::bytes membership_changes::context_of_survivors(const raft::configuration& peers) {
  std::erase_if(to_vote_, [&](raft::node_id id) { return !peers.is_learner(id); });
  return context_of(replica_.facts().nodes->book_of(peers.members()), to_vote_, {});
}

void membership_changes::loaded(const actors::loaded_member& stored) {
  const raft::bytes context(
      stored.data->own_view()->get(actors::address_book_key).value_or(std::string{}));
  read_generation(context);
  replica_.closure.loaded();
  applied({stored.data->point().peers, context});
  if (const auto newer = codec::decode_context(stored.unapplied_context.view())) {
    replica_.closure.appended(newer->former_voters);
  }
  look_soon();
}

/// Thesis §4.1: a configuration is in force as soon as it is in the log, so new members must be
/// reachable from then on.
void membership_changes::appended(const raft::entries& entries) {
  for (const auto& e : entries) {
    if (e->type != raft::entry_type::configuration) continue;
    if (const auto former = read_addresses(e->data)) replica_.closure.appended(*former);
  }
}

void membership_changes::committed(const raft::entries& entries) {
  for (const auto& e : entries) {
    if (e->type == raft::entry_type::configuration) read_generation(e->data);
  }
}

void membership_changes::applied(const actors::reconfigured& entry) {
  if (const auto former = read_addresses(of_members(entry.book, entry.peers))) {
    replica_.closure.applied(*former);
  }
  std::erase_if(to_vote_, [&](raft::node_id id) { return !entry.peers.is_learner(id); });
  replica_.facts().nodes->follow(replica_.spec.id, entry.peers);
  agreement_.report();
  if (replica_.entry) {
    auto demoted = replica_.entry->demoted_voters();
    std::erase_if(demoted, [&](raft::node_id id) {
      return !entry.peers.is_learner(id) && !std::ranges::contains(entry.peers.learners_next, id);
    });
    replica_.entry->set_demoted_voters(std::move(demoted));
  }
  if (replica_.spec.gate) {
    replica_.spec.gate->configured(raft::make_configuration(replica_.clock_voters(entry.peers)));
  }
}

std::optional<closure::voters> membership_changes::read_addresses(const raft::bytes& context) {
  auto carried = codec::decode_context(context.view());
  if (!carried) return std::nullopt;  // as in the entry that ends a joint configuration
  auto& book = carried->book;
  const auto& facts = replica_.facts();
  // This node may have moved since it was added, so it keeps its own address.
  for (auto& record : book) {
    if (record.id != facts.self || record.address.empty()) continue;
    record.address = facts.address_of(facts.self);
  }
  facts.nodes->learn_of(as_read_by(book, facts.self, facts.birth), replica_.spec.id);
  to_vote_ = marked_to_vote(book);
  return carried->former_voters;
}

void membership_changes::read_generation(const raft::bytes& context) {
  if (const auto carried = codec::decode_context(context.view())) {
    generation_ = std::max(generation_, {carried->generation_term, carried->generation_index});
  }
}

}  // namespace troupe::groups
