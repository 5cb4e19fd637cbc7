#include "groups/member/member.hpp"

#include <algorithm>

#include "actors/applying/monitored_state.hpp"
#include "actors/fsm_caller.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "actors/replicator.hpp"
#include "actors/system_clock.hpp"
#include "codec/checksum.hpp"
#include "codec/session_codec.hpp"
#include "groups/member/prepared_state.hpp"
#include "groups/replicas/problems.hpp"
#include "groups/reply_gate.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/group_agreement.hpp"
#include "raft/term_runs.hpp"

namespace troupe::groups {

using actors::send;

namespace {

raft::core_options options_for(const services& node, const group_spec& spec,
                               codec::group_level level, const replica_start& start) {
  const auto& facts = *node.facts;
  auto o = facts.core;
  o.self = facts.self;
  o.election_timeout_ticks = facts.election_timeout_ticks;
  o.heartbeat_ticks = facts.heartbeat_ticks;
  o.election_priority = spec.is_stand_in ? 1 : facts.election_priority;
  o.quiesce_after_ticks = facts.quiesce_after_ticks;
  o.commit_notice_ticks = spec.followers_may_lag ? 1 : 0;
  o.reads = facts.reads;
  // A state that was lost has taken the group's level along. Once any group has agreed on one, all
  // nodes know the question.
  o.asks_what_is_committed = std::max(level, facts.nodes->agreed()) >= codec::group_level::second;
  o.first_election_needs_all = start.first_election_needs_all;
  o.may_have_lost_all = start.may_have_lost_all;
  o.origin = facts.nodes->origin_of(spec.id);
  o.seed = facts.seed ^ (spec.id.value() * 0x9e3779b97f4a7c15ULL) ^ facts.self.value();
  return o;
}

/// Differs from what any other cluster draws, as births are random.
std::uint64_t draw_lineage(const node_facts& facts, raft::group_id group, raft::term term) {
  const auto drawn = codec::checksum64(to_string(raft::node_id{facts.birth}) + "/" +
                                       to_string(group) + "/" + to_string(term));
  return std::max<std::uint64_t>(drawn, 1);
}

/// The disk's reserve is for the commands that free space.
bool may_use_reserve(const services& node, const group_spec& spec, const raft::bytes& command,
                     bool in_session, bool is_leader) {
  if (!spec.gate || !node.room->can_delete()) return false;
  if (!in_session) {
    // Leaders stop first, or a deletion would wait behind an entry that no follower takes.
    const auto space = node.room->space();
    const auto kept_bytes = actors::disk_room::reserve_of(space) / (is_leader ? 2 : 4);
    return spec.gate->frees_space(command.view()) ||
           (space.free_bytes >= kept_bytes && spec.gate->finishes_deletion(command.view()));
  }
  const auto inner = codec::decode_session(command);
  return inner && spec.gate->frees_space(inner->command.view());
}

bool needs_free_space(const services& node, const group_spec& spec, const raft::message& m) {
  const auto* append = std::get_if<raft::append_request>(&m.body);
  return append != nullptr && std::ranges::any_of(append->entries, [&](const auto& e) {
           const bool in_session = e->type == raft::entry_type::session;
           return (in_session || e->type == raft::entry_type::data) &&
                  !may_use_reserve(node, spec, e->data, in_session, false);
         });
}

}  // namespace

/// From now on the role and this member end together.
void member::keep(const char* role, const caf::actor& who) {
  host_.link(who);
  node_.roles->add(role, who);
}

/// The role ends, and this member goes on.
void member::release(const caf::actor& role) {
  host_.unlink(role);
  actors::stop(role);
}

void member::begin(actors::loaded_member loaded, replica_start start, clock::time_point now) {
  auto& system = *host_.system;
  applied_ = loaded.state->applied;
  const auto base = loaded.state->snapshot.index;
  entry_ = node_.groups->find(spec_.id);
  follow_book(*loaded.data);
  agreed(persistence::agreement_of(*loaded.data->own_view()));
  founding_.begin(std::move(start), loaded);
  compaction_.loaded(loaded.log_bytes, node_.logs);
  last_term_ = raft::term_runs(*loaded.state).last_term();
  core_.emplace(options_for(node_, spec_, level_.level(), founding_.start()),
                std::move(*loaded.state));
  founding_.report(core_);
  if (spec_.gate) {
    spec_.gate->configured(core_->peers());
    if (auto prefix = spec_.gate->cluster_key_prefix(); !prefix.empty()) {
      persistence::declare_cluster_keys(spec_.id, std::move(prefix));
    }
  }
  origin_ = node_.facts->nodes->origin_of(spec_.id);
  ticks_.emplace(now, node_.facts->tick);
  candidacy_.emplace(*node_.facts, spec_.id);
  story_.emplace(node_.facts->self, node_.facts->election_timeout_ticks * node_.facts->tick);
  story_->changed(core_->soft(), false, false, now);  // without a leader from now on
  proposal_times_.emplace(node_.figures->stages);
  const actors::member_actor self = host_.self;
  monitor_ =
      entry_ ? entry_->monitor() : std::make_shared<actors::apply_monitor>(spec_.name, spec_.id);
  loaded.data = actors::monitored_state::open(std::move(loaded.data), monitor_, node_.monitors);
  {
    const actors::spawns_as kind(actors::actor_kind::user_processor);
    processor_ = spec_.make_processor(system, loaded.data);
  }
  actors::fsm_caller_options caller{self, *processor_, node_.ticker, loaded.data, node_.fatal};
  caller.group = spec_.name;
  if (spec_.gate) {
    caller.skipped_prefix = spec_.gate->skipped_prefix();
    caller.may_apply_late = [gate = spec_.gate](const auto& entries) {
      return gate->may_apply_late(entries);
    };
  }
  caller.at_comparison = [all = node_.monitors, id = spec_.id] { all->reached_comparison(id); };
  if (entry_) caller.hold = entry_->hold();
  fsm_caller_ = actors::spawn_fsm_caller(system, std::move(caller));
  control_.emplace(processor_control::replica{node_, spec_, level_, *core_, *monitor_, *fsm_caller_,
                                              entry_.get()});
  timer_ = actors::spawn_election_timer(system, node_.ticker, self);
  // An actor that loses its last reference ends on the thread that dropped it, and can no longer
  // send. So the processor is held until it has an exit message, and runs its last hook in a turn.
  caf::actor_cast<caf::abstract_actor*>(self)->attach_functor(
      [held = *processor_](const caf::error& why) {
        if (!why) actors::stop(held);  // a link does not pass on a normal exit
      });
  keep("processor", caf::actor_cast<caf::actor>(*processor_));
  keep("fsm_caller", caf::actor_cast<caf::actor>(*fsm_caller_));
  keep("election_timer", caf::actor_cast<caf::actor>(*timer_));
  candidacy_->stand_soon(core_->peers(), now);
  fenced_by_ = node_.facts->nodes->fenced_by();
  if (is_fenced()) membership_.set_removed();
  if (entry_) {
    entry_->loaded_behind(base);
    entry_->set_takes_part(!is_fenced());
    entry_->set_lacks_data(false);
  }
  rearm();
}

void member::advance(clock::time_point now) {
  if (is_fenced()) return;
  writes_.poll(*core_);
  const bool is_stalled = candidacy_->look_at_disk(node_.writing->under_way(now));
  const bool leads = core_->soft().role == raft::role::leader;
  const bool cannot_write = node_.room->is_short() || node_.room->is_failing(now);
  const bool yields = candidacy_->yields_to_full_disk(cannot_write, leads, now);
  core_->storage_stalled(is_stalled || yields);
  if (const auto ticks = ticks_->elapsed(now); ticks > 0) core_->tick(ticks);
}

void member::arrived(actors::peer_messages& m) {
  if (is_fenced()) return;
  for (auto& message : m.messages) {
    // As if it were lost on the way: the leader sends it again until there is room.
    if (node_.room->is_spent() && needs_free_space(node_, spec_, message)) continue;
    if (founding_.is_foreign_election(message)) continue;
    if (const auto* prepared = prepared_in(message)) {
      if (may_take(message, core_->status(), level_.level())) return install(*prepared);
      actors::log_warning("group {}: ignoring a backup's state because the group has advanced",
                          spec_.name);
      continue;
    }
    if (is_healed_by(message)) {
      node_.states->distrust(spec_.id);
      if (entry_->hold()->pass(std::get<raft::install_snapshot>(message.body).point.index)) {
        actors::log_info(
            "group {}: another node has applied the entry that is blocked on this node",
            spec_.name);
      }
      return install(std::get<raft::install_snapshot>(message.body));
    }
    core_->step(std::move(message));
  }
}

void member::query(query_request&& r) {
  if (r.consistency == consistency::linearizable || is_fenced() ||
      is_out_of_service(monitor_->state())) {
    queries_.push_back(std::move(r));
    return;
  }
  actors::serve_queries now;
  now.queries.push_back({std::move(r.request), r.deadline, std::move(r.done)});
  send(*fsm_caller_, std::move(now));
}

// ---- requests ----------------------------------------------------------------------------------

void member::propose_collected(clock::time_point now) {
  if (node_.room->is_short() && core_->soft().role == raft::role::leader) {
    for (auto& r : std::exchange(proposals_, {})) {
      if (may_use_reserve(node_, spec_, r.command, r.in_session, true)) {
        proposals_.push_back(std::move(r));
        continue;
      }
      r.done->fail(error_code::disk_full, "group '" + spec_.name +
                                              "' rejects writes: the disk of node " +
                                              to_string(node_.facts->self) + " is full");
    }
  }
  std::vector<propose_request> together;
  together.reserve(proposals_.size());
  for (auto& r : std::exchange(proposals_, {})) {
    // An old leader's proposal is never stamped with a later term: it goes to the core by itself.
    // The others go together, in the order they came.
    const bool joins = !together.empty() && !r.expected_term && !together.back().expected_term &&
                       together.back().in_session == r.in_session;
    if (!joins && !together.empty()) propose_together(std::exchange(together, {}), now);
    together.push_back(std::move(r));
  }
  if (!together.empty()) propose_together(std::move(together), now);
}

void member::propose_together(std::vector<propose_request> batch, clock::time_point now) {
  std::vector<raft::bytes> commands;
  commands.reserve(batch.size());
  const bool in_session = batch.front().in_session;
  const auto steady_ms =
      static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::milliseconds{1});
  const auto now_ms =
      in_session ? stamps_.stamp(core_->soft().term, steady_ms, system_now_ms()) : 0;
  for (const auto& r : batch) {
    commands.push_back(in_session ? codec::stamped(r.command, now_ms) : r.command);
  }
  if (spec_.gate && !pass_gate(batch, commands)) return;
  const auto at = core_->propose(commands, batch.front().expected_term,
                                 in_session ? raft::entry_type::session : raft::entry_type::data);
  if (at) return accept(batch, *at, now);
  const auto code = at.error().code;
  const bool too_much =
      code == raft::refusal_code::overloaded || code == raft::refusal_code::too_large;
  if (too_much && batch.size() > 1) {
    // The batch does not fit as a whole: what fits of it is taken.
    const auto middle = batch.begin() + static_cast<long>(batch.size() / 2);
    std::vector<propose_request> tail(std::make_move_iterator(middle),
                                      std::make_move_iterator(batch.end()));
    batch.erase(middle, batch.end());
    propose_together(std::move(batch), now);
    return propose_together(std::move(tail), now);
  }
  for (auto& r : batch) decline(std::move(r), at.error());
}

