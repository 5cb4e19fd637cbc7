#include "durable/effects/effect_schedule.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/utf8.hpp"
#include "durable/effects/failure_facts.hpp"
#include "durable/effects/retry_stop.hpp"
#include "durable/ownership.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/rate_limit.hpp"
#include "durable/type_pauses.hpp"

namespace troupe::durable {
namespace {

/// A request for a permit is repeated, because an operator may have reset the limit.
constexpr std::uint64_t permit_recheck_ms = 600'000;

std::uint64_t ms_in(std::chrono::milliseconds time) {
  return static_cast<std::uint64_t>(time.count());
}

/// No attempt starts later than this after the effect was created, even after an outage: an earlier
/// leader may have run it, and the receiver may have forgotten its key. By default an hour less
/// than idempotency_key_ttl, so that an app that receives the effect still has the key.
std::uint64_t last_attempt_ms(const effect_options& options) {
  return ms_in(std::max(options.retry_period, effect_options{}.retry_period) +
               std::chrono::hours{11});
}

std::uint64_t retry_delay_ms(const effect_options& options, std::uint32_t attempts) {
  constexpr std::uint32_t doublings_max = 32;
  return std::min(ms_in(options.retry_delay_min) << std::min(attempts - 1, doublings_max),
                  ms_in(options.retry_delay_max));
}

/// Changes the pause by up to half, within the options' bounds, so that effects that have failed
/// together do not return together.
std::uint64_t with_jitter(std::uint64_t pause_ms, const effect_options& options,
                          std::uint64_t random) {
  const auto from_ms = std::max(pause_ms / 2, ms_in(options.retry_delay_min));
  const auto to_ms = std::min(pause_ms * 3 / 2, ms_in(options.retry_delay_max));
  return from_ms < to_ms ? from_ms + (random % (to_ms - from_ms + 1)) : pause_ms;
}

/// Does not split a UTF-8 sequence.
std::string start_of_error(const std::string& message) {
  return std::string(codec::cut_text(message, last_error_bytes_max));
}

std::uint64_t effect_id_in(const std::string& request) {
  std::uint64_t id = 0;
  std::from_chars(request.data(), request.data() + request.size(), id);
  return id;
}

}  // namespace

void effect_schedule::active_effect::give_up(std::string why) {
  at = stage::ending;
  next = {};
  outcome.failure = {error_code::refused, std::move(why), {}};
}

effect_schedule::effect_type::effect_type(const std::string& name, const effect_options& given,
                                          effect_slots& from, std::function<void()> wake)
    : options(given),
      slots(from, name, static_cast<std::size_t>(given.concurrency), std::move(wake)) {}

/// If every result kept its place until it had committed, a commit could end only `concurrency`
/// effects. Large results do keep it, which bounds the memory.
std::size_t effect_schedule::effect_type::free_places() const {
  constexpr std::size_t results_per_place = 7;
  constexpr std::size_t small_result_bytes = 4096;
  const auto places = static_cast<std::size_t>(options.concurrency);
  const auto small_results = std::ranges::count_if(active, [](const auto& one) {
    const auto& outcome = one.second.outcome;
    return one.second.at == active_effect::stage::proposed &&
           outcome.value.size() + outcome.failure.message.size() <= small_result_bytes;
  });
  const auto extra = std::min(static_cast<std::size_t>(small_results), results_per_place * places);
  return places + extra - std::min(places + extra, active.size());
}

effect_schedule::effect_schedule(std::shared_ptr<const app_definition> app,
                                 std::shared_ptr<effect_slots> slots, std::function<void()> wake,
                                 bool has_jitter)
    : app_(std::move(app)),
      slots_(std::move(slots)),
      wake_(std::move(wake)),
      has_jitter_(has_jitter) {}

effect_schedule::effect_type& effect_schedule::type_named(const std::string& name) {
  if (const auto known = types_.find(name); known != types_.end()) return known->second;
  const auto* definition = app_->find_effect(name);
  auto options = definition == nullptr ? effect_options{} : definition->options;
  if (options.at_most_once && !options.retries) options.retries = 0;
  return types_.try_emplace(name, name, options, *slots_, wake_).first->second;
}

// ---- inputs ------------------------------------------------------------------------------------

bool effect_schedule::completed(std::uint64_t request_id, const result& outcome) {
  const auto request = requests_.extract(request_id);
  if (!request) return false;
  const auto [type, id] = request.mapped();
  if (type == nullptr) {
    listed(id, outcome);
  } else if (type->active.at(id).at == active_effect::stage::reading) {
    was_read(*type, id, outcome);
  } else if (type->active.at(id).at == active_effect::stage::claiming) {
    was_claimed(*type, id, outcome);
  } else if (type->active.at(id).at == active_effect::stage::spending) {
    was_spent(*type, id, outcome);
  } else if (outcome) {
    type->pause.completed(true);
    type->active.erase(id);
    histories_.erase(id);
  } else {
    type->pause.completed(false);
    type->active.at(id).at = active_effect::stage::ending;
  }
  return true;
}

/// A page holds all pending effects from `from` to its `next`, so the others in that range have
/// ended. Dropping them all at once saves a read for each, over the same deleted rows.
std::optional<work_reply> effect_schedule::accept_page(std::uint64_t from, const result& outcome) {
  if (!outcome) return std::nullopt;
  auto page = decode_reply<work_reply>(outcome->data.view());
  // No progress means that the query saw an older state than the status.
  if (!page || page->next <= from) return std::nullopt;
  for (auto& [name, type] : types_) {
    for (const auto id : type.waiting.ids_in(from, page->next)) {
      if (std::ranges::binary_search(page->items, id, {}, &work_item::id)) continue;
      type.waiting.remove(id);
      histories_.erase(id);
    }
  }
  return *std::move(page);
}

void effect_schedule::listed(std::uint64_t from, const result& outcome) {
  is_listing_ = false;
  const auto page = accept_page(from, outcome);
  listing_pause_.completed(page.has_value());
  if (!page) return;
  unlisted_id_ = page->next;
  has_more_ = page->has_more;
  for (const auto& item : page->items) {
    if (item.name == retry_stop_name && item.payload.ends_with(only_if_queued)) {
      stopped_if_queued_.push_back(effect_id_in(item.payload));
    } else if (item.name == retry_stop_name) {
      stop_retries(effect_id_in(item.payload));
    } else if (item.name == retry_wake_name) {
      wake_retry(effect_id_in(item.payload));
    }
    auto& type = type_named(item.name);
    if (type.active.contains(item.id)) continue;
    type.waiting.add(item.id, {codec::checksum64(item.actor.type),
                               codec::checksum64(tenant_of(app_->schema, item.actor)),
                               codec::checksum64(item.actor.key)});
  }
}

/// The effect is older than its stop, so it has been listed unless it has ended.
void effect_schedule::stop_retries(std::uint64_t id) {
  for (auto& [name, type] : types_) {
    const bool is_waiting = !type.waiting.ids_in(id, id + 1).empty();
    const auto active = type.active.find(id);
    const bool is_active = active != type.active.end();
    if (is_waiting || is_active) histories_[id].is_stopped = true;
    if (is_active && active->second.stop_flag) *active->second.stop_flag = true;
  }
  wake_retry(id);
}

void effect_schedule::wake_retry(std::uint64_t id) {
  for (auto& [name, type] : types_) {
    if (const auto active = type.active.find(id); active != type.active.end()) {
      active->second.is_woken = true;
    } else if (histories_.contains(id) && !type.waiting.ids_in(id, id + 1).empty()) {
      // Without a history, it waits for its turn and not for a time.
      type.waiting.add_retry(id, 0, type.waiting.remove(id));
    }
  }
}

/// Runs after the free places are taken, so an effect that a run starts just before it fails, such
/// as an alert, still begins.
void effect_schedule::stop_queued_effects() {
  for (const auto id : std::exchange(stopped_if_queued_, {})) {
    const auto is_active = [&](const auto& type) { return type.second.active.contains(id); };
    if (!histories_.contains(id) && std::ranges::none_of(types_, is_active)) stop_retries(id);
  }
}

void effect_schedule::was_read(effect_type& type, std::uint64_t id, const result& outcome) {
  auto page = accept_page(id, outcome);
  type.pause.completed(page.has_value());
  if (!page) return type.waiting.add_retry(id, 0, type.active.extract(id).mapped().owner);
  if (page->items.empty() || page->items.front().id != id) {
    type.active.erase(id);  // it was cancelled, or another leader has ended it
    histories_.erase(id);
    return;
  }
  auto& item = page->items.front();
  auto& effect = type.active.at(id);
  effect.at = active_effect::stage::read;
  effect.key = item.effect_key;
  const auto* const owner = app_->find_actor(item.actor.type);
  effect.is_of_run = owner != nullptr && owner->is_workflow;
  effect.needs_permit = rate_period_ms(item.sender.key) != 0;
  effect.created_ms = item.time_ms;
  effect.next = {.id = id,
                 .name = std::move(item.name),
                 .request = std::move(item.payload),
                 .key = std::move(item.effect_key),
                 .actor = std::move(item.actor),
                 .timeout_ms = ms_in(type.options.timeout),
                 .trace = std::move(item.trace),
                 .slot = std::move(effect.next.slot)};
}

/// A claim whose response was lost is refused when it is repeated, which errs on the safe side.
void effect_schedule::was_claimed(effect_type& type, std::uint64_t id, const result& outcome) {
  const bool is_refused = !outcome && outcome.error().code == error_code::refused;
  type.pause.completed(outcome || is_refused);
  auto& effect = type.active.at(id);
  if (outcome) {
    histories_[id].is_claimed = true;
    effect.at = active_effect::stage::read;
  } else if (is_refused) {
    effect.give_up("the effect runs at most once, and an earlier leader may have run it");
  } else {
    effect.at = active_effect::stage::unclaimed;
  }
}

/// If the response is lost, so is the permit, which errs on the safe side.
void effect_schedule::was_spent(effect_type& type, std::uint64_t id, const result& outcome) {
  type.pause.completed(outcome || outcome.error().code == error_code::refused);
  auto& effect = type.active.at(id);
  const auto spent = decode_reply<control_reply>(outcome ? outcome->data.view() : "");
  if (spent && spent->count != 0) {
    effect.needs_permit = false;
    effect.at = active_effect::stage::read;
    return;
  }
  type.waiting.add_retry(id, spent && !effect.is_woken ? effect.deadline_ms : 0, effect.owner);
  type.active.erase(id);
}

void effect_schedule::attempt_finished(std::uint64_t effect_id, attempt_result outcome) {
  for (auto& [name, type] : types_) {
    const auto found = type.active.find(effect_id);
    if (found == type.active.end()) continue;
    found->second.at = active_effect::stage::returned;
    found->second.outcome = std::move(outcome);
    return;
  }
}

// ---- outputs -----------------------------------------------------------------------------------

void effect_schedule::take_output(const shard_status& status, std::uint64_t now_ms,
                                  std::uint64_t& last_request_id, driver_output& out) {
  if (first_own_id_ == 0) first_own_id_ = status.next_id;
  note_pauses(status);
  const auto send = [&](in_flight what, bool is_query, std::string bytes) {
    requests_.emplace(++last_request_id, what);
    out.requests.push_back({last_request_id, is_query, std::move(bytes)});
  };
  for (auto& [name, type] : types_) {
    advance_attempts(type, status, now_ms, out);
    if (!type.pause.is_over(now_ms, out.wake_ms)) {
      static_cast<void>(type.slots.take(0));
      continue;
    }
    for (auto& [id, effect] : type.active) {
      if (effect.at == active_effect::stage::unspent) {
        effect.at = active_effect::stage::spending;
        send({&type, id}, false,
             encode(effect_done_command{.id = id, .key = effect.key, .spends_permit = true}));
      } else if (effect.at == active_effect::stage::unclaimed) {
        effect.at = active_effect::stage::claiming;
        send({&type, id}, false,
             encode(effect_done_command{.id = id, .key = effect.key, .is_claim = true}));
      }
      if (effect.at != active_effect::stage::ending) continue;
      effect.at = active_effect::stage::proposed;
      send({&type, id}, false, encode(result_of(type, id)));
    }
    for (auto& slot : type.slots.take(type.waiting.ready(now_ms, type.free_places()))) {
      const auto [id, owner] = type.waiting.pop(now_ms);
      type.active[id].owner = owner;
      type.active[id].next.slot = std::move(slot);
      send({&type, id}, true, encode(effects_query{id, 1}));
    }
    out.wake_ms = std::min(out.wake_ms, type.waiting.next_retry_ms(now_ms));
  }
  stop_queued_effects();
  if (is_listing_ || !listing_pause_.is_over(now_ms, out.wake_ms)) return;
  is_listing_ = needs_listing(status);
  if (is_listing_) {
    send({nullptr, unlisted_id_}, true, encode(effects_query{unlisted_id_, page_items_max}));
  }
}

effect_done_command effect_schedule::result_of(const effect_type& type, std::uint64_t id) {
  const auto& effect = type.active.at(id);
  effect_done_command done{.id = id,
                           .key = effect.key,
                           .value = effect.outcome.value,
                           .is_rejection = effect.outcome.is_rejection};
  if (effect.outcome.failure.code == error_code::ok) return done;
  done.failure = as_final(effect.outcome.failure);
  if (effect.is_of_run) {
    const auto& past = histories_[id];
    const bool is_inherited = id < first_own_id_ && !past.is_claimed;
    const auto own_bytes = done.failure.message.size();
    done.failure.message += effect.outcome.causes;
    done.failure = as_final(std::move(done.failure));
    const failure_facts facts{past.attempts > 1 || is_inherited, type.options.at_most_once,
                              past.attempts == 0 && !is_inherited,
                              done.failure.message.size() - own_bytes, past.is_at_retry_limit};
    done.value = facts.encode();
  }
  return done;
}

bool effect_schedule::is_paused(const effect_attempt& next, const shard_status& status) const {
  if (!is_type_paused(status, next.actor.type)) return false;
  const auto past = histories_.find(next.id);
  return past == histories_.end() || !past->second.is_stopped;
}

/// After a change, each held effect is read again, and held again if its type is still paused.
void effect_schedule::note_pauses(const shard_status& status) {
  std::vector<std::string> paused;
  for (const auto& pause : status.type_pauses) {
    if (pause.is_active()) paused.push_back(pause.type);
  }
  if (paused == paused_types_) return;
  paused_types_ = std::move(paused);
  for (auto& [name, type] : types_) type.waiting.release_held();
}

void effect_schedule::advance_attempts(effect_type& type, const shard_status& status,
                                       std::uint64_t now_ms, driver_output& out) {
  for (auto at = type.active.begin(); at != type.active.end();) {
    auto& [id, effect] = *at;
    bool stays = true;
    if (effect.at == active_effect::stage::returned) {
      stays = settle(type, id, effect, now_ms);
    } else if (effect.at == active_effect::stage::read && effect.next.name == retry_stop_name) {
      stays = settle_stop(type, id, effect, now_ms);
    } else if (effect.at == active_effect::stage::read && effect.next.name == retry_wake_name) {
      effect.at = active_effect::stage::ending;
      effect.next = {};
    } else if (effect.at == active_effect::stage::read && is_paused(effect.next, status)) {
      type.waiting.add_retry(id, never_ms, effect.owner);
      stays = false;
    } else if (effect.at == active_effect::stage::read) {
      start(type.options, effect, status, now_ms, out);
    }
    at = stays ? std::next(at) : type.active.erase(at);
  }
}

void effect_schedule::start(const effect_options& options, active_effect& effect,
                            const shard_status& status, std::uint64_t now_ms, driver_output& out) {
  auto& past = histories_[effect.next.id];
  const auto paused_ms = paused_ms_since(status, effect.next.actor.type, effect.created_ms);
  // No receiver has seen its key yet, so none can have forgotten it.
  const bool is_own = effect.next.id >= first_own_id_;
  if (past.attempts == 0 && is_own) past.held_ms = paused_ms;
  // A run's step ages from its first attempt. A claim shows whether an earlier leader has made one.
  if (past.attempts == 0 && effect.is_of_run && (is_own || options.at_most_once)) {
    past.held_ms = now_ms - std::min(now_ms, effect.created_ms);
    past.queued_for_ms = past.held_ms - std::min(past.held_ms, paused_ms);
    past.queued_at_ms = never_ms;
  }
  if (now_ms >= effect.created_ms + past.held_ms + last_attempt_ms(options)) {
    const std::string cause = past.queued_at_ms == never_ms ? "" : " after waiting for its rate";
    return effect.give_up(
        "the effect may or may not have run, and is too old for another attempt" + cause +
        ": its receiver may have forgotten the key; if that keeps keys for longer, raise the "
        "option retry_period");
  }
  if (past.is_stopped) {
    const auto last = past.last_error.empty() ? "" : "; the last error: " + past.last_error;
    effect.outcome.causes = past.last_causes;
    return effect.give_up("its run has ended its retries" + last);
  }
  if (effect.needs_permit) {
    past.queued_at_ms = std::min(past.queued_at_ms, now_ms);
    effect.at = active_effect::stage::unspent;
    effect.deadline_ms = now_ms + permit_recheck_ms;
    return;
  }
  if (options.at_most_once && !past.is_claimed) {
    effect.at = active_effect::stage::unclaimed;
    return;
  }
  past.queued_for_ms += now_ms - std::min(now_ms, std::exchange(past.queued_at_ms, never_ms));
  effect.retry_end_ms =
      effect.created_ms + paused_ms + past.queued_for_ms + ms_in(options.retry_period);
  auto next = std::exchange(effect.next, {});
  effect.at = active_effect::stage::running;
  effect.deadline_ms = now_ms + next.timeout_ms;
  next.number = ++past.attempts;
  next.stop_flag = effect.stop_flag = std::make_shared<std::atomic<bool>>(false);
  out.attempts.push_back(std::move(next));
}

/// A stop stays pending as long as its effect, so that the next leader finds it too.
bool effect_schedule::settle_stop(effect_type& type, std::uint64_t id, active_effect& stop,
                                  std::uint64_t now_ms) {
  stop.at = active_effect::stage::ending;
  const auto past = histories_.find(effect_id_in(std::exchange(stop.next, {}).request));
  if (past == histories_.end() || !past->second.is_stopped) return true;
  type.waiting.add_retry(id, now_ms + ms_in(type.options.retry_delay_min), stop.owner);
  return false;
}

bool effect_schedule::settle(effect_type& type, std::uint64_t id, active_effect& effect,
                             std::uint64_t now_ms) {
  effect.at = active_effect::stage::ending;
  auto& failure = effect.outcome.failure;
  if (failure.code == error_code::ok) return true;
  auto& past = histories_[id];
  past.last_error = start_of_error(failure.message);
  past.last_causes = start_of_error(effect.outcome.causes);
  const auto& options = type.options;
  const bool is_late = now_ms >= effect.retry_end_ms;
  past.is_at_retry_limit = !effect.outcome.should_retry ||
                           (options.retries && std::cmp_greater(past.attempts, *options.retries)) ||
                           (is_late && options.retry_period != effect_options{}.retry_period);
  if (!effect.outcome.should_retry) return true;

  if (past.is_stopped || is_late || past.is_at_retry_limit) {
    failure.message.insert(0, "no attempt succeeded; the last error: ");
    return true;
  }
  auto pause_ms = retry_delay_ms(options, past.attempts);
  if (has_jitter_) {
    pause_ms = with_jitter(pause_ms, options,
                           codec::checksum64(effect.key, std::to_string(past.attempts)));
  }
  type.waiting.add_retry(id, now_ms + pause_ms, effect.owner);
  return false;
}

/// A type that makes no progress reads no rows, so it does not notice that its effects have been
/// cancelled. Once most queued effects are, the listing starts over, which drops them.
bool effect_schedule::needs_listing(const shard_status& status) {
  if (has_more_) return true;
  const bool is_current = status.next_id >= unlisted_id_;
  if (is_current && queued() > 2 * status.effects.count + ended_effects_max) {
    unlisted_id_ = 1;
    return true;
  }
  return status.effects.count > 0 && status.last_effect_id >= unlisted_id_;
}

// ---- reports -----------------------------------------------------------------------------------

effect_progress effect_schedule::progress_of(std::uint64_t effect_id, std::uint64_t now_ms) const {
  effect_progress progress{.id = effect_id};
  const auto past = histories_.find(effect_id);
  if (past == histories_.end()) return progress;
  progress.attempts = past->second.attempts;
  progress.last_error = start_of_error(past->second.last_error + past->second.last_causes);
  for (const auto& [name, type] : types_) {
    progress.retry_ms = std::max(progress.retry_ms, type.waiting.retry_ms(effect_id));
    const auto found = type.active.find(effect_id);
    if (found == type.active.end() || found->second.at != active_effect::stage::running) continue;
    progress.is_running = true;
    progress.is_overdue = now_ms > found->second.deadline_ms;
  }
  return progress;
}

std::size_t effect_schedule::queued() const {
  std::size_t count = 0;
  for (const auto& [name, type] : types_) count += type.waiting.size();
  return count;
}

}  // namespace troupe::durable
