#include "groups/member/member.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <utility>

#include "actors/applying/monitored_state.hpp"
#include "actors/direct.hpp"
#include "actors/fsm_caller.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/replicator.hpp"
#include "actors/system_clock.hpp"
#include "codec/prefetch.hpp"
#include "codec/raft_codec.hpp"
#include "codec/session_codec.hpp"
#include "codec/time_stamp.hpp"
#include "groups/member/command_checks.hpp"
#include "groups/replicas/problems.hpp"
#include "groups/time/clock_exchange.hpp"

namespace troupe::groups {

using actors::send;
using actors::send_direct;

namespace {

raft::core_options core_options_of(const node_facts& facts, const group_spec& spec) {
  auto options = facts.core;
  options.self = facts.self;
  options.election_timeout_ticks = facts.election_timeout_ticks;
  options.heartbeat_ticks = facts.heartbeat_ticks;
  options.election_priority = spec.is_stand_in ? 1 : facts.election_priority;
  options.quiesce_after_ticks = facts.quiesce_after_ticks;
  options.reads = facts.reads;
  options.checksum_of = codec::checksum_of;
  // Every replica draws other election timeouts, or their votes would split again and again.
  options.seed = facts.seed ^ (spec.id.value() * 0x9e3779b97f4a7c15ULL) ^ facts.self.value();
  return options;
}

/// A direct turn saves a fixed cost. A large batch gains more from running on another thread.
template <class Handle, class Message>
void send_entries(const Handle& to, Message m, std::size_t count) {
  constexpr std::size_t direct_entries_max = 64;
  count <= direct_entries_max ? send_direct(to, std::move(m)) : send(to, std::move(m));
}

actors::waiting_query waiting_query_of(query_request&& r) {
  return {.request = std::move(r.request),
          .deadline = r.deadline,
          .done = std::move(r.done),
          .after = r.after,
          .is_for_channels = r.is_for_channels};
}

}  // namespace

// ---- starting and stopping ---------------------------------------------------------------------

void member::begin(actors::loaded_member loaded, clock::time_point now) {
  const auto& facts = replica_.facts();
  const auto& spec = replica_.spec;
  const auto compacted_to = loaded.state->snapshot.index;
  replica_.applied = loaded.state->applied;
  replica_.entry = replica_.node.groups->find(spec.id);
  changes_.loaded(loaded);
  agreement_.loaded(loaded);
  snapshots_.loaded(loaded.log_bytes);
  rescue_.loaded(*loaded.state);

  replica_.core.emplace(agreement_.applied_to(core_options_of(facts, spec)),
                        std::move(*loaded.state));
  core().allow_commit_notices();
  core().allow_bundles();
  agreement_.report();
  start_gate(replica_);
  ticks_.emplace(now, facts.tick);
  status_.started(now);
  start_actors(quota_.meter(std::move(loaded.data)));
  channels_.started(now);
  notice_link_events(now);
  candidacy_.stand_soon(core().peers(), now);
  if (is_voter_of_new_shard()) announce_start();
  membership_.started();
  start_.started();
  if (const auto& entry = replica_.entry) {
    entry->loaded_behind(compacted_to);
    entry->set_takes_part(membership_.is_member());
    entry->set_lacks_data(false);
  }
  set_timer(now);
}

void member::start_actors(std::shared_ptr<persistence::group_state> data) {
  const auto& node = replica_.node;
  const auto& spec = replica_.spec;
  const auto& entry = replica_.entry;
  auto& system = *replica_.host.system;
  const actors::member_actor self = replica_.host.self;

  replica_.monitor =
      entry ? entry->monitor() : std::make_shared<actors::apply_monitor>(spec.name, spec.id);
  const auto monitored = actors::monitored_state::open(data, replica_.monitor, node.monitors);
  replica_.data = monitored;
  data = monitored;
  {
    const actors::spawns_as kind(actors::actor_kind::user_processor);
    processor_ = spec.make_processor(system, data);
  }

  actors::fsm_caller_options caller{self, processor_, node.ticker, data, node.fatal};
  caller.group = spec.name;
  caller.at_comparison = [all = node.monitors, id = spec.id] { all->reached_comparison(id); };
  connect_gate(spec, caller);
  channels_.connect(caller);
  replica_.fsm_caller = actors::spawn_fsm_caller(system, std::move(caller));
  timer_ = actors::spawn_election_timer(system, node.ticker, self);

  // An actor that loses its last reference exits on the thread that dropped it, and can no longer
  // send. So the processor is held until it has an exit message, and runs its last hook in a turn.
  caf::actor_cast<caf::abstract_actor*>(self)->attach_functor(
      [held = processor_](const caf::error& why) {
        if (!why) actors::stop(held);  // a link does not pass on a normal exit
      });
  replica_.adopt("processor", processor_);
  replica_.adopt("fsm_caller", replica_.fsm_caller);
  replica_.adopt("election_timer", timer_);
}

/// An empty replica of a shard starts only after a linearizable read of the directory, which shows
/// whether the shard has started without it.
bool member::is_voter_of_new_shard() const {
  const auto& core = *replica_.core;
  const auto& start = agreement_.start();
  return replica_.spec.is_shard() && core.soft().term.is_none() && !start.may_have_lost_all &&
         start.started.index.is_none() && core.peers().is_voter(replica_.facts().self) &&
         core.status().last.is_none();
}

/// The messages that came before this replica had loaded are lost. A commit request makes the
/// preferred voter repeat them without a timer: its pre-vote request, or its append if it leads.
void member::announce_start() {
  const auto self = replica_.facts().self;
  const auto preferred = candidacy_.preferred(core().peers());
  if (preferred == self) return candidacy_.new_voter_loaded(core().peers());
  send_messages({raft::message{self, preferred, raft::term{}, raft::commit_request{}}});
}

/// A snapshot replaces the state under the core and the processor. Instead of resetting those, the
/// replica stops serving, and restarts from disk once the snapshot is installed.
void member::install(const raft::install_snapshot& snapshot) {
  replica_.release(replica_.fsm_caller);
  replica_.release(processor_);
  stop_replicators();
  replica_.core.reset();
  if (replica_.entry) replica_.entry->set_serves(group_entry::service::none);
  permit_.forget();
  time_.forget();
  channels_.forget();
  close_batch();
  postpone_collected();
  postpone(reads_.take_all());
  postpone(lag_.clear());
  snapshots_.install(snapshot);
}

// ---- inputs ------------------------------------------------------------------------------------

void member::advance(clock::time_point now) {
  if (membership_.is_fenced()) return;
  const auto& node = replica_.node;
  if (is_dormant_) status_.was_dormant(now);
  writes_.poll(core());
  const bool is_stalled = candidacy_.look_at_disk(node.writing->under_way(now));
  const bool cannot_write = node.room->is_short() || node.room->is_failing(now);
  const bool yields = candidacy_.yields_to_full_disk(cannot_write, replica_.leads(), now);
  auto ticks = ticks_->elapsed(now);
  // A stall wakes a quiesced leader, so the time that it has slept must be counted first. Otherwise
  // it would take that time for its followers' silence and step down, which they would never
  // notice.
  if ((is_stalled || yields) && replica_.leads()) core().tick(std::exchange(ticks, 0));
  core().storage_stalled(is_stalled || yields);
  core().tick(ticks);
  // The others may have elected another leader during a suspend, which the ticks do not count.
  const bool has_leases = replica_.facts().reads == raft::read_policy::lease;
  if (has_leases && suspends_.has_jumped(read_local_time())) core().end_lease();
  if (node.link_changes->latest() != link_event_) notice_link_events(now);
}

void member::propose(std::shared_ptr<open_batch> batch) {
  close_batch();
  open_ = std::move(batch);
}

void member::query(query_request&& r) {
  if (!r.after && !r.is_barrier) pace_.queried();
  const bool needs_flush = r.consistency == consistency::linearizable || membership_.is_fenced() ||
                           is_out_of_service(replica_.monitor->state());
  if (needs_flush) return queries_.push_back(std::move(r));
  // A local read takes whatever is applied here, so Raft has no part in it.
  actors::serve_queries job;
  job.queries.push_back(waiting_query_of(std::move(r)));
  send(replica_.fsm_caller, std::move(job));
}

void member::receive(actors::peer_messages& arrived, clock::time_point now) {
  if (membership_.is_fenced()) return;
  for (auto& message : arrived.messages) {
    status_.received(message, now);
    if (std::holds_alternative<raft::timeout_now>(message.body)) {
      handed_over_by_ = message.from;
      handed_over_for_ = next(message.term);
    }
    if (std::holds_alternative<raft::commit_request>(message.body) && message.term.is_none() &&
        is_voter_of_new_shard()) {
      candidacy_.new_voter_loaded(core().peers());
    }
    // Raft tolerates lost messages, so dropping one is always safe. The sender repeats it.
    if (lacks_space_for(replica_, message) || agreement_.ignores(message)) continue;
    switch (snapshots_.examine(message)) {
      case snapshot_transfers::handling::pass_to_core:
        core().step(std::move(message));
        break;
      case snapshot_transfers::handling::install:
        return install(std::get<raft::install_snapshot>(message.body));
      case snapshot_transfers::handling::drop:
        break;
    }
  }
}

void member::applied(const actors::applied& batch, clock::time_point now) {
  status_.applied(batch.took, now);
  proposal_times_.applied(batch.index, now);
  core().applied(batch.index);
  core().set_commit_notice_ticks(replica_.data->followers_may_lag() ? 1 : 0);
  // A faulty replica reports entries that it has only passed over. It must keep them in its log,
  // to apply them once it is repaired.
  const auto& monitor = *replica_.monitor;
  replica_.applied = is_out_of_service(monitor.state())
                         ? std::min(batch.index, monitor.facts().applied)
                         : batch.index;
  snapshots_.applied(now);
  time_.applied(batch);
  channels_.applied(batch, now);
  quota_.applied();
  count_applied(replica_, now);
}

void member::notice_link_events(clock::time_point now) {
  const auto events = replica_.node.link_changes->current();
  const auto seen = std::exchange(link_event_, events.latest);
  agreement_.look_soon();  // a node that has returned may support a higher level
  for (const auto& [peer, link] : events.links) {
    if (link.changed_at > seen) link_changed(peer, link.is_connected, now);
    if (link.gone_at > seen) peer_gone(peer, now);
  }
}

void member::peer_lost(raft::node_id peer, clock::time_point now) {
  link_changed(peer, replica_.node.link_changes->current().links[peer].is_connected, now);
}

void member::link_changed(raft::node_id peer, bool is_connected, clock::time_point now) {
  core().link_changed(peer, is_connected);
  // A link that has come up may complete a majority, so there is no need to wait for the timeout.
  if (core().soft().leader.is_none()) candidacy_.stand_soon(core().peers(), now);
}

/// A process that exits closes its connections. That tells of a dead leader far sooner than the
/// election timeout, and pre-vote (thesis §9.6) makes a false alarm harmless.
void member::peer_gone(raft::node_id peer, clock::time_point now) {
  // It has handed over because it was stopping, and not because an operator wants this leader.
  if (peer == handed_over_by_) {
    handed_over_for_ = {};
    if (replica_.entry) replica_.entry->set_leads(replica_.entry->leads());
  }
  const bool was_leader = core().soft().leader == peer;
  if (was_leader) core().forget_leader();
  if (core().soft().leader.is_none() && peer == last_leader_) is_last_leader_gone_ = true;
  if (was_leader) candidacy_.stand_soon(core().peers(), now, peer);
}

void member::woken() {
  wakes_at_ = clock::time_point::max();
  snapshots_.compact_if_long();  // the log may be kept for a follower that is no longer there
  changes_.look_soon();
  start_.look_again();
}

void member::agreed(const codec::agreement& on) {
  agreement_.applied(on);
  changes_.look_soon();
}

bool member::rescue(const rescue_request& r, clock::time_point now) {
  auto forced = rescue_.decide(r);
  if (!forced) return false;
  write(*std::move(forced), now);
  r.done->answer(response{});
  return true;
}

group_status member::status(clock::time_point now) {
  if (serving()) {
    writes_.poll(core());
    // A caller that polls for an applied index must not wait for a follower that applies late.
    apply_now();
  }
  auto described = status_.describe(now);
  described.quota = quota_.status(now);
  described.channels = channels_.status(now);
  return described;
}

void member::apply_now() {
  if (replica_.applied < core().commit()) send(replica_.fsm_caller, actors::apply_now{});
}

// ---- flush -------------------------------------------------------------------------------------

void member::flush(clock::time_point now) {
  const auto waiting = ask_for_turn(now);
  const bool waits = waiting != wait::none;
  if (!waits) take_turn();
  quota_.update();
  if (membership_.is_fenced()) {
    reject_collected(membership_.rejection());
    handle_output(now);  // applies what is known to be committed, so administrators can sign in
    if (replica_.entry) replica_.entry->set_dormant(true);
    return;
  }
  campaign_if_due(now);
  if (agreement_.propose_upgrade(now)) {
    control_.follow_kind();
  } else {
    wake_by(ticks_->after(1));
  }

  // Requests reach the core only if this replica is able to complete them.
  membership_.update(changes_.may_move(), now);
  publish_service();
  if (!membership_.is_member()) reject_collected(membership_.rejection());
  const bool may_propose = agreement_.ensure_floor();
  if (may_propose) start_.leap_if_due(core());
  if (start_.holds_requests()) postpone_collected();
  if (const auto outage = control_.update(now)) divert_collected(*outage);
  if (may_propose) time_.update([this] { return channels_.note_removals(); });
  if (!waits) may_propose ? propose_collected(now) : postpone_proposals();
  if (!queries_.empty() && pace_.may_read(queries_.size(), core().peers(), now)) {
    postpone(reads_.start(core(), std::exchange(queries_, {})));
  }

  changes_.update(now);
  reads_.check_catch_up(core());
  // A read without queries, which shows how far behind the replica is.
  if (replica_.entry && replica_.entry->take_snapshot_part() && !lag_.is_waiting()) {
    postpone(reads_.start(core(), {}));
  }
  snapshots_.send_repair();
  status_.log_delays(now);

  // A log write that becomes durable meanwhile can commit entries, which is further output.
  do {
    // First, because another thread may apply the entries and complete their requests at once.
    if (!traced_.empty()) traced_.follow(core().status());
    if (!handle_output(now)) return;
  } while (!writes_.wait(core(), !traced_.empty()));

  pace_.report(now);
  permit_.update(core().commit(), waiting == wait::for_place, now);
  // This flush may have committed the last batch, or have left proposals for the next.
  if ((waits || open_) && ask_for_turn(now) == wait::none) flush_soon();
  reject_overdue(now);
  follow_read_lag(now);
  agreement_.flushed();
  start_.flushed(now);
  snapshots_.flushed();
  writes_.measure(replica_.leads(), replica_.node.figures->stages);
  proposal_times_.committed(core().commit(), now);
  set_timer(now);
}

/// Which of a shard's requests stay on this node. A learner may still be catching up. An outgoing
/// voter is not told when the joint phase ends, and a voter without a leader may have been removed.
void member::publish_service() {
  using service = group_entry::service;
  if (!replica_.entry) return;
  const auto self = replica_.facts().self;
  const auto leader = core().soft().leader;
  const bool counts = leader == self || std::ranges::count(core().peers().voters, self) > 0;
  if (!counts || replica_.spec.is_stand_in) return replica_.entry->set_serves(service::none);
  const bool is_current = !leader.is_none() && !start_.holds_requests() && !lag_.is_behind();
  const bool begins = is_current && replica_.entry->serves() != service::all;
  replica_.entry->set_serves(is_current ? service::all : service::local_reads);
  // Requests may be pausing in the forwarder.
  if (begins) send(replica_.node.forwarder, leader_changed{replica_.spec.exact_name(), leader});
}

void member::campaign_if_due(clock::time_point now) {
  if (!candidacy_.is_due(!core().soft().leader.is_none(), now)) return;
  // An election in progress gets the whole timeout, because its votes may wait for a slow disk.
  if (!replica_.spec.is_stand_in && !core().awaits_election()) core().campaign();
}

// ---- requests ----------------------------------------------------------------------------------

/// Every other group may depend on the directory, so it does not wait behind them.
batch_limiter* member::limiter() const {
  return replica_.spec.name == codec::directory_group_name ? nullptr : replica_.node.turns.get();
}

group_pace member::make_pace() const {
  const auto& spec = replica_.spec;
  const bool is_of_app = spec.is_shard() && !spec.is_of_kind;
  // The node's ticker is too coarse for this.
  return {
      spec.name == codec::directory_group_name ? nullptr : replica_.node.pace.get(),
      {spec.name, is_of_app ? codec::group_id_of(spec.app) : spec.id},
      [this](auto pause) { caf::delayed_anon_send(replica_.host.self, pause, actors::flush{}); }};
}

/// Any thread may call it.
void member::flush_soon() const {
  send(replica_.host.self, actors::flush{});
}

member::wait member::ask_for_turn(clock::time_point now) {
  const bool has_proposals = open_ || !proposals_.empty();
  if (!has_proposals || !replica_.leads() || membership_.is_fenced()) return wait::none;
  if (!pace_.may_propose(core().peers(), now)) return wait::for_pace;
  return permit_.may_propose(core().commit(), now) ? wait::none : wait::for_place;
}

/// What the group's pace does not allow yet stays in the open batch.
void member::take_turn() {
  if (!open_) return;
  if (!replica_.leads() || membership_.is_fenced()) return close_batch();
  auto taken = open_->take_up_to(pace_.allowance());
  pace_.spend(taken.cost);
  if (taken.is_last) open_.reset();
  collect(std::move(taken.proposals));
}

void member::reject_overdue(clock::time_point now) {
  const auto cutoff = open_ ? pace_.take_cutoff(now) : std::nullopt;
  if (!cutoff) return;
  for (const auto& r : open_->take_due(now, *cutoff)) {
    r.done->fail(error_code::overloaded,
                 "group '" + replica_.spec.name +
                     "' is slowed down because it uses the most of a busy node, and the write "
                     "would not be applied in time; send fewer writes at once");
  }
}

void member::close_batch() {
  if (open_) collect(std::exchange(open_, nullptr)->take());
}

void member::collect(std::vector<propose_request> taken) {
  if (proposals_.empty()) return proposals_.swap(taken);
  std::ranges::move(taken, std::back_inserter(proposals_));
}

/// Consecutive proposals go to the core as one batch, in the order in which they came. A batch has
/// one entry type and one expected term, so a proposal that names a term goes alone.
void member::propose_collected(clock::time_point now) {
  reject_if_disk_is_full(replica_, proposals_);
  const auto differ = [](const propose_request& a, const propose_request& b) {
    return a.expected_term || b.expected_term || a.in_session != b.in_session ||
           a.is_for_channels() != b.is_for_channels();
  };
  auto all = quota_.admit(proposals_, now);
  auto first = all.begin();
  for (auto last = first; (last = std::adjacent_find(first, all.end(), differ)) != all.end();) {
    ++last;
    propose_together({std::make_move_iterator(first), std::make_move_iterator(last)}, now);
    first = last;
  }
  all.erase(all.begin(), first);
  if (!all.empty()) propose_together(std::move(all), now);
}

void member::propose_together(std::vector<propose_request> batch, clock::time_point now) {
  if (batch.front().is_for_channels()) return propose_to_channels(std::move(batch), now);
  // Thesis §6.3: a session's commands carry the leader's time, so that every replica expires the
  // same sessions at the same entry.
  const bool in_session = batch.front().in_session;
  const auto steady_ms =
      static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::milliseconds{1});
  const auto time_ms =
      in_session ? session_clock_.stamp(core().soft().term, steady_ms, system_now_ms()) : 0;
  // A session must not pass for one of a later group that has the same name, nor for one that a
  // restore brings from another cluster. Their indexes can be equal, so IDs get a random offset.
  const auto id_offset =
      ((replica_.facts().birth * 0x9e3779b97f4a7c15ULL) ^ replica_.spec.id.value()) / 4;
  std::vector<raft::bytes> commands;
  commands.reserve(batch.size());
  for (const auto& r : batch) {
    if (const auto ahead = commands.size() + codec::prefetch_distance; ahead < batch.size()) {
      codec::prefetch_with_owner(batch[ahead].command);
      codec::prefetch_shared(batch[ahead].done.get(), sizeof(actors::promise));  // for accept()
    }
    commands.push_back(in_session ? codec::stamped(r.command, time_ms, id_offset) : r.command);
  }
  for (auto& r : pass_gate(replica_, batch, commands)) decline(std::move(r), raft::refusal{});
  if (batch.empty()) return;