/// Removes the requests that are rejected or wait in the forwarder. False: none is left.
bool member::pass_gate(std::vector<propose_request>& batch, std::vector<raft::bytes>& commands) {
  if (core_->soft().role != raft::role::leader) return true;
  const bool in_session = batch.front().in_session;
  if (in_session && spec_.gate->allows_sessions()) return true;
  const auto why = in_session ? error{error_code::invalid_argument,
                                      "group '" + spec_.name + "' does not support sessions",
                                      {}}
                              : spec_.gate->stamp(commands);
  if (why.code == error_code::ok) {
    auto* const holder = dynamic_cast<reply_gate*>(spec_.gate.get());
    for (auto& r : batch) {
      if (holder == nullptr || !holder->may_hold_reply(r.command)) continue;
      auto answer = [promised = r.done](result outcome) { promised->answer(std::move(outcome)); };
      r.done = std::make_shared<actors::promise>(
          holder->hold_reply(r.deadline, std::move(answer)),
          error{error_code::no_leader, "the member was restarted", {}});
    }
    return true;
  }
  commands.clear();
  for (auto& r : std::exchange(batch, {})) {
    if (!in_session && !spec_.gate->needs_stamp(r.command.view())) {
      commands.push_back(r.command);
      batch.push_back(std::move(r));
    } else if (why.code == error_code::no_leader) {
      decline(std::move(r), raft::refusal{});
    } else {
      r.done->fail(why.code, why.message);
    }
  }
  return !batch.empty();
}

