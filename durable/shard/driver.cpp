#include "durable/shard/driver.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "durable/protocol_fields.hpp"
#include "durable/shard/limits.hpp"

namespace troupe::durable {
namespace {

/// One at a time would fall behind callers that add messages during each round trip.
constexpr std::uint64_t delivers_in_flight_max = 4;
constexpr std::uint64_t pause_growth_max = 8;

}  // namespace

attempt_result run_attempt(const app_definition& app, const effect_attempt& effect,
                           const attempt& current) {
  const auto retry = [](std::string why) {
    return attempt_result{true, {error_code::refused, std::move(why), {}}};
  };
  const auto* definition = app.find_effect(effect.name);
  if (definition == nullptr) return retry("this node's program has no effect " + effect.name);
  try {
    auto outcome = definition->run(effect.request, current);
    if (!outcome) return {.failure = as_final(std::move(outcome).error()), .is_rejection = true};
    return {.value = *std::move(outcome)};
  } catch (const std::exception& e) {
    return retry(e.what());
  } catch (...) {
    return retry("the effect handler threw");
  }
}

driver::driver(std::shared_ptr<const app_definition> app, driver_options options)
    : app_(std::move(app)), options_(options) {}

void driver::observe(const shard_status& status) {
  if (!status_ || status.position >= status_->position) status_ = status;
}

void driver::set_active_version(std::uint32_t version) {
  active_version_ = version;
}

void driver::completed(std::uint64_t request_id, const result& outcome) {
  if (channels_.completed(request_id, outcome)) return;
  const auto request = requests_.extract(request_id);
  if (!request) return;
  const auto what = request.mapped();
  bool has_succeeded = false;
  if (what.why == purpose::fetch || what.why == purpose::refetch) {
    if (what.why == purpose::fetch) reserved_places_ = 0;
    if (outcome) {
      auto page = decode_reply<work_reply>(outcome->data.view());
      has_succeeded = page && fetched(what, *std::move(page));
    }
    if (!has_succeeded && what.why == purpose::refetch) {
      waiting_.emplace(0, backoff{what.effect_id, active_.at(what.effect_id).attempts});
      active_.erase(what.effect_id);
    }
  } else {
    if (outcome) {
      const auto status = decode_reply<shard_status>(outcome->data.view());
      has_succeeded = status.has_value();
      if (status) observe(*status);
    }
    if (what.why == purpose::effect_done) {
      active_.at(what.effect_id).is_proposed = false;
      if (has_succeeded) active_.erase(what.effect_id);
    }
  }
  has_failed_ = has_failed_ || !has_succeeded;
  if (has_succeeded) pause_ms_ = 0;
}

bool driver::fetched(const in_flight& what, work_reply page) {
  if (what.why == purpose::fetch) {
    // No progress means that the query saw an older state than the status.
    if (page.next <= unseen_effect_id_) return false;
    unseen_effect_id_ = page.next;
  } else if (page.items.empty() || page.items.front().id != what.effect_id) {
    if (page.next <= what.effect_id) return false;
    active_.erase(what.effect_id);  // another leader has ended it
    return true;
  }
  for (auto& item : page.items) {
    auto& effect = active_[item.id];
    effect.created_ms = item.time_ms;
    effect.key = item.effect_key;
    ready_.push_back({item.id, std::move(item.name), std::move(item.payload),
                      std::move(item.effect_key), std::move(item.actor), ++effect.attempts,
                      options_.attempt_timeout_ms, std::move(item.trace)});
  }
  return true;
}

void driver::attempt_finished(std::uint64_t effect_id, attempt_result outcome) {
  const auto effect = active_.find(effect_id);
  if (effect != active_.end()) effect->second.outcome = std::move(outcome);
}

driver_output driver::take_output(std::uint64_t now_ms) {
  driver_output out;
  start_attempts(out, now_ms);
  settle_attempts(now_ms);
  if (std::exchange(has_failed_, false)) {
    pause_ms_ = std::clamp(2 * pause_ms_, options_.pause_ms, pause_growth_max * options_.pause_ms);
    paused_until_ms_ = now_ms + pause_ms_;
  }
  // Cluster time may have gone back.
  paused_until_ms_ = std::min(paused_until_ms_, now_ms + pause_growth_max * options_.pause_ms);
  if (now_ms < paused_until_ms_) {
    out.wake_ms = paused_until_ms_;
  } else if (!status_) {
    if (count(purpose::status) == 0) send(out, {purpose::status}, encode(status_query{}));
  } else if (!status_->is_stopped(options_.origin)) {
    propose_due_work(out, now_ms);
    propose_results(out);
    fetch_effects(out, now_ms);
    out.wake_ms = std::min(
        out.wake_ms, channels_.take_requests(*status_, now_ms, last_request_id_, out.requests));
  }
  return out;
}

void driver::send(driver_output& out, in_flight what, std::string bytes) {
  const bool is_query =
      what.why == purpose::status || what.why == purpose::fetch || what.why == purpose::refetch;
  requests_.emplace(++last_request_id_, what);
  out.requests.push_back({last_request_id_, is_query, std::move(bytes)});
}

std::size_t driver::count(purpose why) const {
  return static_cast<std::size_t>(std::count_if(
      requests_.begin(), requests_.end(), [&](const auto& one) { return one.second.why == why; }));
}

void driver::start_attempts(driver_output& out, std::uint64_t now_ms) {
  for (auto& next : std::exchange(ready_, {})) {
    auto& effect = active_.at(next.id);
    if (now_ms < effect.created_ms + options_.last_attempt_ms) {
      out.attempts.push_back(std::move(next));
      continue;
    }
    effect.outcome = attempt_result{
        .failure = {error_code::refused,
                    "the effect may or may not have run, and is too old for another attempt: its "
                    "receiver may have forgotten the key",
                    {}}};
  }
}

/// An effect that waits for a retry gives up its place, so that it cannot starve the others.
void driver::settle_attempts(std::uint64_t now_ms) {
  for (auto at = active_.begin(); at != active_.end();) {
    auto& [id, effect] = *at;
    if (!effect.outcome || !effect.outcome->should_retry) {
      ++at;
    } else if (now_ms >= effect.created_ms + options_.give_up_ms) {
      effect.outcome->should_retry = false;
      effect.outcome->failure.message.insert(0, "no attempt succeeded; the last error: ");
      effect.outcome->failure = as_final(std::move(effect.outcome->failure));
      ++at;
    } else {
      constexpr std::uint32_t doublings_max = 20;
      const auto delay_ms = options_.backoff_ms_min << std::min(effect.attempts - 1, doublings_max);
      waiting_.emplace(now_ms + std::min(delay_ms, options_.backoff_ms_max),
                       backoff{id, effect.attempts});
      at = active_.erase(at);
    }
  }
}

void driver::propose_due_work(driver_output& out, std::uint64_t now_ms) {
  // Only a program of the active version knows that version's schema.
  const auto version = std::max(active_version_, status_->version);
  if (app_->version == version && status_->schema_version < version &&
      count(purpose::declare) == 0) {
    send(out, {purpose::declare},
         encode(declare_command{encode_schema(app_->schema), status_->place}));
  }

  const shard_limits limits;
  const auto entries = [](std::uint64_t total, std::uint64_t each) {
    return (total + each - 1) / each;
  };
  const auto wanted = std::max(entries(status_->messages.count, limits.entry_handlers_max),
                               entries(status_->messages.bytes, limits.entry_message_bytes_max));
  const auto delivers =
      status_->has_deliveries() ? std::clamp<std::uint64_t>(wanted, 1, delivers_in_flight_max) : 0;
  for (auto sent = count(purpose::deliver); sent < delivers; ++sent) {
    send(out, {purpose::deliver}, encode(deliver_command{}));
  }

  if (count(purpose::tick) > 0) return;
  if (status_->next_tick_ms <= std::max(now_ms, status_->now_ms)) {
    send(out, {purpose::tick}, encode(tick_command{}));
  } else {
    out.wake_ms = status_->next_tick_ms;
  }
}

void driver::propose_results(driver_output& out) {
  for (auto& [id, effect] : active_) {
    if (!effect.outcome || std::exchange(effect.is_proposed, true)) continue;
    const auto& outcome = *effect.outcome;
    auto failure = outcome.failure.code == error_code::ok ? error{} : as_final(outcome.failure);
    send(out, {purpose::effect_done, id},
         encode(effect_done_command{id, effect.key, std::move(failure), outcome.value,
                                    outcome.is_rejection && status_->has_level_3()}));
  }
}

void driver::fetch_effects(driver_output& out, std::uint64_t now_ms) {
  const auto free_places = [&] {
    return options_.attempts_max - active_.size() - reserved_places_;
  };
  const bool has_unseen =
      status_->effects.count > 0 && status_->last_effect_id >= unseen_effect_id_;
  const auto is_retry_due = [&] { return !waiting_.empty() && waiting_.begin()->first <= now_ms; };

  // While both kinds wait, they take turns for the free places.
  const auto fetch_unseen = [&](std::size_t places) {
    if (!has_unseen || places == 0 || count(purpose::fetch) > 0) return;
    reserved_places_ = std::min<std::size_t>(places, page_items_max);
    is_turn_of_retries_ = true;
    send(out, {purpose::fetch},
         encode(effects_query{unseen_effect_id_, static_cast<std::uint32_t>(reserved_places_)}));
  };
  if (!is_turn_of_retries_) fetch_unseen(free_places());
  while (is_retry_due() && free_places() > 0) {
    const auto [id, attempts] = waiting_.begin()->second;
    waiting_.erase(waiting_.begin());
    active_[id].attempts = attempts;
    is_turn_of_retries_ = false;
    send(out, {purpose::refetch, id}, encode(effects_query{id, 1}));
  }
  fetch_unseen(free_places());
  if (!waiting_.empty() && !is_retry_due()) {
    out.wake_ms = std::min(out.wake_ms, waiting_.begin()->first);
  }
}

}  // namespace troupe::durable