  auto type = in_session ? raft::entry_type::session : raft::entry_type::data;
  if (!stamp(batch, commands, type) || !channels_.note_removals()) {
    for (auto& r : batch) decline(std::move(r), raft::refusal{});
    return;
  }

  const auto at = core().propose(commands, batch.front().expected_term, type);
  if (at) return accept(batch, *at, now);
  const auto code = at.error().code;
  const bool is_too_much =
      code == raft::refusal_code::overloaded || code == raft::refusal_code::too_large;
  if (!is_too_much || batch.size() == 1) {
    for (auto& r : batch) decline(std::move(r), at.error());
    return;
  }
  // The core takes all of a batch or nothing. Halving it finds the proposals that do fit.
  const auto middle = batch.begin() + std::ssize(batch) / 2;
  std::vector<propose_request> tail(std::make_move_iterator(middle),
                                    std::make_move_iterator(batch.end()));
  batch.erase(middle, batch.end());
  propose_together(std::move(batch), now);
  propose_together(std::move(tail), now);
}

/// Puts the time and the caller in front of each command and changes their `type`, if there is
/// either. False while cluster time is unknown.
bool member::stamp(const std::vector<propose_request>& batch, std::vector<raft::bytes>& commands,
                   raft::entry_type& type) {
  const auto time_ms = time_.for_commands();
  if (!time_ms) return false;
  const bool has_callers =
      std::ranges::any_of(batch, [](const auto& r) { return !r.caller.empty(); }) &&
      channels_.records_callers();
  if (*time_ms == 0 && !has_callers) return true;
  const auto kind = type == raft::entry_type::session ? codec::stamped_kind::session_command
                                                      : codec::stamped_kind::command;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const auto caller = has_callers ? std::string_view(batch[i].caller) : std::string_view();
    commands[i] = codec::encode_stamped({kind, *time_ms, commands[i], caller});
  }
  type = raft::entry_type::timed;
  return true;
}