void member::accept(std::vector<propose_request>& batch, const raft::proposed& at,
                    clock::time_point now) {
  static const auto restarted = std::make_shared<const error>(
      error{error_code::outcome_unknown, "the member was restarted", {}});
  taken(batch, at.last, now);
  actors::expect_applied expected{at.first, at.term, {}};
  expected.proposals.reserve(batch.size());
  auto index = at.first;
  for (auto& r : batch) {
    if (r.trace) traced_.appended(std::move(r.trace), index, at.term);
    index = next(index);
    r.done->if_dropped(restarted);
    expected.proposals.push_back({r.deadline, std::move(r.done)});
  }
  send(*fsm_caller_, std::move(expected));
}

void member::decline(propose_request&& r, const raft::refusal& why) {
  switch (why.code) {
    case raft::refusal_code::term_mismatch:
      return r.done->fail(error_code::term_mismatch,
                          "expected term " + to_string(*r.expected_term) +
                              ", but the leader's term is " + to_string(why.term));
    case raft::refusal_code::too_large:
      return r.done->fail(error_code::too_large, "the command has " +
                                                     std::to_string(r.command.size()) +
                                                     " bytes, which exceeds the group's limit");
    case raft::refusal_code::overloaded:
      return r.done->fail(error_code::overloaded,
                          "group '" + spec_.name + "' has too much uncommitted data");
    default:
      break;
  }
  if (r.may_forward) {
    const auto leader = why.code == raft::refusal_code::not_leader ? why.leader : raft::node_id{};
    return send(node_.forwarder, forward_proposal{spec_.name, leader, std::move(r)});
  }
  const auto address = node_.facts->address_of(why.leader);
  if (address.empty() || why.leader == node_.facts->self) {
    return r.done->fail(error_code::no_leader, "group '" + spec_.name + "' has no leader");
  }
  r.done->fail(error_code::not_leader, "this node is not the leader of '" + spec_.name + "'",
               address);
}

