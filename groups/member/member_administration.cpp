// What operators ask of a member: its state, leadership elsewhere, other members.

#include <algorithm>
#include <chrono>

#include "actors/fsm_caller.hpp"
#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "codec/configuration_context.hpp"
#include "groups/member/member.hpp"
#include "groups/member/staged_change.hpp"
#include "groups/peers/next_book.hpp"
#include "groups/replicas/problems.hpp"
#include "raft/promotion.hpp"

namespace troupe::groups {

using actors::send;

/// To the leader, who alone can do it. What another node passed on goes no further.
template <class Forward, class Request>
void member::pass_on(Request&& r, raft::node_id leader) {
  if (r.may_forward) return send(node_.forwarder, Forward{spec_.name, leader, std::move(r)});
  r.done->fail(error_code::not_leader, "this node is not the leader of '" + spec_.name + "'",
               node_.facts->address_of(leader));
}

// ---- leadership --------------------------------------------------------------------------------

void member::transfer(transfer_request&& r) {
  if (!membership_.is_member()) return r.done->answer(raft::unexpected(not_a_member()));
  const auto asked = core_->transfer_leadership(r.to);
  if (!asked) return refuse_transfer(std::move(r), asked.error());
  story_->hands_over(true);
  r.done->answer(response{});
}

void member::refuse_transfer(transfer_request&& r, const raft::refusal& why) {
  switch (why.code) {
    case raft::refusal_code::not_leader:
      return pass_on<forward_transfer>(std::move(r), why.leader);
    case raft::refusal_code::unknown_peer:
      return r.done->fail(
          error_code::unknown_peer,
          "node " + to_string(r.to) + " is not a member of group '" + spec_.name + "'");
    case raft::refusal_code::not_a_voter:
      return r.done->fail(error_code::invalid_argument,
                          "node " + to_string(r.to) + " is a learner and cannot lead");
    default:
      return r.done->fail(error_code::overloaded, "another transfer or change is in progress");
  }
}

void member::refuse_while_loading(transfer_request&& r) {
  refuse_transfer(std::move(r), raft::refusal{});
}

/// Who was asked before and lost touch, or its leadership, may never answer.
void member::tell_of_leader(raft::node_id leader) {
  const auto former = last_leader_.replace(leader);
  if (former.id().is_none()) {
    send(node_.registry, group_settled{spec_.id});
  } else if (former.id() != leader) {
    send(node_.forwarder, leader_changed{spec_.name, leader, former.is_gone()});
  }
}

// ---- members -----------------------------------------------------------------------------------

/// What speaks against one change, seen from the present members. Only who is added comes with an
/// address: by it "add" differs from "promote" and "demote".
error member::objection_to(const codec::wanted_change& c) const {
  const auto& peers = core_->peers();
  const auto who = "node " + to_string(c.id);
  if (c.address.empty() && !peers.contains(c.id)) {
    return {error_code::unknown_peer, who + " is not a member of group '" + spec_.name + "'", {}};
  }
  const bool adds_learner = c.kind == raft::change_kind::add_learner && !c.address.empty();
  if (adds_learner && peers.is_voter(c.id)) {
    return {error_code::invalid_argument,
            "changes: " + who + " is already a voter of group '" + spec_.name +
                "'; use demote to make it a learner",
            {}};
  }
  return {};
}

void member::change(change_request&& r) {
  if (!membership_.is_member()) return r.done->answer(raft::unexpected(not_a_member()));
  if (auto why = reconciler_.objection_to(r.wanted, *core_); why.code != error_code::ok) {
    return r.done->fail(why.code, std::move(why.message));
  }
  const auto step = staged(r.wanted, core_->peers(), to_vote_);
  raft::configuration_change wanted{
      .transition = step.first.transition, .changes = {}, .context = {}};
  for (const auto& c : step.first.changes) wanted.changes.push_back({c.kind, c.id});
  const auto target = raft::next_configuration(core_->peers(), wanted);
  if (target && core_->soft().role == raft::role::leader) {
    for (const auto& c : r.wanted.changes) {
      auto why = objection_to(c);
      if (why.code != error_code::ok) return r.done->fail(why.code, std::move(why.message));
    }
    auto book = book_after(r.wanted, target->members(), *node_.facts->nodes,
                           system_now<std::chrono::microseconds>());
    if (!book) return r.done->fail(error_code::invalid_argument, book.error());
    wanted.context = context_of(*std::move(book), step.to_vote);
  }
  const auto prepare = [this](const raft::configuration& next) {
    return node_.prepare_directory(node_, spec_.id, core_->peers(), next);
  };
  if (!gate_.admit(*core_, wanted, r, prepare)) return;
  const auto at = core_->propose_configuration(wanted);
  if (!at) return refuse_change(std::move(r), at.error());
  actors::log_info("group {}: changing its members at index {}", spec_.name, to_string(at->first));
  if (step.is_unfinished) {
    return r.done->fail(
        error_code::not_caught_up,
        "group '" + spec_.name + "': the new voters are still catching up; try again later");
  }
  r.done->if_dropped(std::make_shared<const error>(
      error{error_code::outcome_unknown, "the member was restarted", {}}));
  actors::expect_applied expected{at->first, at->term, {}};
  expected.proposals.push_back({r.deadline, std::move(r.done)});
  send(*fsm_caller_, std::move(expected));
}

/// It carries at least the generation that the group has recorded.
raft::bytes member::context_of(codec::address_book book, const std::vector<raft::node_id>& to_vote,
                               placement::generation generation) const {
  const auto& facts = *node_.facts;
  mark_to_vote(book, to_vote);
  // Programs that know only the first level would take a birth for the time of an addition.
  if (level_.level() >= codec::group_level::second) {
    tell_births(book, *facts.nodes, facts.self, facts.birth);
  }
  generation = std::max(generation, reconciler_.recorded());
  return raft::bytes(codec::encode_context({std::move(book), generation.term, generation.index}));
}

/// Learners that were added to vote do so without being asked again.
void member::promote_learner(clock::time_point now) {
  const bool leads = core_->soft().role == raft::role::leader;
  if (to_vote_.empty() || !leads || now < look_at_learners_at_) return;
  look_at_learners_at_ = now + node_.facts->heartbeat_ticks * node_.facts->tick;
  if (reconciler_.desired()) return;
  const auto ready =
      raft::next_to_vote(core_->status(), to_vote_, node_.facts->core.promotion_lag_max);
  const auto prepare = [this](const raft::configuration& next) {
    return node_.prepare_directory(node_, spec_.id, core_->peers(), next);
  };
  if (!gate_.may_promote(*core_, ready, prepare)) return;
  // Its voice counts from here on, so all are told whose it is: whoever never met this node would
  // take one that has lost its data for it.
  auto others = to_vote_;
  std::erase(others, ready);
  auto book = node_.facts->nodes->book_of(core_->peers().members());
  const auto at = core_->propose_configuration({.transition = raft::joint_transition::automatic,
                                                .changes = {{raft::change_kind::add_voter, ready}},
                                                .context = context_of(std::move(book), others)});
  if (!at) return;
  actors::log_info("group {}: node {} has caught up; promoting it to voter at index {}", spec_.name,
                   to_string(ready), to_string(at->first));
}

namespace {

std::string described(const raft::configuration_change& change) {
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

}  // namespace

void member::reconcile(clock::time_point now) {
  if (now < reconciler_.next_look()) return;
  // Older programs cannot read a generation. The group's level is being raised already.
  const bool may_act =
      core_->soft().role == raft::role::leader && level_.level() >= codec::group_level::third;
  const auto group = may_act ? reconciler_.desired() : std::nullopt;
  if (!group) return reconciler_.rest();
  // The replicas that it would drop may be the only ones with a usable state.
  if (is_out_of_service(monitor_->state())) {
    return reconciler_.rest_until(now + node_.facts->election_timeout_ticks * node_.facts->tick);
  }

  auto action = reconciler_.decide(*core_, *group, now);
  if (const auto* leaving = std::get_if<reconciler::hand_over>(&action)) {
    actors::log_info("group {}: this node is to stop voting; transferring leadership to node {}",
                     spec_.name, to_string(leaving->to));
    if (core_->transfer_leadership(leaving->to)) story_->hands_over(true);
  } else if (auto* change = std::get_if<raft::configuration_change>(&action)) {
    const auto target = raft::next_configuration(core_->peers(), *change);
    if (!target) return;
    change->context =
        context_of(node_.facts->nodes->book_of(target->members()), {}, group->generation);
    const auto at = core_->propose_configuration(*change);
    if (const auto text = described(*change); at && !text.empty()) {
      actors::log_info("group {}: {} at index {}", spec_.name, text, to_string(at->first));
    }
  }
}

void member::refuse_change(change_request&& r, const raft::refusal& why) {
  switch (why.code) {
    case raft::refusal_code::not_leader:
      return pass_on<forward_change>(std::move(r), why.leader);
    case raft::refusal_code::invalid_change:
      return r.done->fail(error_code::invalid_argument, "changes: " + why.why);
    case raft::refusal_code::not_caught_up:
      return r.done->fail(
          error_code::not_caught_up,
          "group '" + spec_.name + "': " + promotion_obstacle(core_->status(), r.wanted));
    default:
      return r.done->fail(error_code::change_pending,
                          "group '" + spec_.name +
                              "': another membership change or leadership transfer is in progress");
  }
}

void member::refuse_while_loading(change_request&& r) {
  refuse_change(std::move(r), raft::refusal{});
}

/// Whom the group had when it was last here.
void member::follow_book(const persistence::group_state& data) {
  const auto told = data.own_view()->get(actors::address_book_key);
  const raft::bytes context(told.value_or(std::string{}));
  reconciler_.committed(context);
  reconfigured({data.point().peers, context});
}

/// New members are reachable as soon as their entry is in the log: they take part from then on.
void member::meet_new_members(const raft::entries& appended) {
  for (const auto& e : appended) {
    if (e->type == raft::entry_type::configuration) read_book(e->data);
  }
}

void member::read_book(const raft::bytes& context) {
  auto carried = codec::decode_context(context.view());
  if (!carried) return;  // leaving a joint phase brings no news of addresses
  auto& book = carried->book;
  const auto& facts = *node_.facts;
  // Where this node is it knows best: it may have been added with an address that it has left.
  for (auto& record : book) {
    if (record.id != facts.self || record.address.empty()) continue;
    record.address = facts.address_of(facts.self);
  }
  facts.nodes->learn_of(as_read_by(book, facts.self, facts.birth), spec_.id);
  to_vote_ = marked_to_vote(book);
}

void member::reconfigured(const actors::reconfigured& now) {
  read_book(now.book);
  std::erase_if(to_vote_, [&](raft::node_id id) { return !now.peers.is_learner(id); });
  node_.facts->nodes->follow(spec_.id, now.peers);
  founding_.report(core_);
  if (spec_.gate) spec_.gate->configured(now.peers);
}

// ---- what the log tells -------------------------------------------------------------------------

void member::tell(const story_line& line) const {
  if (line.is_warning) return actors::log_warning("group {}: {}", spec_.name, line.text);
  actors::log_info("group {}: {}", spec_.name, line.text);
}

void member::tell_of_trouble(clock::time_point now) {
  const auto& soft = core_->soft();
  if (soft.role == raft::role::leader) {
    if (!lag_.is_due(now)) return;
    const auto known = core_->status();
    if (known.transferee.is_none()) story_->hands_over(false);
    for (const auto& line : lag_.look(known, now)) tell(line);
    return;
  }
  if (!soft.leader.is_none() || !story_->is_long_without(now)) return;
  // Who waits to be added has a line of its own.
  if (!membership_.is_member() || membership_.joining_until(*core_, *node_.facts)) return;
  std::vector<raft::node_id> away;
  for (const auto node : core_->peers().members()) {
    const bool counts = core_->peers().is_voter(node) && node != node_.facts->self;
    if (counts && !node_.facts->nodes->is_connected(node)) away.push_back(node);
  }
  tell(story_->still_without(core_->peers(), away, now));
  if (core_->is_copy()) actors::log_error("{}", refusal_of_copy(origin_));
}

// ---- what others may know ----------------------------------------------------------------------

namespace {

std::vector<actors::queue_fill> queues_of(const raft::core_status& core, const group_entry& entry,
                                          const node_parts& node) {
  std::uint32_t appends = 0;
  std::uint64_t append_bytes = 0;
  for (const auto& follower : core.progress) {
    appends = std::max(appends, follower.in_flight);
    append_bytes = std::max(append_bytes, follower.in_flight_bytes);
  }
  const auto& facts = *node.facts;
  return {
      {"group_requests", entry.waiting(), facts.requests_max},
      {"group_request_bytes", entry.waiting_bytes(), facts.request_bytes_max},
      {"uncommitted_bytes", core.uncommitted_bytes, facts.core.uncommitted_bytes_max},
      {"follower_appends", appends, facts.core.append_requests_in_flight_max},
      {"follower_append_bytes", append_bytes, facts.core.append_bytes_in_flight_max},
      {"unapplied_bytes", core.unapplied_bytes, facts.core.unapplied_bytes_max},
  };
}

}  // namespace

group_status member::status(clock::time_point now) {
  group_status s;
  s.name = spec_.name;
  s.id = spec_.id;
  s.app = spec_.app;
  s.available = serving() || !node_.facts->nodes->founding_of(spec_.id).start;
  s.core.self = node_.facts->self;
  if (is_fenced()) {
    s.problems.push_back({problem_kind::conflict, why_fenced(s.core.self, fenced_by_)});
  } else if (auto problem = founding_.problem(core_)) {
    s.problems.push_back(std::move(*problem));
  }
  if (monitor_) describe_processor(*monitor_, s);
  if (!serving()) return s;
  writes_.poll(*core_);
  s.core = core_->status();
  s.core.applied = std::min(s.core.applied, applied_);  // a halted replica passes over entries
  s.level = level_.level();
  s.apply_longest = apply_times_.longest(now);
  s.leader_address = node_.facts->address_of(s.core.soft.leader);
  s.leaderless = story_->time_without(now);
  s.pending_proposals_max = node_.facts->requests_max;
  if (const auto entry = node_.groups->find(spec_.id)) {
    s.pending_proposals = entry->waiting();
    describe_difference(*entry, s);
    s.queues = queues_of(s.core, *entry, node_);
  }
  return s;
}

std::string member::not_ready() const {
  if (const auto rescuer = node_.facts->nodes->fenced_by(); !rescuer.is_none()) {
    return spec_.name + ": given up by a rescue on node " + to_string(rescuer);
  }
  const auto founding = node_.facts->nodes->founding_of(spec_.id);
  if (spec_.is_stand_in || !founding.without_processor.empty()) return {};
  if (!serving() && !founding.start) {
    const auto nodes = node_.facts->nodes->founding_waits_for();
    return spec_.name + (nodes.empty() ? ": no leader" : ": waits for " + nodes);
  }
  if (!serving()) {
    const auto entry = node_.groups->find(spec_.id);
    const auto why = entry ? held_up(*entry) : std::string{};
    return why.empty() ? spec_.name + ": loading" : why;
  }
  const auto core = core_->status();
  if (core.conflict) return spec_.name + ": " + describe(*core.conflict);
  if (membership_.status() == standing::removed) return spec_.name + ": removed";
  if (membership_.status() == standing::waits) return spec_.name + ": waits to be added";
  if (const auto entry = node_.groups->find(spec_.id)) {
    if (auto why = held_up(*entry); !why.empty()) return why;
  }
  if (core.soft.leader.is_none()) {
    if (core_->is_copy()) return spec_.name + " (a copy): no leader";
    return spec_.name + ": no leader";
  }
  if (monitor_->state() > codec::replica_state::loading) return readiness_reason(*monitor_);
  if (!reads_.has_caught_up(applied_) || core_->is_copy()) {
    return spec_.name + ": catching up";
  }
  const auto why = spec_.gate ? spec_.gate->not_ready() : std::string{};
  return why.empty() ? why : spec_.name + ": " + why;
}

}  // namespace troupe::groups