/// Each of these requests has a list of commands, and waits only for the last.
void member::propose_to_channels(std::vector<propose_request> batch, clock::time_point now) {
  std::vector<raft::bytes> commands;
  auto waiting = pass_gate(replica_, batch, commands);
  commands = channels_.admit(batch, waiting, now);
  for (auto& r : waiting) decline(std::move(r), raft::refusal{});
  if (batch.empty()) return;
  const auto at = core().propose(commands, batch.front().expected_term, raft::entry_type::timed);
  if (!at) {
    for (auto& r : batch) decline(std::move(r), at.error());
    return;
  }
  auto first = at->first;
  for (auto& r : batch) {
    const auto last = first + (r.channel_commands.size() - 1);
    replica_.complete_when_applied({at->term, last, last}, r.deadline, std::move(r.done));
    first = next(last);
  }
  permit_.proposed(at->first, at->last, now);
}

/// The core has appended the batch. Its requests move to the FSM caller, which completes each when
/// its entry is applied. From here on a request that is lost has an unknown outcome.
void member::accept(std::vector<propose_request>& batch, const raft::proposed& at,
                    clock::time_point now) {
  actors::expect_applied expected{at.first, at.term, {}};
  expected.proposals.reserve(batch.size());
  auto index = at.first;
  auto oldest = now;
  for (auto& r : batch) {
    replica_.node.figures->stages.queue.add(now - r.came);
    oldest = std::min(oldest, r.came);
    if (r.trace) traced_.appended(std::move(r.trace), index, at.term);
    index = next(index);
    r.done->if_dropped(replica_parts::lost_after_append());
    let_gate_hold_reply(replica_, r);
    expected.proposals.push_back({r.deadline, std::move(r.done), std::move(r.command)});
  }
  proposal_times_.taken(at.last, batch.size(), oldest, now);
  permit_.proposed(at.first, at.last, now);
  send_direct(replica_.fsm_caller, std::move(expected));
}