void member::refuse_while_loading(propose_request&& r) {
  node_.facts->nodes->requested(spec_.id, host_.system->clock().now());
  decline(std::move(r), raft::refusal{});
}

void member::refuse_while_loading(query_request&& r) {
  send(node_.forwarder, retry_query{spec_.name, std::move(r)});
}

void member::read_collected() {
  if (!queries_.empty()) retry_queries(reads_.start(*core_, std::exchange(queries_, {})));
}

void member::raise_level(clock::time_point now) {
  if (core_->soft().role != raft::role::leader || level_.level() == codec::newest_group_level)
    return;
  const auto term = core_->soft().term;
  const auto& facts = *node_.facts;
  // Once any group has a level, no node below it is admitted: nodes that are down need not be
  // asked.
  auto known = facts.nodes->agreed();
  if (spec_.is_shard()) known = std::max(known, codec::group_level::third);
  const auto wanted = level_.wanted(
      term, now, [&] { return std::max(facts.nodes->common_level(facts.level_max), known); });
  if (!wanted) return;
  const codec::agreement on{*wanted, draw_lineage(facts, spec_.id, term)};
  const std::vector<raft::bytes> entry{raft::bytes(codec::encode_agreement(on))};
  if (core_->propose(entry, term, raft::entry_type::level)) return level_.proposed(term);
  // As during a slow write. Nothing else would wake a group that is idle by then.
  level_.look_soon();
  if (const auto retry = ticks_->after(1); retry < armed_) {
    armed_ = retry;
    send(*timer_, actors::arm{retry});
  }
}

