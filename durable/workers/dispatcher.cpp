#include "durable/workers/dispatcher.hpp"

#include <algorithm>
#include <set>

#include "durable/encoding/value_reader.hpp"
#include "durable/protocol_fields.hpp"

namespace troupe::durable {
namespace {

using loss = turn_schedule::loss;

constexpr std::uint64_t lease_check_ms = 100;
/// A turn that no take has fetched by then is read again, because its actor may have been paused.
constexpr std::uint64_t read_turn_ms = 100;
constexpr std::size_t take_bytes_max = std::size_t{4} << 20U;
/// The end of unlisted_ms, in which a worker that has just resumed can still list its turns.
constexpr std::uint64_t last_chance_ms = 500;

raft::unexpected<error> no_result(error_code code, std::string why) {
  return raft::unexpected(error{code, std::move(why), {}});
}

call_reply reply_to_query(const turn& read, item_result given) {
  const bool has_returned = given.how == result_kind::returned;
  given.failure.reason =
      given.how == result_kind::rejected ? error_reason::rejected : error_reason::handler_failed;
  return {.failure = has_returned ? error{} : as_final(std::move(given.failure)),
          .value = std::move(given.value),
          .cursor = read.basis.cursor,
          .revision = read.basis.revision,
          .position = read.position};
}

}  // namespace

// ---- shards ------------------------------------------------------------------------------------

std::uint32_t dispatcher::pin_of(std::uint32_t shard) const {
  return pin_of_ ? pin_of_(shard) : 0;
}

void dispatcher::lead(std::uint32_t shard, const served_version& version, std::uint64_t now_ms) {
  follow(shard);
  shards_.emplace(shard, led_shard{version, pin_of(shard), now_ms}).first->second.led_ms = now_ms;
  // A take may be from the last leader's node, whose turns would be lost. The others come again.
  while (!takes_.empty()) reply_to(takes_.begin());
}

void dispatcher::follow(std::uint32_t shard) {
  if (shards_.erase(shard) == 0) return;
  std::erase_if(shard_of_request_, [&](const auto& one) { return one.second == shard; });
  for (auto at = leased_.begin(); at != leased_.end();) {
    at = !at->second.query && at->second.shard == shard ? end_lease(at) : std::next(at);
  }
}

void dispatcher::change_version(std::uint32_t index, led_shard& shard, const served_version& next,
                                std::uint64_t now_ms) {
  if (shard.version.active < shard.version.newest) shard.schedule.rescan();
  shard.version = next;
  shard.pinned = pin_of(index);
  shard.served_ms = now_ms;
  // The shard ignores the results of a version from which it has gone back. The owner of a run
  // keeps its turn, because it may have attempts to report.
  for (auto at = leased_.begin(); at != leased_.end();) {
    const auto& held = at->second;
    const bool is_void = !held.query && held.shard == index && held.basis.version > next.active &&
                         !held.basis.is_of_run();
    if (is_void) cancel(at->first, now_ms);
    at = is_void ? take_back(at, now_ms) : std::next(at);
  }
}

bool dispatcher::committed(std::uint32_t shard, const commit_summary& summary,
                           std::uint64_t now_ms) {
  const auto led = shards_.find(shard);
  if (led == shards_.end()) return false;
  for (const auto& end : summary.turns.ended) {
    const auto ended = led->second.schedule.ended(end, now_ms);
    if (finish(ended, now_ms) && ended != end.lease) cancel(ended, now_ms);
  }
  for (const auto& actor : summary.turns.woken) led->second.schedule.wake(actor, now_ms);
  note_runs(led->second, summary.turns.runs, now_ms);
  const bool is_new = led->second.version != summary.version;
  if (is_new) change_version(shard, led->second, summary.version, now_ms);
  const auto frees_work = [this](const ended_turn& end) {
    return end.has_more || end.retry_ms || has_full_worker_;
  };
  return is_new || !summary.turns.woken.empty() || !summary.turns.runs.empty() ||
         std::ranges::any_of(summary.turns.ended, frees_work);
}

void dispatcher::completed(std::uint64_t request_id, const result& outcome, std::uint64_t now_ms) {
  const auto request = shard_of_request_.extract(request_id);
  if (!request) return;
  auto& shard = shards_.at(request.mapped());
  const auto search = std::move(shard.searches.extract(request_id).mapped());
  auto found = decode_turns<found_turns>(outcome ? outcome->data.view() : std::string_view());
  shard.pause.completed(found.has_value());
  if (search.is_for_runs()) {
    return shard.runs.end_search(search, found ? *std::move(found) : found_turns{},
                                 outcome.has_value(), presence_in(shard, now_ms), now_ms);
  }
  if (search.list_from) return shard.schedule.end_scan(found ? &*found : nullptr, now_ms);
  shard.reading -= search.wanted.size();
  for (auto& read :
       shard.schedule.end_read(search, found ? *std::move(found) : found_turns{}, now_ms)) {
    shard.read.push_back({std::move(read), now_ms + read_turn_ms});
  }
}

// ---- workers -----------------------------------------------------------------------------------

void dispatcher::take(std::uint64_t id, take_request request, std::uint64_t now_ms) {
  auto* const worker = workers_.hear(request, now_ms);
  if (worker == nullptr) {
    out_.takes.emplace_back(id, no_result(error_code::overloaded, "the app has too many workers"));
    return;
  }
  for (auto& [index, shard] : shards_) {
    if (shard.version.active != request.version) shard.pinned = pin_of(index);
  }
  if (request.is_gone || request.capacity != 0) {
    const auto earlier = std::ranges::find(takes_, worker, &waiting_take::worker);
    if (earlier != takes_.end()) reply_to(earlier);
  }
  waiting_take added{id, std::move(request), worker, now_ms + take_wait_ms};
  note(added.request, added.reply, now_ms);
  for (auto at = leased_.begin(); worker->is_gone && at != leased_.end(); ++at) {
    auto& held = at->second;
    if (held.worker == worker) held.lost_ms = std::min(held.lost_ms, now_ms + gone_ms);
  }
  if (added.request.capacity != 0) return takes_.push_back(std::move(added));
  describe_versions(added);
  out_.takes.emplace_back(id, std::move(added.reply));
}

void dispatcher::note(take_request& request, take_reply& reply, std::uint64_t now_ms) {
  for (const auto id : request.running) {
    if (const auto at = leased_.find(id); at != leased_.end()) {
      confirm(at->second, now_ms);
      at->second.listed_ms = now_ms;
      at->second.lost_ms = never_ms;
    }
    if (cancelled_.contains(id)) reply.cancelled.push_back(id);
  }
  if (const auto at = leased_.find(request.alone); at != leased_.end() && !at->second.is_alone) {
    at->second.is_alone = true;
    at->second.listed_ms = now_ms;
    at->second.deadline_ms = now_ms + at->second.timeout_ms;
  }
  for (auto& [id, given] : request.results) {
    const auto at = leased_.find(id);
    if (at == leased_.end() || !at->second.query) continue;
    const auto& query = *at->second.query;
    if (given.how == result_kind::retry) {
      end_query(query, no_result(error_code::term_mismatch, "its tables could not be read"));
    } else {
      end_query(query, reply_to_query(query.read, std::move(given)));
    }
    finish(id, now_ms);
  }
  for (const auto id : request.returned) {
    if (const auto at = leased_.find(id); at != leased_.end()) take_back(at, now_ms);
  }
}

dispatcher::take_queue::iterator dispatcher::reply_to(const take_queue::iterator& at) {
  describe_versions(*at);
  out_.takes.emplace_back(at->id, std::move(at->reply));
  return takes_.erase(at);
}

void dispatcher::describe_versions(waiting_take& take) const {
  const auto& request = take.request;
  auto& reply = take.reply;
  reply.shards = static_cast<std::uint32_t>(shards_.size());
  reply.newest_version = reply.active_version = 0;
  for (const auto& [index, shard] : shards_) {
    const auto& [active, schema_hash, newest, has_live_runs] = shard.version;
    // While an app is pinned, the workers of other versions stand by.
    const bool is_pinned = shard.pinned != 0;
    reply.active_version = std::max(reply.active_version, active);
    reply.newest_version =
        std::max(reply.newest_version, is_pinned ? std::min(active, request.version) : active);
    reply.is_behind = reply.is_behind ||
                      (newest < request.version && (!is_pinned || request.version <= shard.pinned));
    reply.has_conflict =
        reply.has_conflict || (active == request.version && schema_hash != request.schema_hash);
  }
}

// ---- queries -----------------------------------------------------------------------------------

void dispatcher::query(std::uint64_t id, turn read, std::uint64_t deadline_ms) {
  ++query_count_;
  query_bytes_ += read.bytes();
  held_query added{id, std::move(read), deadline_ms};
  // A call can do without its check, so checks leave half of the space to queries.
  const std::size_t divisor = added.read.is_check() ? 2 : 1;
  if (query_count_ > queries_max / divisor || query_bytes_ > query_bytes_max / divisor) {
    end_query(added, no_result(error_code::overloaded, "too many queries wait for a worker"));
  } else if (!workers_.has_version(added.read.basis.version)) {
    end_query(added, no_result(error_code::unreachable,
                               "no worker of version " + std::to_string(added.read.basis.version) +
                                   " is running; start one"));
  } else {
    auto& waiting = queue_for(added.read);
    waiting.push_back(std::move(added));
  }
}

bool dispatcher::has_checker(std::uint32_t version, std::string_view workflow) const {
  return std::ranges::any_of(workers_.all(),
                             [&](const auto& one) { return one.second.checks(version, workflow); });
}

void dispatcher::end_query(const held_query& query, raft::expected<call_reply, error> outcome) {
  --query_count_;
  query_bytes_ -= query.read.bytes();
  out_.queries.emplace_back(query.id, std::move(outcome));
}

// ---- leases ------------------------------------------------------------------------------------

void dispatcher::confirm(lease& held, std::uint64_t now_ms) {
  if (held.in_transit == 0) return;
  held.worker->load.measure(std::exchange(held.in_transit, 0), now_ms - held.began_ms);
  held.worker->load.leave_window(held.bytes);
}

dispatcher::lease_table::iterator dispatcher::end_lease(lease_table::iterator at) {
  const auto& held = at->second;
  if (held.in_transit != 0) held.worker->load.leave_window(held.bytes);
  held.worker->load.remove(held.bytes);
  return leased_.erase(at);
}

dispatcher::lease_table::iterator dispatcher::take_back(lease_table::iterator at,
                                                        std::uint64_t now_ms) {
  if (auto& query = at->second.query) {
    auto& waiting = queue_for(query->read);
    waiting.push_front(*std::move(query));
  } else if (at->second.basis.is_of_run()) {
    shards_.at(at->second.shard).runs.give_back(at->second.basis.actor, at->first, now_ms);
  } else {
    shards_.at(at->second.shard).schedule.give_back(at->second.basis.actor, now_ms);
  }
  return end_lease(at);
}

bool dispatcher::finish(std::uint64_t id, std::uint64_t now_ms) {
  const auto at = leased_.find(id);
  if (at == leased_.end()) return false;
  auto& ended = at->second;
  ++counts_.finished_turns;
  counts_.finished_ms += now_ms - ended.began_ms;
  confirm(ended, now_ms);
  if (ended.deadline_ms > now_ms) ended.worker->finished_ms[ended.name] = now_ms;
  end_lease(at);
  return true;
}

void dispatcher::cancel(std::uint64_t id, std::uint64_t now_ms) {
  cancelled_[id] = now_ms + worker_table::silence_ms;
}

void dispatcher::expire(std::uint64_t now_ms) {
  std::erase_if(cancelled_, [&](const auto& one) { return one.second <= now_ms; });
  for (auto at = leased_.begin(); at != leased_.end();) at = check_lease(at, now_ms);
  // Only if this process was stopped for a while. The table is about to forget their workers.
  for (auto at = takes_.begin(); at != takes_.end();) {
    const bool is_stale = at->worker->seen_ms + worker_table::silence_ms <= now_ms;
    at = is_stale ? reply_to(at) : std::next(at);
  }
  workers_.review(now_ms);
  std::set<std::uint32_t> versions;
  std::set<std::uint64_t> served;
  for (const auto& [name, worker] : workers_.all()) {
    if (!worker.is_gone) versions.insert(worker.version);
    if (worker.is_serving()) served.insert(worker.schema_hash);
  }
  for (auto& [index, shard] : shards_) {
    if (served.contains(shard.version.schema_hash)) shard.served_ms = now_ms;
  }
  const auto end_if_late = [&](const held_query& one) {
    if (one.deadline_ms > now_ms && versions.contains(one.read.basis.version)) return false;
    end_query(one, no_result(error_code::unreachable, "no worker has taken the query in time"));
    return true;
  };
  std::erase_if(queries_, end_if_late);
  std::erase_if(checks_, end_if_late);
}

/// Returns the next lease.
dispatcher::lease_table::iterator dispatcher::check_lease(lease_table::iterator at,
                                                          std::uint64_t now_ms) {
  auto& [id, held] = *at;
  const auto& worker = *held.worker;
  // A response that was lost must not close the window.
  if (held.began_ms + unlisted_ms - last_chance_ms <= now_ms) confirm(held, now_ms);
  if (held.lost_ms == never_ms && worker.seen_ms + worker_table::silence_ms <= now_ms) {
    held.lost_ms = now_ms;
  } else if (held.listed_ms + unlisted_ms - last_chance_ms <= worker.seen_ms) {
    held.lost_ms = std::min(held.lost_ms, now_ms + last_chance_ms);
  }
  const bool is_over = std::min(held.lost_ms, held.deadline_ms) <= now_ms;
  if (worker.blocked.ms != 0 && worker.blocked.lease != id && !held.query && !held.is_alone) {
    if (!is_over && worker.blocked.ms < blocked_ms_max) return std::next(at);
    cancel(id, now_ms);
    if (held.basis.is_of_run()) {
      const auto how = worker.blocked.lease != 0 ? run_schedule::loss::blameless
                                                 : run_schedule::loss::among_others;
      static_cast<void>(shards_.at(held.shard).runs.lose(held.basis.actor, id, how, true, now_ms));
      return end_lease(at);
    }
    // Any of its turns may be the cause, which running alone will show.
    const bool is_cleared = worker.blocked.lease != 0 ||
                            shards_.at(held.shard).schedule.lose(held.basis, loss::blocked, now_ms);
    return is_cleared ? take_back(at, now_ms) : end_lease(at);
  }
  if (!is_over) return std::next(at);
  confirm(held, now_ms);
  return lose(id, held, now_ms) ? end_lease(at) : std::next(at);
}

/// Returns false if the lease continues until its dead letter has committed.
bool dispatcher::lose(std::uint64_t id, lease& lost, std::uint64_t now_ms) {
  const bool is_late = lost.deadline_ms <= now_ms;
  if (is_late) cancel(id, now_ms);
  ++(is_late ? counts_.timed_out_turns : counts_.lost_turns);
  if (lost.query) {
    end_query(*lost.query,
              is_late ? no_result(error_code::read_timed_out, "the query's handler has timed out")
                      : no_result(error_code::unreachable, "the query's worker was lost"));
    return true;
  }
  if (lost.basis.is_of_run()) return lose_run(id, lost, now_ms);
  if (is_late) lost.worker->timed_out(lost.name, lost.began_ms, now_ms);
  const auto name = lost.basis.actor.type + '/' + printable(lost.basis.actor.key);
  out_.warnings.push_back("a turn of " + name + " on worker " + printable(lost.worker_name) +
                          (is_late ? " has timed out" : " was lost"));
  const auto how = lost.is_alone ? loss::alone : loss::among_others;
  auto& schedule = shards_.at(lost.shard).schedule;
  if (!schedule.lose(lost.basis, is_late ? loss::timeout : how, now_ms)) return true;
  const auto times = ' ' + std::to_string(turn_schedule::strikes_max) + " times";
  const item_result dead{
      result_kind::lost,
      {error_code::refused,
       (is_late ? "the handler has timed out" : "the handler has ended its worker") + times,
       {}}};
  out_.requests.push_back(
      {++requests_, lost.shard, false, encode(command_of({{{lost.basis, id, {dead}}}}))});
  lost.listed_ms = now_ms;
  lost.lost_ms = now_ms + gone_ms;
  lost.deadline_ms = is_late ? now_ms + gone_ms : never_ms;
  return false;
}

// ---- output ------------------------------------------------------------------------------------

void dispatcher::advance(std::uint32_t index, led_shard& shard, std::uint64_t now_ms) {
  for (; !shard.read.empty() && shard.read.front().expires_ms <= now_ms; shard.read.pop_front()) {
    const auto& read = shard.read.front().read;
    if (shard.schedule.is_current(read)) shard.schedule.give_back(read.basis.actor, now_ms);
  }
  out_.wake_ms = std::min(out_.wake_ms, shard.schedule.advance(now_ms));
  shard.runs.advance(now_ms);
  if (!shard.pause.is_over(now_ms, out_.wake_ms)) return;
  if (auto page = shard.version.has_live_runs ? shard.runs.begin_scan() : std::nullopt) {
    search(index, shard, *std::move(page));
  }
  if (auto page = shard.schedule.begin_scan()) search(index, shard, *std::move(page));
}

void dispatcher::search(std::uint32_t index, led_shard& shard, turn_search wanted) {
  out_.requests.push_back({++requests_, index, true, encode(query_of(wanted))});
  shard_of_request_.emplace(requests_, index);
  shard.reading += wanted.wanted.size();
  shard.searches.emplace(requests_, std::move(wanted));
}

/// The leaders of a worker's shards do not know of each other, so each uses a share of its limit.
std::size_t dispatcher::space_of(const waiting_take& take) const {
  constexpr std::size_t shares_max = 4;
  const auto& worker = *take.worker;
  if (!worker.gets_turns()) return 0;
  const auto share = std::max(worker.held_bytes_max * shards_.size() / shard_count_,
                              worker.held_bytes_max / shares_max);
  return std::min(worker.load.space(share), take_bytes_max - std::min(take_bytes_max, take.bytes));
}

/// All shards together read only as many turns as the waiting takes can hold, so that a turn has
/// its actor's latest items. A shard whose read is slow does not hold up the others for long.
void dispatcher::read_for_takes(std::uint64_t now_ms) {
  std::map<std::uint64_t, std::size_t> demand;  // by schema
  std::size_t bytes = 0;
  for (const auto& take : takes_) {
    const auto space = space_of(take);
    if (space != 0 && take.places() != 0) demand[take.request.schema_hash] += take.places();
    bytes = std::min(bytes + space, take_bytes_max);
  }
  if (demand.empty()) return;
  for (const auto& [index, shard] : shards_) {
    if (shard.reading == 0 || shard.reading_until_ms <= now_ms) continue;
    auto& left = demand[shard.version.schema_hash];
    left -= std::min(left, shard.reading);
    if (left == 0) out_.wake_ms = std::min(out_.wake_ms, shard.reading_until_ms);
  }
  auto at = shards_.lower_bound(next_read_);
  for (auto count = shards_.size(); count > 0; --count, ++at) {
    if (at == shards_.end()) at = shards_.begin();
    auto& [index, shard] = *at;
    if (!shard.schedule.has_ready() || shard.reading > 0) continue;
    auto& left = demand[shard.version.schema_hash];
    if (left == 0 || !shard.pause.is_over(now_ms, out_.wake_ms)) continue;
    auto wanted = shard.schedule.begin_read(std::min(left, read_turns_max));
    wanted.bytes_max = static_cast<std::uint32_t>(bytes);
    search(index, shard, std::move(wanted));
    shard.reading_until_ms = now_ms + read_turn_ms;
    left -= shard.reading;
    if (left == 0) out_.wake_ms = std::min(out_.wake_ms, shard.reading_until_ms);
    next_read_ = index + 1;
  }
}

dispatcher::lease& dispatcher::hand_out(waiting_take& take, turn read, std::uint64_t now_ms) {
  const auto timeout_ms = timeout_in(take.request.timeouts, read.basis.actor.type);
  // A turn that is to run alone first waits for the worker's other turns.
  const auto deadline_ms = read.is_alone ? never_ms : now_ms + timeout_ms;
  auto& added = leased_[read.lease] = {.worker_name = take.request.worker,
                                       .worker = take.worker,
                                       .basis = read.basis,
                                       .bytes = read.bytes(),
                                       .timeout_ms = timeout_ms,
                                       .deadline_ms = deadline_ms};
  added.in_transit = take.worker->load.add(added.bytes);
  added.listed_ms = now_ms + take.worker->load.transit_ms_max(added.in_transit);
  const auto& first = read.items.front();
  added.began_ms = now_ms;
  added.name = first.kind == item_kind::response ? "response" : first.name;
  added.attempt = read.attempt;
  added.waited_ms = read.now_ms - std::min(read.now_ms, first.time_ms);
  read.node = node_;
  take.bytes += added.bytes;
  take.reply.turns.push_back(std::move(read));
  return added;
}

void dispatcher::hand_out_query(waiting_take& take, held_query query, std::uint64_t now_ms) {
  query.read.lease = ++leases_;
  auto& added = hand_out(take, query.read, now_ms);
  added.deadline_ms = std::min(added.deadline_ms, query.deadline_ms);
  added.query = std::move(query);
}

void dispatcher::fill_with_checks(waiting_take& take, std::uint64_t now_ms) {
  if (take.worker->checked_types.empty() || !take.worker->gets_turns()) return;
  auto at = checks_.begin();
  while (at != checks_.end() && take.reply.turns.size() < read_turns_max &&
         take.bytes < take_bytes_max) {
    if (take.worker->checks(at->read.basis.version, at->read.basis.actor.type)) {
      hand_out_query(take, std::move(*at), now_ms);
      at = checks_.erase(at);
    } else {
      ++at;
    }
  }
}

void dispatcher::fill(waiting_take& take, std::uint64_t now_ms) {
  const auto has_space = [&] { return take.places() != 0 && space_of(take) != 0; };
  const auto add_queries = [&](std::size_t count_max) {
    for (auto at = queries_.begin(); at != queries_.end() && has_space() && count_max > 0;) {
      if (at->read.basis.version != take.request.version) {
        ++at;
        continue;
      }
      hand_out_query(take, std::move(*at), now_ms);
      at = queries_.erase(at);
      --count_max;
    }
  };
  // Neither queries nor other turns may starve the others, even at a capacity of 1.
  add_queries((take.request.capacity + leases_ % 2) / 2);
  fill_with_runs(take, (take.places() + leases_ % 2) / 2, now_ms);
  auto at = shards_.lower_bound(next_shard_);
  for (auto left = shards_.size(); left > 0 && has_space(); --left, ++at) {
    if (at == shards_.end()) at = shards_.begin();
    auto& [index, shard] = *at;
    if (shard.version.schema_hash != take.request.schema_hash) continue;
    for (; !shard.read.empty() && has_space(); shard.read.pop_front()) {
      auto& read = shard.read.front().read;
      if (!shard.schedule.is_current(read)) continue;
      if (read.basis.version != shard.version.active) {
        shard.schedule.give_back(read.basis.actor, now_ms);
        out_.wake_ms = now_ms;
        continue;
      }
      read.lease = ++leases_;
      shard.schedule.lease(read);
      hand_out(take, std::move(read), now_ms).shard = index;
      next_shard_ = index + 1;
    }
  }
  fill_with_runs(take, take.places(), now_ms);
  add_queries(take.request.capacity);
}

bool dispatcher::is_barred(const waiting_take& take) {
  const auto& request = take.request;
  return take.reply.has_conflict || (take.reply.newest_version > request.version &&
                                     !request.keeps_runs && !request.only_own_runs);
}

dispatcher_output dispatcher::take_output(std::uint64_t now_ms) {
  if (now_ms >= expire_ms_) {
    expire(now_ms);
    expire_ms_ = now_ms + lease_check_ms;
  }
  for (auto& [index, shard] : shards_) advance(index, shard, now_ms);
  has_full_worker_ = false;
  const auto is_answered = [now_ms](const waiting_take& take) {
    const auto& reply = take.reply;
    return is_barred(take) || reply.is_behind || !reply.turns.empty() || !reply.cancelled.empty() ||
           take.until_ms <= now_ms;
  };
  for (auto at = takes_.begin(); at != takes_.end();) {
    describe_versions(*at);
    if (!is_barred(*at)) fill(*at, now_ms);
    if (!is_barred(*at) && is_answered(*at)) {
      fill_with_own_runs(*at, now_ms);
      fill_with_checks(*at, now_ms);
    }
    at = is_answered(*at) ? reply_to(at) : std::next(at);
  }
  // Before a worker's own runs end its take, or they could keep all other work from being read.
  read_for_takes(now_ms);
  read_runs(now_ms);
  for (auto at = takes_.begin(); at != takes_.end();) {
    fill_with_own_runs(*at, now_ms);
    fill_with_checks(*at, now_ms);
    if (is_answered(*at)) {
      at = reply_to(at);
    } else {
      has_full_worker_ = has_full_worker_ || space_of(*at) == 0;
      out_.wake_ms = std::min(out_.wake_ms, at->until_ms);
      ++at;
    }
  }
  for (const auto& [index, shard] : shards_) {
    out_.wake_ms = std::min(out_.wake_ms, shard.runs.next_expiry_ms());
    if (!shard.read.empty()) out_.wake_ms = std::min(out_.wake_ms, shard.read.front().expires_ms);
  }
  if (!leased_.empty() || !queries_.empty() || !checks_.empty()) {
    out_.wake_ms = std::min(out_.wake_ms, expire_ms_);
  } else if (!workers_.all().empty() || !cancelled_.empty()) {
    out_.wake_ms = std::min(out_.wake_ms, now_ms + take_wait_ms);
  }
  return std::exchange(out_, {});
}

turns_report dispatcher::report(std::uint64_t now_ms) const {
  std::map<std::string_view, std::uint64_t> by_worker;
  std::map<std::uint32_t, shard_turns> by_shard;
  auto out = counts_;
  out.running_turns = leased_.size();
  for (const auto& [id, one] : leased_) {  // the oldest first
    const auto age_ms = now_ms - one.began_ms;
    ++by_worker[one.worker_name];
    if (out.running.size() < reported_turns_max) {
      out.running.push_back({one.basis.actor, one.name, one.worker_name, one.attempt, age_ms});
    }
    if (one.query) continue;
    auto& leased = by_shard[one.shard];
    ++leased.running_turns;
    // An actor that cannot keep up with its inbox never waits for a turn, but its items do.
    if (one.attempt == 1 && age_ms < handler_timeout_ms_default) {
      leased.waiting_ms = std::max(leased.waiting_ms, one.waited_ms);
    }
  }
  std::map<std::uint64_t, std::uint64_t> by_schema;
  for (const auto& [name, worker] : workers_.all()) {
    if (worker.is_gone) continue;
    out.workers.push_back(
        {name, worker.version, by_worker[name], worker.node, worker.schema_hash, worker.problem()});
    if (worker.is_serving()) ++by_schema[worker.schema_hash];
  }
  for (const auto& [index, shard] : shards_) {
    auto& one = out.shards.emplace_back(shard.schedule.report(now_ms));
    shard.runs.add_to(one, now_ms);
    if (shard.version.active == shard.version.newest) {  // held runs only wait for a free worker
      one.waiting_actors += std::exchange(one.held_actors, 0);
      one.held = {};
    }
    one.shard = index;
    one.workers = by_schema[shard.version.schema_hash];
    one.version = shard.version.active;
    one.pinned = pin_of(index);
    one.unserved_ms = one.workers == 0 ? now_ms - std::min(now_ms, shard.served_ms) : 0;
    one.running_turns = by_shard[index].running_turns;
    one.waiting_ms = std::max(one.waiting_ms, by_shard[index].waiting_ms);
  }
  return out;
}

}  // namespace troupe::durable