/// The proposal is not in the log. It fails, unless another node or a later leader may take it.
void member::decline(propose_request&& r, const raft::refusal& why) const {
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
      return r.done->fail(error_code::overloaded, "group '" + replica_.spec.exact_name() +
                                                      "' has too much uncommitted data");
    case raft::refusal_code::not_leader:
      return r.done->decline(why.leader);
    default:
      return r.done->decline({});
  }
}

void member::postpone(propose_request&& r) {
  replica_.facts().nodes->requested(replica_.spec.id, replica_.host.system->clock().now());
  decline(std::move(r), raft::refusal{});
}

void member::postpone(const std::vector<query_request>& queries) {
  for (const auto& q : queries) q.done->decline({});
}

void member::reject_collected(const error& why) {
  for (auto& r : std::exchange(proposals_, {})) r.done->fail(why);
  for (auto& q : std::exchange(queries_, {})) q.done->fail(why);
}

void member::postpone_proposals() {
  for (auto& r : std::exchange(proposals_, {})) postpone(std::move(r));
}

void member::postpone_collected() {
  postpone_proposals();
  postpone(std::exchange(queries_, {}));
}

void member::divert_collected(const processor_outage& outage) {
  for (auto& q : std::exchange(queries_, {})) {
    outage.is_brief ? q.done->decline({}) : q.done->fail(outage.why);
  }
  for (auto& r : std::exchange(proposals_, {})) {
    if (outage.stops_group) {
      r.done->fail(outage.why);
    } else {
      decline(std::move(r), {.leader = outage.other_leader, .term = {}, .why = {}});
    }
  }
}