void member::agreed(const codec::agreement& on) {
  if (on.level > level_.level()) {
    actors::log_debug("group {}: now at feature level {}", spec_.name,
                      static_cast<std::uint32_t>(on.level));
  }
  level_.agreed(on.level);
  if (entry_) entry_->agreed(level_.level());
  if (spec_.gate) spec_.gate->agreed(on);
  // Not every node has a shard, so its lineage cannot identify the cluster.
  const auto lineage = spec_.is_shard() ? codec::lineage{} : codec::lineage{spec_.id, on.lineage};
  if (node_.facts->nodes->agreed(on.level, lineage)) send(node_.registry, nodes_changed{});
  reconciler_.look_soon();
  founding_.report(core_);
}

void member::clear_copy() {
  if (core_->is_copy()) return;
  origin_ = raft::log_origin::own;
  node_.facts->nodes->clear_copied(spec_.id);
  send(node_.registry, nodes_changed{});
}

// ---- effects -----------------------------------------------------------------------------------

void member::peer_lost(raft::node_id peer, clock::time_point now) {
  level_.look_soon();
  // A node that this group is not on must not end its quiescence.
  const auto leader = core_->soft().leader;
  if (!leader.is_none() && leader != peer && !core_->peers().contains(peer)) return;
  core_->unreachable(peer);
  // Also said when a link comes up. A group that has no leader need not wait for its timeout then.
  if (leader.is_none()) candidacy_->stand_soon(core_->peers(), now);
}

/// A leader whose process has ended closes its connections: there is no need to wait for its
/// silence.
void member::peer_gone(raft::node_id peer, clock::time_point now) {
  const bool has_led = core_->soft().leader == peer;
  if (has_led) core_->forget_leader();
  if (core_->soft().leader.is_none()) last_leader_.lost(peer);
  if (has_led) candidacy_->stand_soon(core_->peers(), now, peer);
}

void member::flush(clock::time_point now) {
  if (is_fenced()) {
    refuse_collected();
    carry_out(now);  // applies what is known to be committed, so that administrators can sign in
    return;
  }
  // A candidate's votes may be on their way.
  const bool stands = candidacy_->is_due(!core_->soft().leader.is_none(), now);
  if (stands && !spec_.is_stand_in && core_->soft().role != raft::role::candidate)
    core_->campaign();
  raise_level(now);
  update_membership(now);
  if (!membership_.is_member()) refuse_collected();
  tend_processor(now);
  propose_collected(now);
  read_collected();
  gate_.resume(*core_, spec_.name, now, [this](change_request&& r) { change(std::move(r)); });
  promote_learner(now);
  reconcile(now);
  reads_.check_catch_up(*core_);
  heal_another();
  tell_of_trouble(now);
  do {
    // Before entries are handed on: another thread may apply and answer them at once.
    if (!traced_.empty()) traced_.follow(core_->status());
    if (!carry_out(now)) return;
  } while (!writes_.wait(*core_));
  if (origin_ != raft::log_origin::own) clear_copy();
  export_.release();
  measure(now);
  rearm();
}

