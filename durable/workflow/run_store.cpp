#include "durable/workflow/run_store.hpp"

#include <array>

#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/effects/retry_stop.hpp"
#include "durable/rate_limit.hpp"
#include "durable/trace_link.hpp"
#include "durable/workflow/held_children.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_engine.hpp"
#include "troupe/context.hpp"

namespace troupe::durable {

namespace {

/// A request is stored twice, and a handler may write 4 MiB.
constexpr std::size_t started_bytes_max = std::size_t{256} << 10U;
constexpr std::size_t started_step_overhead_bytes = 128;

// What is left after one step has failed at the limit. The last result may have exceeded it.
constexpr std::size_t spare_steps = 1000;
constexpr std::size_t spare_bytes = std::size_t{2} << 20U;

template <class Definition>
const Definition& require_in_program(const Definition* found, std::string_view name) {
  if (found != nullptr) return *found;
  throw handler_failure(error_code::refused,
                        std::string(name) + " is missing from this node's program");
}

}  // namespace

run_store::run_store(const run_call& call)
    : definition(call.definition),
      state(call.state),
      c(call.c),
      backend(call.c.backend()),
      app(call.c.app_definition()),
      journal(call.state.journal.view(), &backend) {}

std::uint64_t run_store::derive(char purpose, std::uint64_t number, std::string_view text) const {
  std::string input(1, purpose);
  for (const auto part : {journal.header().seed_high, journal.header().seed_low, number}) {
    std::array<char, sizeof(part)> bytes{};
    codec::store_big_endian(part, bytes.data());
    input.append(bytes.data(), bytes.size());
  }
  return codec::checksum64(input, text);
}

// ---- steps -------------------------------------------------------------------------------------

bool run_store::has_room_for_result(std::size_t bytes) const {
  if (bytes <= short_value_bytes_max) return true;
  if (journal.form() == journal_form::single_field) return journal.has_room(bytes);
  return journal.totals().bytes + bytes <= 2 * journal.limits().bytes_max;
}

bool run_store::fails_at_limit(step_number number, const step_request& request,
                               bool is_shielded) const {
  const auto limits = journal.limits();
  const bool is_single = journal.form() == journal_form::single_field;
  const bool is_kept = is_single || request.arguments.size() <= shown_bytes_max;
  const auto bytes = journal.spilled_bytes() + request.name.size() + request.type.size() +
                     request.key.size() + (is_kept ? request.arguments.size() : 0);
  if (number <= limits.steps_max && journal.has_room(bytes)) return false;
  const auto total_bytes = journal.totals().bytes + bytes;
  if (number > (is_single ? 1 : 2) * limits.steps_max) {
    throw handler_failure(error_code::too_large,
                          describe_step(number, request) + " exceeds the limit of " +
                              std::to_string(limits.steps_max) + " steps; continue with restart()");
  }
  if (is_single || total_bytes > 2 * limits.bytes_max) {
    throw handler_failure(error_code::too_large,
                          run_is_full(journal, describe_step(number, request)));
  }
  if (is_shielded || request.kind == step_kind::send) return false;
  return !journal.totals().has_reached_limit || number > limits.steps_max + 1 + spare_steps ||
         total_bytes > limits.bytes_max + spare_bytes;
}

void run_store::start_step(const step_request& request, std::int64_t due_ms, bool is_shielded,
                           bool is_undo_step) {
  const auto number = journal.totals().steps + 1;
  const bool fails = fails_at_limit(number, request, is_shielded);
  started_bytes_ += started_step_overhead_bytes + request.name.size() + request.type.size() +
                    request.key.size() + request.arguments.size();
  journal.append({.kind = record_kind::step,
                  .flags = (is_shielded ? record_flag::shielded : 0) |
                           (is_undo_step ? record_flag::undo_step : 0) |
                           (request.cleans_up ? record_flag::cleans_up : 0),
                  .time_ms = backend.now_ms(),
                  .step = request.earlier_step,
                  .how = as_how(request.kind),
                  .number = fails ? 0 : dispatch(number, request),
                  .ms = request.limit == 0 ? due_ms : request.limit,
                  .name = request.name,
                  .type = request.type,
                  .key = request.key,
                  .value = request.arguments});
  if (!fails) return;
  const auto limits = journal.limits();
  const auto why = "the run has reached its limit of " + std::to_string(limits.steps_max) +
                   " steps or " + std::to_string(limits.bytes_max) + " bytes; restart it earlier";
  journal.append({.kind = record_kind::result,
                  .flags = record_flag::at_limit |
                           (has_rules_8() ? record_flag::threw | record_flag::not_begun : 0),
                  .time_ms = backend.now_ms(),
                  .step = number,
                  .how = as_how(step_state::failed),
                  .value = why});
}

bool run_store::has_started_enough() const {
  return journal.form() != journal_form::single_field && started_bytes_ > started_bytes_max;
}

std::uint64_t run_store::start_effect(step_number number, const step_request& request,
                                      const journal_step& earlier, const effect_permit& permit) {
  // With the request, because a run that is restored from a backup may take another path.
  auto what = (std::string(request.name) + '\0').append(request.arguments);
  const auto rejections = earlier.rejections + (earlier.state == step_state::failed ? 1 : 0);
  if (rejections != 0) what += std::to_string(rejections);
  auto key = hex_of_number(derive('k', number, what)) + hex_of_number(derive('l', number, what));
  return backend.keyed_effect(require_in_program(app.find_effect(request.name), request.name),
                              std::string(request.arguments), std::move(key), permit);
}

void run_store::start_permitted_step(step_number number) {
  const auto& step = journal.step(number);
  auto request = step.request;
  request.arguments = journal.arguments_of(number);
  effect_permit permit{std::string(request.key), std::to_string(step.id)};
  if (rate_period_ms(request.key) != 0) {
    permit.request = encode_value(run_note{.max = request.limit});
  }
  journal.append({.kind = record_kind::ready,
                  .step = number,
                  .number = start_effect(number, request, step, permit)});
}

void run_store::release_permit(std::string_view limit, std::uint64_t request_id) {
  const auto& to = require_in_program(app.find_actor(limit_type), limit_type);
  backend.send(to, limit, *to.find_handler(release_name),
               encode_value(run_note{std::to_string(request_id)}));
}

child_message run_store::message_to_child(step_number number, const step_request& request,
                                          const journal_step& earlier) {
  child_message message{.parent_type = std::string(definition.name), .parent_key = backend.key()};
  if (undoes_child(request) && (earlier.id == 0 || earlier.has(record_flag::not_begun))) {
    message.id = journal.step(undone_step_in(request.arguments)).id;
    message.parent_type += start_mark::undoes;
    forget_child(backend, journal.header(), std::to_string(message.id));
    return message;
  }
  const bool is_detached = detaches_child(request);
  if (is_detached || is_strict()) {
    message.parent_type += is_detached ? start_mark::detached : start_mark::owned;
  }
  // Without an input, it can only be retried.
  const bool retries = earlier.id != 0 && backend.supports(codec::feature::step_repair) &&
                       may_have_started_child(journal, number);
  if (!retries) message.payload = raft::bytes(std::string(request.arguments));
  const bool reuses_key = !retries && journal.reuses_keys();
  message.id = reuses_key || is_detached ? 0 : earlier.id;
  message.is_failed = reuses_key || message.id != 0;
  return message;
}

std::uint64_t run_store::dispatch(step_number number, const step_request& request,
                                  const journal_step& earlier) {
  if (request.kind == step_kind::sleep || request.kind == step_kind::signal) return 0;
  std::string payload(request.arguments);
  auto type = request.type;
  auto name = request.name;
  if (request.kind == step_kind::effect) {
    if (request.limit == 0) return start_effect(number, request, earlier, {});
    type = limit_type;
    name = acquire_name;
    payload = encode_value(run_note{.max = request.limit});
  }
  if (request.kind == step_kind::child || detaches_child(request)) {
    name = start_child_name;
    payload = encode_value(message_to_child(number, request, earlier));
  }
  const auto& to = require_in_program(app.find_actor(type), type);
  if (awaits_other_run(request)) {
    return backend.request(to, request.key, {.name = std::string(name)}, std::move(payload));
  }
  const auto& handler = require_in_program(to.find_handler(name), name);
  if (request.kind != step_kind::send) {
    return backend.request(to, request.key, handler, std::move(payload));
  }
  backend.send(to, request.key, handler, std::move(payload));
  return 0;
}

void run_store::repeat_step(step_number number, bool keeps_place) {
  const auto& step = journal.step(number);
  auto request = step.request;
  request.arguments = journal.arguments_of(number);
  journal.append({.kind = record_kind::repeat,
                  .flags = keeps_place ? record_flag::keeps_place : 0,
                  .step = number,
                  .number = dispatch(number, request, step)});
  if (is_stopping() && !step.has(record_flag::shielded)) stop_retries(number);
}

void run_store::stop_retries(step_number number) {
  const auto& step = journal.step(number);
  if (step.request.kind != step_kind::effect || !backend.supports(codec::feature::stop_rule)) {
    return;
  }
  if (step.awaits_permit()) {
    release_permit(step.request.key, step.id);
    const bool fails = step.is_cancelled && !step.was_uncertain;
    return journal.append(
        {.kind = record_kind::result,
         .time_ms = backend.now_ms(),
         .step = number,
         .how = as_how(fails ? step_state::failed : step_state::uncertain),
         .value = fails ? cancelled_before_start : "its run has stopped waiting for a permit"});
  }
  backend.effect({.name = std::string(retry_stop_name)}, std::to_string(step.id));
}

void run_store::cancel_step(step_number number) {
  if (journal.step(number).is_cancelled) return;
  journal.append({.kind = record_kind::cancellation, .step = number});
  const auto& step = journal.step(number);
  if (step.state != step_state::pending) return;
  if (step.request.kind != step_kind::child) return stop_retries(number);
  if (!has_rules_8()) cancel_child(step);
}

void run_store::cancel_child(const journal_step& child) {
  if (is_strict()) journal.header().mark(run_mark::lost_work);
  send_to_run(child.request.type, child.request.key, cancel_child_name, {.id = child.id});
}

void run_store::send_to_run(std::string_view type, std::string_view key, std::string_view handler,
                            const child_message& message) {
  const auto& to = require_in_program(app.find_actor(type), type);
  backend.send(to, key, require_in_program(to.find_handler(handler), handler),
               encode_value(message));
}

}  // namespace troupe::durable