// ---- the core's output -------------------------------------------------------------------------

/// False if the replica has stopped serving, to install a snapshot.
bool member::handle_output(clock::time_point now) {
  while (core().has_output()) {
    auto out = core().take_output();
    if (out.soft) role_changed(*out.soft, now);
    // Appends leave before the local write: the leader persists in parallel (thesis §10.2.1).
    send_messages(std::move(out.messages));
    if (out.write && out.write->snapshot) {
      install(*out.write->snapshot);
      return false;
    }
    if (out.write) write(std::move(*out.write), now);
    fetch(out.fetches);
    snapshots_.export_for(out.snapshots);
    if (!out.committed.empty()) {
      changes_.committed(out.committed);
      start_.committed(*out.committed.back());
      const auto count = index_count(out.committed);
      send_entries(replica_.fsm_caller, actors::committed{std::move(out.committed)}, count);
    }
    serve_reads(out.reads, now);
    for (const auto id : out.reads_failed) postpone(reads_.failed(id));
    if (out.makes_way_to) {
      candidacy_.make_way();
      status_.log_disk_transfer(*out.makes_way_to, now);
    }
    if (out.differs_at) status_.log_conflict();
  }
  return true;
}

void member::role_changed(const raft::soft_state& soft, clock::time_point now) {
  const bool leads = soft.role == raft::role::leader;
  status_.role_changed(soft, is_last_leader_gone_, now);
  if (replica_.entry) replica_.entry->set_leads(leads, soft.term == handed_over_for_);
  if (leads) {
    agreement_.look_soon();
    changes_.look_soon();
    channels_.elected();
  } else {
    if (candidacy_.made_way()) ++replica_.node.figures->made_way;
    stop_replicators();
    snapshots_.stop_sending();
    proposal_times_.forget();
    permit_.forget();
    time_.forget();
    channels_.forget();
  }
  if (!soft.leader.is_none()) {
    leader_found(soft.leader);
  } else if (replica_.spec.gate) {
    replica_.spec.gate->leader_lost();
  }
  postpone(lag_.clear());  // after a rescue, the group may never reach those indexes

  actors::leadership changed;
  changed.state.group = replica_.spec.name;
  changed.state.node = replica_.facts().self;
  changed.state.term = soft.term;
  changed.state.is_leader = leads;
  changed.has_leader = !soft.leader.is_none();
  if (auto address = replica_.facts().address_of(soft.leader); !address.empty()) {
    changed.state.leader_address = std::move(address);
  }
  send(replica_.fsm_caller, std::move(changed));
}