/// False: this life of the member ends.
bool member::carry_out(clock::time_point now) {
  while (core_->has_output()) {
    auto out = core_->take_output();
    if (out.soft) role_changed(*out.soft, now);
    // Appends leave before the local write: the leader persists in parallel (thesis §10.2.1).
    send_messages(std::move(out.messages));
    if (out.write && out.write->snapshot) {
      install(*out.write->snapshot);
      return false;
    }
    if (out.write) write(std::move(*out.write), now);
    fetch(out.fetches);
    want_snapshots(out.snapshots);
    reconciler_.committed(out.committed);
    if (!out.committed.empty()) send(*fsm_caller_, actors::committed{std::move(out.committed)});
    serve_reads(out.reads);
    for (const auto id : out.reads_failed) retry_queries(reads_.failed(id));
    if (out.makes_way_to) make_way(*out.makes_way_to, now);
    if (out.differs_at) {
      actors::log_critical(
          "group {}: {}. The replica has stopped and keeps its data. To return a whole cluster to "
          "earlier data, use troupectl restore",
          spec_.name, raft::describe(*core_->conflict()));
    }
  }
  return true;
}

void member::send_messages(std::vector<raft::message>&& messages) {
  std::map<raft::node_id, actors::replicate> appends;
  std::map<raft::node_id, std::vector<raft::message>> others;
  for (auto& m : messages) {
    if (std::holds_alternative<raft::install_snapshot>(m.body)) {
      send_snapshot(std::move(m));
      continue;
    }
    const bool is_append = std::holds_alternative<raft::append_request>(m.body);
    auto& queue = is_append ? appends[m.to].messages : others[m.to];
    queue.push_back(std::move(m));
  }
  for (auto& [peer, job] : appends) send(replicator_for(peer), std::move(job));
  for (auto& [peer, out] : others) {
    node_.links->send(peer, actors::outbound{spec_.id, std::move(out)});
  }
}

actors::replicator_actor& member::replicator_for(raft::node_id peer) {
  const auto found = replicators_.find(peer);
  if (found != replicators_.end()) return found->second;
  auto fresh = actors::spawn_replicator(
      *host_.system, {spec_.id, peer, node_.links, node_.log_reader, host_.self,
                      [figures = node_.figures](auto took) { figures->stages.encode.add(took); }});
  keep("replicator", caf::actor_cast<caf::actor>(fresh));
  return replicators_.emplace(peer, std::move(fresh)).first->second;
}

void member::fetch(const std::vector<raft::fetch>& wanted) {
  for (const auto& f : wanted) {
    if (f.purpose == raft::fetch_purpose::replicate) {
      if (core_->soft().role != raft::role::leader) continue;  // stepped down within this output
      send(replicator_for(f.to), f);
    } else {
      send(node_.log_reader, actors::fetch_job{spec_.id, f, host_.self});
    }
  }
}

void member::serve_reads(const std::vector<raft::read_ready>& ready) {
  for (const auto& r : ready) {
    actors::serve_queries job{r.index, {}};
    for (auto& q : reads_.ready(r)) {
      job.queries.push_back({std::move(q.request), q.deadline, std::move(q.done)});
    }
    if (!job.queries.empty()) send(*fsm_caller_, std::move(job));
  }
}

void member::retry_queries(std::vector<query_request> queries) {
  for (auto& q : queries) send(node_.forwarder, retry_query{spec_.name, std::move(q)});
}

