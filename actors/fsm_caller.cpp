#include "actors/fsm_caller.hpp"

#include <algorithm>
#include <deque>

#include "actors/alarm.hpp"
#include "actors/apply_command.hpp"
#include "actors/applying/apply_gate.hpp"
#include "actors/applying/control_entry.hpp"
#include "actors/applying/late_apply.hpp"
#include "actors/applying/parked_queries.hpp"
#include "actors/channels/channel_rules.hpp"
#include "actors/direct.hpp"
#include "actors/logging.hpp"
#include "codec/prefetch.hpp"
#include "codec/time_stamp.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"
#include "raft/bundle.hpp"

namespace troupe::actors {
namespace {

/// A sweep looks at every waiting proposal, so it is not run for each deadline.
constexpr std::chrono::milliseconds sweep_interval{100};
/// The ticker keeps an actor alive until its wake-up, so none is set further ahead.
constexpr std::chrono::milliseconds sweep_interval_max{1000};
/// But an idle group with a waiting query should cost nothing.
constexpr std::chrono::milliseconds idle_sweep_interval_max{30'000};
constexpr std::chrono::milliseconds stall_pause{5};
/// A failed attempt that restarts the replica counts as this long, so that its pauses soon exceed
/// an election. Only a leader can skip the entry.
constexpr clock::duration restart_cost = std::chrono::milliseconds{250};
/// Enough that the way to the processor costs little for each, few enough that others have a turn.
constexpr std::size_t job_queries_max = 64;

struct waiting_at {
  raft::log_index index;
  raft::term term;
  waiting_proposal proposal;
};

struct caller_state {
  static inline const char* name = "fsm_caller";
  fsm_caller_options options;
  std::shared_ptr<monitored_state> data;  ///< the same as in the options
  std::optional<apply_gate> gate;
  std::optional<leadership> elected;  ///< held back until an entry of its term is applied
  raft::log_index applied;
  raft::log_index changed;                ///< later entries have not changed the processor's data
  raft::term applied_term;                ///< none until this actor has applied an entry
  std::deque<raft::entry_ptr> queued;     ///< committed, not yet given to the processor
  std::vector<raft::entry_ptr> applying;  ///< with the processor now
  clock::time_point handed_over;          ///< when `applying` was
  std::deque<waiting_at> proposals;       ///< ascending by index
  parked_queries queries;
  /// The queries that the processor has, if an operator may abandon it; see end_pause().
  std::vector<std::weak_ptr<promise>> asked;
  alarm next_sweep;  ///< also for entries that are applied late
  late_apply late;
  raft::log_index last_late;  ///< queries wait for this entry, because it was left for later
  bool is_leader = false;
  bool has_leader = false;
  bool wants_next_due = false;    ///< of the batch that is being applied
  bool is_resting = false;        ///< nothing is handed over before the next flush
  raft::log_index one_by_one_to;  ///< it shows which entry cannot be applied
};

using self_pointer = fsm_caller_actor::stateful_pointer<caller_state>;

/// Answering a proposal frees its record and its command, and its caller's next request is likely
/// to get the same memory.
void prefetch_later_proposal(const caller_state& state) {
  constexpr std::size_t ahead = 2;
  constexpr std::size_t record_bytes = 608;  // about that of a routed request with its promise
  if (state.proposals.size() <= ahead) return;
  const auto& later = state.proposals[ahead].proposal;
  codec::prefetch_shared(later.done.get(), record_bytes);
  codec::prefetch_with_owner(later.command);
}

void answer_applied(caller_state& state, const entry_id& e, reply&& r) {
  while (!state.proposals.empty() && state.proposals.front().index <= e.index) {
    prefetch_later_proposal(state);
    auto waiting = std::move(state.proposals.front());
    state.proposals.pop_front();
    auto& done = *waiting.proposal.done;
    if (waiting.index != e.index) {
      done.fail(error_code::outcome_unknown, "the state was replaced while the entry waited");
    } else if (waiting.term != e.term) {
      done.fail(error_code::no_leader, "another leader replaced the entry before it was committed");
    } else if (r.success) {
      const bool is_fresh = r.index.is_none();
      done.answer(response{raft::bytes(std::move(r.data)), is_fresh ? e.index : r.index,
                           is_fresh ? e.term : r.term});
    } else {
      done.fail({r.code, std::move(r.error), {}, r.reason});
    }
  }
  // Along a committed log terms never fall (Raft §5.3): what we proposed further up in an earlier
  // term will never be committed, and whoever waits for it need not wait for its time to be over.
  while (!state.proposals.empty() && state.proposals.front().term < e.term) {
    state.proposals.front().proposal.done->fail(
        error_code::no_leader, "another leader replaced the entry before it was committed");
    state.proposals.pop_front();
  }
}

/// Each index from here to the entry's last has a reply. A leap has only one.
raft::log_index first_answered(const raft::entry& e) {
  return is_command(e.type) ? e.index : e.last();
}

void sweep_by(self_pointer self, clock::time_point deadline,
              std::chrono::milliseconds interval_max = sweep_interval_max) {
  const auto now = self->clock().now();
  self->state.next_sweep.set(self, self->state.options.ticker,
                             std::clamp(deadline, now + sweep_interval, now + interval_max));
}

void expect(self_pointer self, expect_applied& expected) {
  auto& state = self->state;
  // An index is proposed again only after our log was cut below it. Others may still hold what
  // stood there, and may yet commit it when we do not stay leader.
  while (!state.proposals.empty() && state.proposals.back().index >= expected.first) {
    state.proposals.back().proposal.done->fail(error_code::outcome_unknown,
                                               "another leader replaced the entry on this node");
    state.proposals.pop_back();
  }
  auto index = expected.first;
  auto first_deadline = clock::time_point::max();
  for (auto& p : expected.proposals) {
    first_deadline = std::min(first_deadline, p.deadline);
    state.proposals.push_back({index, expected.term, std::move(p)});
    index = next(index);
  }
  sweep_by(self, first_deadline);
}

/// For a query with `after`: a response without an index gets one that its state has passed.
class indexed_promise final : public promise {
 public:
  indexed_promise(promise_ptr of, raft::log_index at_least, shared_error lost)
      : promise(
            [of, at_least](result r) {
              if (r && r->index.is_none()) r->index = at_least;
              of->answer(std::move(r));
            },
            std::move(lost)),
        of_(std::move(of)) {}

  [[nodiscard]] bool is_abandoned() const override { return of_->is_abandoned(); }

 private:
  const promise_ptr of_;
};

/// Removes the queries that are not for the processor.
void ask_channels(const caller_state& state, std::vector<waiting_query>& queries) {
  for (auto& query : queries) {
    if (!query.is_for_channels) continue;
    if (state.options.answer_channels) {
      state.options.answer_channels(query);
    } else {
      query.done->fail(error_code::refused, "the group has no channels");
    }
  }
  std::erase_if(queries, [](const waiting_query& query) { return query.is_for_channels; });
}

void ask_processor(caller_state& state, std::vector<waiting_query> queries) {
  ask_channels(state, queries);
  // From here on the node must not repeat a lost query, which may be what ended the processor.
  static const auto lost = std::make_shared<const error>(
      error{error_code::no_leader, "the processor exited before it replied to the query", {}});
  for (auto& query : queries) {
    query.done->if_dropped(lost);
    if (query.after) {
      query.done = std::make_shared<indexed_promise>(query.done, state.applied, lost);
    }
  }
  if (state.options.mark_skipped) {
    // So the list stays within twice the queries that are pending.
    if (state.asked.size() + queries.size() > state.asked.capacity()) {
      std::erase_if(state.asked, [](const auto& one) { return one.expired(); });
      state.asked.reserve(2 * (state.asked.size() + queries.size()));
    }
    for (const auto& query : queries) state.asked.emplace_back(query.done);
  }
  for (auto next = queries.begin(); next != queries.end();) {
    const auto left = static_cast<std::size_t>(queries.end() - next);
    const auto end = next + static_cast<long>(std::min(left, job_queries_max));
    send(state.options.processor,
         query_job{{std::make_move_iterator(next), std::make_move_iterator(end)},
                   state.options.data});
    next = end;
  }
}

/// Queries wait here, where their deadline is watched, while the processor is inside a call. Even
/// a local read also waits for the entries that were left for later, so it is no older for that.
bool may_serve_queries(const caller_state& state) {
  return state.last_late <= state.applied && !state.data->monitor().is_blocked();
}

raft::log_index first_index_for(const waiting_query& q) {
  return q.after ? std::max(*q.after, next(*q.after)) : raft::log_index{};  // it must not overflow
}

/// The first index that can end a wait; none if the data has changed, and for any other query.
raft::log_index awaited_index(const caller_state& state, const waiting_query& q) {
  if (!q.after || *q.after < state.changed) return {};
  return std::max(first_index_for(q), next(state.applied));
}

void serve_ready_queries(self_pointer self) {
  auto& state = self->state;
  if (state.queries.empty() || state.queries.first_needed() > state.applied) return;
  // No message says when the processor is free.
  if (!may_serve_queries(state)) return sweep_by(self, self->clock().now());
  std::vector<waiting_query> due;
  for (auto& q : state.queries.take_ready(state.applied)) {
    const auto awaited = awaited_index(state, q);
    awaited.is_none() ? due.push_back(std::move(q)) : state.queries.add(awaited, std::move(q));
  }
  ask_processor(state, std::move(due));
}

/// A new leader's state holds every acknowledged command only once it has applied an entry of its
/// own term (Thesis §6.4).
void announce_election(caller_state& state) {
  if (!state.elected || state.applied_term < state.elected->state.term) return;
  send(state.options.processor, *std::exchange(state.elected, std::nullopt));
}

void apply_next(self_pointer self);

/// Afterwards the first queued entry ends at `last` or earlier.
void cut_front(caller_state& state, raft::log_index last) {
  const auto whole = state.queued.front();
  if (whole->last() <= last) return;
  state.queued.front() = raft::part_of(whole, next(last));
  state.queued.push_front(raft::part_of(whole, whole->index, last));
}

/// What the processor has not applied goes back to the front, in order.
void take_back(caller_state& state) {
  for (; !state.applying.empty(); state.applying.pop_back()) {
    const auto& e = state.applying.back();
    if (e->last() > state.applied) state.queued.push_front(raft::part_of(e, next(state.applied)));
  }
}

/// What is being applied comes again after a pause.
void try_again_after(self_pointer self, clock::duration pause) {
  auto& state = self->state;
  take_back(state);
  state.is_resting = true;
  self->delayed_send(fsm_caller_actor(self), pause, resume{});
}

std::string lacked(const persistence::status& why) {
  if (why.code() == persistence::status_code::held) return "a compatible program: " + why.message();
  if (why.message().contains(persistence::batch_share_mark)) return "memory: " + why.message();
  return why.code() == persistence::status_code::no_space ? "disk space" : "memory or open files";
}

/// A suspended replica makes no attempt, and must read on to find the operator's decision.
void await_retry(self_pointer self, const held_entry& held) {
  auto& state = self->state;
  state.one_by_one_to = std::max(state.one_by_one_to, held.batch_end);
  const bool is_suspended = state.data->monitor().state() == codec::replica_state::suspended;
  const auto left = std::max(held.retry_at - self->clock().now(), clock::duration{});
  try_again_after(self, is_suspended ? clock::duration{} : left);
}

/// Others may have applied these entries by now, so none is passed over.
void hold(self_pointer self, const apply_done& done) {
  auto& state = self->state;
  const auto& first = *state.applying.front();
  const auto code = done.status.code();
  const auto now = self->clock().now();
  state.last_late = {};  // local reads go on meanwhile
  const auto held = state.data->monitor().hold(
      {.at = {first.index, first.term},
       .batch_end = state.applying.back()->last(),
       .lacks = lacked(done.status),
       .can_be_given = code != persistence::status_code::no_space,
       .is_skippable = code == persistence::status_code::lacking && is_command(first)},
      now,
      std::max(now - state.handed_over, done.takes_it_again ? clock::duration{} : restart_cost));
  if (held.attempts == 1) {
    log_error("group {}: cannot apply entry {} yet; retrying: {}", state.options.group,
              to_string(first.index), done.status.message());
  }
  // A processor that cannot take a batch again restarts with the replica, from the stored state.
  if (!done.takes_it_again)
    return self->quit(
        caf::make_error(caf::sec::runtime_error, "out of memory, files or disk space"));
  await_retry(self, held);
}

void batch_applied(self_pointer self, apply_done& done) {
  auto& state = self->state;
  if (done.status.code() == persistence::status_code::fenced) {
    // This member was started again and the new one owns the group's data.
    return self->quit(caf::exit_reason::user_shutdown);
  }
  const bool is_held = done.status.code() == persistence::status_code::held;
  if (is_held || persistence::is_shortage(done.status.code())) return hold(self, done);
  if (!done.status.ok()) {
    state.options.fatal("applying failed: " + persistence::with_remedy(done.status));
    return;
  }
  if (state.data->monitor().pass_hold(done.applied)) {
    log_info("group {}: entry {} is no longer held", state.options.group, to_string(done.applied));
  }
  // A former leader's expiry may still follow, and deal with what is due at this index.
  const bool is_behind_own_term =
      state.elected && std::ranges::none_of(state.applying, [&](const auto& e) {
        return e->index <= done.applied && e->term >= state.elected->state.term;
      });
  // Before the callers hear of it: what they ask next finds a member that knows.
  send_urgent(state.options.member, applied{done.applied, self->clock().now() - state.handed_over,
                                            state.wants_next_due && !is_behind_own_term,
                                            done.next_due, state.data->take_channel_news()});
  auto reply_at = done.replies.begin();
  for (const auto& e : state.applying) {
    const auto last = std::min(e->last(), done.applied);
    auto index = first_answered(*e);
    if (index <= last) state.applied_term = e->term;
    for (; index <= last && !state.proposals.empty(); index = next(index)) {
      const bool has_reply = e->type != raft::entry_type::no_op && reply_at != done.replies.end();
      answer_applied(state, {index, e->term}, has_reply ? std::move(*reply_at++) : reply{});
    }
  }
  state.applied = done.applied;
  state.changed = state.data->last_change(done.applied);
  take_back(state);  // the processor may have left some for its next turn
  serve_ready_queries(self);
  announce_election(state);
  apply_next(self);
}

apply_batch take_batch(caller_state& state) {
  apply_batch batch;
  batch.data = state.options.data;
  batch.wants_next_due = state.wants_next_due = state.is_leader;
  std::uint64_t bytes = 0;
  const auto first = state.queued.front()->index;
  const auto count_max = first <= state.one_by_one_to ? 1 : state.options.batch_entries_max;
  const auto last = std::min(first + (count_max - 1), state.queued.back()->last());
  batch.commands.reserve(distance(first, last) + 1);
  cut_front(state, last);
  while (!state.queued.empty() && !is_own_entry(*state.queued.front()) &&
         state.queued.front()->last() <= last &&
         (state.applying.empty() || state.gate->is_ordinary(*state.queued.front())) &&
         (bytes == 0 || bytes < state.options.batch_bytes_max)) {
    const auto& e = state.queued.front();
    bytes += e->size_bytes();
    if (is_command(*e)) state.gate->add_commands(*e, batch.commands);
    batch.last = e->last();
    batch.last_term = e->term;
    state.applying.push_back(std::move(state.queued.front()));
    state.queued.pop_front();
  }
  return batch;
}

/// A message that is skipped as a whole is returned, whatever the processor would reply. A
/// sibling's cannot be returned, so its shard makes dead letters of it.
bool processor_sees_skipped(const caller_state& state, const raft::entry& e) {
  if (!state.options.mark_skipped) return false;
  return !is_channel_entry(e) || state.gate->sets_actors_aside(e) ||
         is_sibling_run(codec::decode_stamped(e.data).value().command);
}

/// For a processor that sees skipped commands. The skip is recorded in the same batch.
apply_batch take_skipped(caller_state& state) {
  const auto e = state.queued.front();
  const auto set_aside = state.gate->skip_with_next_batch(*e);
  state.one_by_one_to = std::max(state.one_by_one_to, e->index);
  auto batch = take_batch(state);
  auto& skipped = batch.commands.front();
  if (e->type != raft::entry_type::timed) {
    skipped.data = state.options.mark_skipped(e->data, set_aside);
    return batch;
  }
  skipped.mark_skipped = std::make_shared<const std::function<raft::bytes(const raft::bytes&)>>(
      [mark = state.options.mark_skipped, set_aside](const raft::bytes& data) {
        return mark(data, set_aside);
      });
  return batch;
}

/// For one of Troupe's own entries, or a skipped command. Each is a batch by itself.
void apply_without_processor(self_pointer self) {
  auto& state = self->state;
  const auto& e = *state.applying.front();
  state.wants_next_due = false;
  auto write = state.options.data->begin();
  apply_done done;
  auto replied =
      is_command(e) ? state.gate->skip(write->own(), e) : apply_own_entry(write->own(), e);
  done.replies.push_back(is_channel_entry(e) ? skip_channel_entry(e, *write, replied)
                                             : std::move(replied));
  done.status = write->commit({e.last(), e.term, e.peers});
  done.applied = e.last();
  done.takes_it_again = true;
  if (done.status.code() == persistence::status_code::stalled) {
    return try_again_after(self, stall_pause);
  }
  if (done.status.ok()) {
    if (is_comparison(e)) state.options.at_comparison();
    state.gate->reload();
    report_own_entry(state.options.member, *state.data, e);
  }
  batch_applied(self, done);
}

/// A halted replica drops what is committed, so that the core hands out the entries behind it. The
/// log keeps them all, and the replica applies them when it starts again.
void pass_over_queued(self_pointer self) {
  auto& state = self->state;
  state.last_late = {};
  state.queries.drop_if([](const waiting_query& one) { return one.after.has_value(); });
  auto unknown = reply::refused("the replica on this node has stopped applying; others may not");
  unknown.code = error_code::outcome_unknown;
  send_urgent(state.options.member, applied{state.queued.back()->last(), {}});
  for (const auto& e : std::exchange(state.queued, {})) {
    report_own_entry(state.options.member, *state.data, *e);
    if (e->peers) state.data->update([&](replica_facts& f) { f.members = *e->peers; });
    const bool has_effect = e->peers || skipped_by(*e);
    for (auto index = first_answered(*e); index <= e->last(); index = next(index)) {
      answer_applied(state, {index, e->term}, has_effect ? reply::ok() : reply(unknown));
    }
  }
  if (state.gate->may_resume()) self->quit(caf::exit_reason::user_shutdown);
}

void apply_next(self_pointer self) {
  auto& state = self->state;
  if (state.is_resting || !state.applying.empty() || state.queued.empty()) return;
  state.handed_over = self->clock().now();
  state.late.handed_over(state.handed_over);
  if (const auto& read = state.data->reload_status(); !read.ok()) {
    return self->quit(caf::make_error(caf::sec::runtime_error, read.message()));
  }
  // Crashes and skips name one command, so a bundle that has such a one is applied one by one.
  if (is_command(state.queued.front()->type) && !state.gate->is_ordinary(*state.queued.front())) {
    cut_front(state, state.queued.front()->index);
  }
  const auto decided = state.gate->decide(*state.queued.front());
  if (decided == apply_gate::decision::halt) return pass_over_queued(self);
  const bool is_skipped = decided == apply_gate::decision::skip;
  if ((is_skipped && !processor_sees_skipped(state, *state.queued.front())) ||
      is_own_entry(*state.queued.front())) {
    state.applying.push_back(std::move(state.queued.front()));
    state.queued.pop_front();
    return apply_without_processor(self);
  }
  // No timeout: a slow processor is waited for, one that dies takes this actor with it.
  state.data->monitor().set_awaited(true);
  request_direct(self, state.options.processor,
                 is_skipped ? take_skipped(state) : take_batch(state))
      .then(
          [=](apply_done& done) {
            self->state.data->monitor().set_awaited(false);
            batch_applied(self, done);
          },
          [=](const caf::error& why) { self->quit(why); });
}

/// After a handler was abandoned, the batch in progress never returns. A replica that is suspended
/// by this must read on to find the operator's decision; any other starts again.
void end_pause(self_pointer self) {
  auto& state = self->state;
  state.is_resting = false;
  if (state.gate->has_lost_processor()) {
    state.last_late = {};
    for (const auto& one : std::exchange(state.asked, {})) {
      if (const auto done = one.lock()) done->fail(error_code::no_leader, "a handler has hung");
    }
    if (state.data->monitor().facts().halted.state != codec::replica_state::suspended) {
      return self->quit(caf::exit_reason::user_shutdown);
    }
    take_back(state);
  }
  apply_next(self);
}

void expire(self_pointer self) {
  auto& state = self->state;
  const auto now = self->clock().now();
  state.next_sweep.rang(now);
  auto first_deadline = clock::time_point::max();
  std::erase_if(state.proposals, [&](waiting_at& w) {
    if (w.proposal.deadline > now) {
      first_deadline = std::min(first_deadline, w.proposal.deadline);
      return false;
    }
    w.proposal.done->fail(error_code::outcome_unknown,
                          "not applied in time; it may still be applied");
    return true;
  });
  for (const auto& [needed, query] : state.queries.take_late(now)) {
    if (query.after && *query.after >= state.changed && needed <= awaited_index(state, query)) {
      query.done->fail({error_code::read_timed_out,
                        "the state is at index " + to_string(state.changed) +
                            ", and has not passed " + to_string(*query.after),
                        {},
                        error_reason::unchanged});
    } else {
      query.done->fail(error_code::read_timed_out, "the replica did not catch up in time");
    }
  }
  // The store is stalled, or the processor slow. Local reads go on meanwhile, as on any replica.
  if (!state.applying.empty() && now >= state.handed_over + sweep_interval) state.last_late = {};
  serve_ready_queries(self);
  if (!state.proposals.empty()) sweep_by(self, first_deadline);
  if (!state.queries.empty()) {
    sweep_by(self, state.queries.first_deadline(), idle_sweep_interval_max);
  }
  if (state.last_late <= state.applied || now >= state.late.due()) return apply_next(self);
  state.next_sweep.set(self, state.options.ticker, state.late.due());
}

void take_committed(self_pointer self, raft::entries& entries) {
  auto& state = self->state;
  const bool is_awaited = state.is_leader || !state.proposals.empty() || !state.queries.empty();
  const bool may_wait = !is_awaited && state.options.may_apply_late &&
                        state.late.may_wait(entries, self->clock().now()) &&
                        state.options.may_apply_late(entries);
  state.gate->read_ahead(entries);
  std::move(entries.begin(), entries.end(), std::back_inserter(state.queued));
  if (!may_wait) return apply_next(self);
  // A processor that is busy, or cannot go on, gets them as soon as it is able to.
  if (!state.applying.empty() || state.is_resting) return;
  state.last_late = state.queued.back()->last();
  state.next_sweep.set(self, state.options.ticker, state.late.due());
}

/// An abandoned query's memory should be free at once.
void watch_for_abandoned(self_pointer self) {
  self->state.queries.on_abandoned([weak = caf::actor_cast<caf::weak_actor_ptr>(self)] {
    if (const auto caller = caf::actor_cast<caf::strong_actor_ptr>(weak)) {
      send(caf::actor_cast<fsm_caller_actor>(caller), serve_queries{});
    }
  });
}

void take_queries(self_pointer self, serve_queries& ready) {
  auto& state = self->state;
  const auto now = self->clock().now();
  if (ready.queries.empty()) return state.queries.drop_abandoned();
  state.late.queried(now);
  apply_next(self);
  const bool may_serve = may_serve_queries(state);
  std::vector<waiting_query> due;
  for (auto& q : ready.queries) {
    const auto needed = std::max(ready.index, awaited_index(state, q));
    if (needed <= state.applied && may_serve) {
      due.push_back(std::move(q));
      continue;
    }
    if (q.after && needed > state.applied && !state.has_leader) continue;  // see drop_waits()
    q.needs_leader = q.after && !ready.index.is_none();
    sweep_by(self, needed <= state.applied ? now : q.deadline, idle_sweep_interval_max);
    state.queries.add(needed, std::move(q));
  }
  ask_processor(state, std::move(due));
}

/// This replica may be cut off. A query that is dropped is sent again, perhaps to another, and
/// fails if none has a leader soon.
void drop_waits(caller_state& state) {
  state.queries.drop_if([&state](const waiting_query& one) {
    return one.needs_leader || (one.after && !state.has_leader);
  });
}

fsm_caller_actor::behavior_type make_caller(self_pointer self, fsm_caller_options options) {
  allow_direct_turns(*self);
  auto& initial = self->state;
  initial.options = std::move(options);
  initial.options.data = initial.data = monitored_state::of(initial.options.data);
  initial.gate.emplace(initial.data);
  watch_for_abandoned(self);
  initial.changed = initial.applied = initial.options.data->applied();
  initial.data->monitor().pass_hold(initial.applied);
  // The pause outlasts a restart, so the replica is up for long enough to take part in a skip.
  if (const auto held = initial.data->monitor().held(); held && !held->is_halted) {
    await_retry(self, *held);
  }
  self->attach_functor([data = initial.data] { data->note_stop(); });
  self->link_to(initial.options.processor);
  // A link does not pass on a normal exit.
  self->monitor(initial.options.processor);
  self->set_down_handler([self](const caf::down_msg& m) {
    if (!m.reason) self->quit(caf::make_error(caf::sec::runtime_error, "its processor has exited"));
  });
  return {
      [=](expect_applied& expected) { expect(self, expected); },
      [=](committed& entries) { take_committed(self, entries.entries); },
      [=](serve_queries& ready) { take_queries(self, ready); },
      [=](const leadership& l) {
        auto& state = self->state;
        state.elected = l.state.is_leader ? std::optional(l) : std::nullopt;
        if (!l.state.is_leader) send(state.options.processor, l);
        state.has_leader = l.has_leader;
        drop_waits(state);
        announce_election(state);
        state.is_leader = l.state.is_leader;
        apply_next(self);
      },
      [=](woken) { expire(self); },
      [=](resume) { end_pause(self); },
      [=](apply_now) { apply_next(self); },
  };
}

}  // namespace

fsm_caller_actor spawn_fsm_caller(caf::actor_system& system, fsm_caller_options options) {
  return system.spawn(make_caller, std::move(options));
}

}  // namespace troupe::actors