void member::leader_found(raft::node_id leader) {
  const auto former = std::exchange(last_leader_, leader);
  const bool is_former_gone = std::exchange(is_last_leader_gone_, false);
  if (!former.is_none() && former != leader) {
    // Writes that were forwarded to the former leader may never get a response.
    send(replica_.node.forwarder,
         leader_changed{replica_.spec.exact_name(), leader, is_former_gone});
  }
}

/// A follower's replicator encodes its appends, and the commit notices that must not overtake them.
/// The other messages are small, and go straight to the peer's link.
void member::send_messages(std::vector<raft::message>&& messages) {
  const auto is_replicated = [](const raft::message& m) {
    return std::holds_alternative<raft::append_request>(m.body) ||
           std::holds_alternative<raft::commit_notice>(m.body);
  };
  for (auto next = messages.begin(); next != messages.end();) {
    if (std::holds_alternative<raft::install_snapshot>(next->body)) {
      snapshots_.send(std::move(*next++));
      continue;
    }
    const auto peer = next->to;
    const bool to_replicator = is_replicated(*next);
    const auto end = std::find_if(next, messages.end(), [&](const raft::message& m) {
      return m.to != peer || is_replicated(m) != to_replicator ||
             std::holds_alternative<raft::install_snapshot>(m.body);
    });
    std::vector<raft::message> run(std::make_move_iterator(next), std::make_move_iterator(end));
    next = end;
    if (to_replicator) {
      const auto* append = std::get_if<raft::append_request>(&run.front().body);
      const auto count = append == nullptr ? 0 : index_count(append->entries);
      send_entries(replicator_for(peer), actors::replicate{std::move(run)}, count);
    } else {
      replica_.node.links->send(peer, actors::outbound{replica_.spec.id, std::move(run)});
    }
  }
}