void member::role_changed(const raft::soft_state& soft, clock::time_point now) {
  const bool leads = soft.role == raft::role::leader;
  if (!leads && candidacy_->made_way()) ++node_.figures->made_way;
  const bool votes = core_->peers().is_voter(node_.facts->self);
  if (const auto line = story_->changed(soft, votes, last_leader_.is_gone(), now)) tell(*line);
  if (leads) {
    actors::note_event(actors::event_kind::election, {}, spec_.name);
    level_.look_soon();
    reconciler_.look_soon();
  } else {
    lag_.forget();
    for (auto& [peer, replicator] : std::exchange(replicators_, {})) {
      release(caf::actor_cast<caf::actor>(replicator));
    }
    stop_sending_snapshots();
    proposal_times_->forget();
    if (!soft.leader.is_none()) {
      actors::log_debug("group {}: node {} leads in term {}", spec_.name, to_string(soft.leader),
                        to_string(soft.term));
    }
  }
  if (!soft.leader.is_none()) tell_of_leader(soft.leader);
  actors::leadership told;
  told.state.group = spec_.name;
  told.state.node = node_.facts->self;
  told.state.term = soft.term;
  told.state.is_leader = leads;
  if (const auto address = node_.facts->address_of(soft.leader); !address.empty()) {
    told.state.leader_address = address;
  }
  send(*fsm_caller_, std::move(told));
}

void member::make_way(raft::node_id successor, clock::time_point now) {
  auto why = "log write stalled for " +
             std::to_string(node_.writing->under_way(now) / std::chrono::milliseconds{1}) + " ms";
  if (node_.room->is_failing(now)) why = "the disk does not complete writes";
  if (node_.room->is_short()) why = "the disk is full";
  actors::log_warning("group {}: {}; transferring leadership to node {}", spec_.name, why,
                      to_string(successor));
  candidacy_->make_way();
  story_->hands_over(true);
}

void member::rearm() {
  auto deadline = std::min(ticks_->after(core_->ticks_until_due()), candidacy_->next());
  if (const auto until = membership_.joining_until(*core_, *node_.facts)) {
    deadline = std::min(deadline, *until);
  }
  if (node_.cluster && core_->soft().role == raft::role::leader) {
    deadline = std::min(deadline, reconciler_.next_look());
  }
  // Changes that wait for the directory must go on while the group is quiescent.
  if (gate_.is_holding()) deadline = std::min(deadline, ticks_->after(1));
  if (!to_vote_.empty() && core_->soft().role == raft::role::leader) {
    deadline = std::min(deadline, look_at_learners_at_);
  }
  if (deadline >= armed_) return;
  armed_ = deadline;
  send(*timer_, actors::arm{deadline});
}

// ---- the log writer ----------------------------------------------------------------------------

void member::write(raft::write&& w, clock::time_point now) {
  if (!w.entries.empty()) last_term_ = w.entries.back()->term;
  meet_new_members(w.entries);
  compaction_.appended(w.entries);
  actors::append_job job;
  job.group = spec_.id;
  job.mark = writes_.add(w.sequence, now);
  job.write = std::make_shared<const raft::write>(std::move(w));
  job.member = host_.self;
  send(node_.log_writer, std::move(job));
}

// ---- how long writes take ----------------------------------------------------------------------

void member::taken(const std::vector<propose_request>& batch, raft::log_index last,
                   clock::time_point now) {
  auto oldest = now;
  for (const auto& r : batch) {
    node_.figures->stages.queue.add(now - r.came);
    oldest = std::min(oldest, r.came);
  }
  proposal_times_->taken(last, batch.size(), oldest, now);
}

void member::measure(clock::time_point now) {
  writes_.measure(core_->soft().role == raft::role::leader, now, node_.figures->stages);
  proposal_times_->committed(core_->commit(), now);
}

}  // namespace troupe::groups