/// The votes and acknowledgements that depend on this write travel inside it, and the log writer
/// sends them after its sync. So none can leave before its data is durable.
void member::write(raft::write&& w, clock::time_point now) {
  changes_.appended(w.entries);
  const auto bytes = snapshots_.appended(w.entries);
  count_appended(replica_, bytes, now);
  rescue_.appended(w.entries);
  pace_.appended(w.entries);
  actors::append_job job;
  job.group = replica_.spec.id;
  job.mark = writes_.add(w.sequence, bytes, now);
  job.write = std::make_shared<const raft::write>(std::move(w));
  job.member = replica_.host.self;
  send(replica_.node.log_writer, std::move(job));
}

/// The core keeps only recent entries in memory, and asks for older ones.
void member::fetch(const std::vector<raft::fetch>& wanted) {
  for (const auto& f : wanted) {
    if (f.purpose != raft::fetch_purpose::replicate) {
      send(replica_.node.log_reader, actors::fetch_job{replica_.spec.id, f, replica_.host.self});
    } else if (replica_.leads()) {  // it may have stepped down within this output
      send(replicator_for(f.to), f);
    }
  }
}

/// Thesis §6.4: a majority has confirmed the read index, so each query may be served as soon as
/// that index is applied.
void member::serve_reads(const std::vector<raft::read_ready>& ready, clock::time_point now) {
  for (const auto& read : ready) {
    auto queries = reads_.ready(read);
    std::erase_if(queries, [&read](const query_request& q) {
      if (q.is_barrier) q.done->answer(response{{}, read.index, {}});
      return q.is_barrier;
    });
    // Callers use the queries of other groups than shards to bring this replica up to date.
    if (read.index > core().commit()) lag_.add(read.index, queries, replica_.spec.is_shard(), now);
    serve_queries(read.index, std::move(queries));
  }
}

void member::serve_queries(raft::log_index index, std::vector<query_request> queries) {
  if (queries.empty()) return;
  actors::serve_queries job{index, {}};
  for (auto& q : queries) job.queries.push_back(waiting_query_of(std::move(q)));
  send_direct(replica_.fsm_caller, std::move(job));
}

void member::follow_read_lag(clock::time_point now) {
  if (!lag_.is_waiting()) return;
  auto moved = lag_.update(core().commit(), now, std::bind_front(&member::serve_queries, this));
  publish_service();  // first, so that the forwarder does not bring them back
  postpone(moved);
}

const actors::replicator_actor& member::replicator_for(raft::node_id follower) {
  if (const auto found = replicators_.find(follower); found != replicators_.end()) {
    return found->second;
  }
  const auto& node = replica_.node;
  auto started = actors::spawn_replicator(
      *replica_.host.system,
      {replica_.spec.id, follower, node.links, node.log_reader, replica_.host.self,
       [figures = node.figures](auto took) { figures->stages.encode.add(took); }});
  replica_.adopt("replicator", started);
  return replicators_.emplace(follower, std::move(started)).first->second;
}

void member::stop_replicators() {
  for (const auto& [follower, replicator] : std::exchange(replicators_, {})) {
    replica_.release(replicator);
  }
}

// ---- time --------------------------------------------------------------------------------------

void member::set_timer(clock::time_point now) {
  const auto ticks = core().ticks_until_due();
  is_dormant_ = ticks == std::numeric_limits<std::uint32_t>::max();
  if (const auto& entry = replica_.entry) entry->set_dormant(is_dormant_);
  // The ticker keeps each wake-up and its actor until it is due, so "never" must not be a time.
  const auto core_due = is_dormant_ ? clock::time_point::max() : ticks_->after(ticks);
  wake_by(std::min({core_due, candidacy_.next(), status_.next_deadline(now), start_.next_deadline(),
                    membership_.joining_until().value_or(clock::time_point::max()),
                    lag_.next_deadline(), changes_.next_deadline(ticks_->after(1)),
                    permit_.next_deadline(), quota_.next_deadline()}));
}

/// Only an earlier deadline is sent to the timer. Each heartbeat moves the election deadline back,
/// and waking once too early costs less than a message for each of them.
void member::wake_by(clock::time_point deadline) {
  if (deadline >= wakes_at_) return;
  wakes_at_ = deadline;
  send_direct(timer_, actors::arm{deadline});
}

}  // namespace troupe::groups
