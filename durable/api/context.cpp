#include "troupe/context.hpp"

#include <algorithm>

#include "codec/feature.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/encoding/schema_builder.hpp"
#include "durable/encoding/start_signal.hpp"

namespace troupe {

namespace {

/// The end of the year 9999, so that arithmetic on due times cannot overflow.
constexpr std::chrono::milliseconds timer_due_max{253'402'300'799'999};

[[noreturn]] void fail_handler(const std::string& why) {
  throw durable::handler_failure(error_code::refused, why);
}

std::string type_name(const durable::type_info& type) {
  return durable::name_of(durable::schema_type_of(type));
}

const durable::handler_definition& handler_for(const durable::actor_definition& actor,
                                               const durable::type_info& message) {
  const auto* handler = actor.find_handler(message);
  if (handler == nullptr) {
    fail_handler(actor.name + " does not handle " + type_name(message) +
                 "; add it to the `internal` list");
  }
  return *handler;
}

/// Empty if it is nested too deeply: a warning must not fail the handler.
std::string encode_field(const durable::field_info& field, const void* instance) {
  try {
    return durable::encode_value(field.type(), static_cast<const char*>(instance) + field.offset);
  } catch (const std::length_error&) {
    return {};
  }
}

}  // namespace

void context::destroy() {
  backend_.destroy();
  if (!fields_at_destroy_.empty()) return;
  for (const auto& field : actor_.state().fields) {
    fields_at_destroy_.push_back(encode_field(field, instance_));
  }
}

std::string context::field_set_after_destroy() const {
  for (std::size_t i = 0; i < fields_at_destroy_.size(); ++i) {
    const auto& field = actor_.state().fields[i];
    const auto value = encode_field(field, instance_);
    if (value != fields_at_destroy_[i] && value != field.default_value) return field.name;
  }
  return {};
}

std::chrono::milliseconds context::in_milliseconds(durable::any_duration given) const {
  return backend_.supports(codec::feature::schedules) ? given.clamped : given.wrapped;
}

time_point context::after(durable::any_duration delay) const {
  return now() + std::clamp(in_milliseconds(delay), -timer_due_max, timer_due_max);
}

request_id context::post(const durable::type_info& actor, std::string_view key,
                         const durable::type_info& type, const void* message, bool wants_response,
                         const durable::any_duration* delay_or_timeout) {
  const auto* receiver = app_.find_actor(actor.name);
  if (receiver == nullptr || (&receiver->state() != &actor && !receiver->is_workflow)) {
    fail_handler("app " + app_.name + " has no actor type " + type_name(actor) +
                 "; add it to actors<...>()");
  }
  durable::require_key("the receiver's key", key);
  const auto& handler = handler_for(*receiver, type);
  auto bytes = durable::encode_or_fail("the message", type, message);
  std::optional<std::int64_t> due_ms;
  if (delay_or_timeout != nullptr) {
    due_ms = std::min(after(*delay_or_timeout).time_since_epoch(), timer_due_max).count();
  }
  if (!wants_response) {
    due_ms ? backend_.send_at(*due_ms, *receiver, key, handler, std::move(bytes))
           : backend_.send(*receiver, key, handler, std::move(bytes));
    return 0;
  }
  if (actor_.find_handler(handler.response_name) == nullptr) {
    fail_handler(actor_.name + " requests " + handler.name + " but does not handle " +
                 handler.response_name + "; add it to the `internal` list, or use send()");
  }
  const auto id = backend_.request(*receiver, key, handler, std::move(bytes));
  if (due_ms) backend_.set_deadline(id, *due_ms);
  return id;
}

void context::post_start_again(const durable::type_info& workflow, std::string_view key,
                               const durable::type_info& type, const void* input) {
  if (!backend_.supports(codec::feature::sent_key_reuse)) {
    fail_handler(durable::needs_level_message(codec::feature::sent_key_reuse, "start_again()"));
  }
  const auto* receiver = app_.find_actor(workflow.name);
  if (receiver == nullptr || !receiver->is_workflow ||
      handler_for(*receiver, type).name != "start") {
    fail_handler("start_again() needs a workflow of app " + app_.name + " and its input, not " +
                 type_name(workflow) + " and " + type_name(type));
  }
  durable::require_key("the receiver's key", key);
  backend_.send(*receiver, key, {.name = std::string(durable::start_again_name)},
                durable::encode_or_fail("the input", type, input));
}

std::optional<durable::actor_address> context::sender() const {
  const auto* const from = backend_.sender();
  return from == nullptr ? std::nullopt : std::optional(*from);
}

void context::repeat(std::string_view name, std::string schedule, const durable::type_info& type,
                     const void* message) {
  durable::require_key("the timer's name", name);
  const auto& handler = handler_for(actor_, type);
  backend_.set_repeating_timer(name, std::move(schedule), handler,
                               durable::encode_or_fail("the timer's message", type, message));
}

void context::start_timer(std::string_view name, time_point due, const durable::type_info& type,
                          const void* message) {
  durable::require_key("the timer's name", name);
  const auto& handler = handler_for(actor_, type);
  const auto due_ms =
      std::clamp(due.time_since_epoch(), std::chrono::milliseconds{0}, timer_due_max);
  backend_.set_timer(name, due_ms.count(), handler,
                     durable::encode_or_fail("the timer's message", type, message));
}

void context::cancel_timer(std::string_view name) {
  durable::require_key("the timer's name", name);
  backend_.cancel_timer(name);
}

request_id context::start_effect(const durable::type_info& type, const void* request) {
  const auto* defined = app_.find_effect(type.name);
  if (defined == nullptr || &defined->request() != &type) {
    fail_handler("app " + app_.name + " has no effect " + type_name(type) + "; add effect<" +
                 type_name(type) + ">(handler)");
  }
  return backend_.effect(*defined, durable::encode_or_fail("the effect", type, request));
}

void context::add_event(const durable::type_info& type, const void* event) {
  if (&actor_.event() != &type) {
    fail_handler(actor_.name + " publishes " + type_name(type) + " but its event type is " +
                 type_name(actor_.event()) + "; declare `using event = " + type_name(type) + ";`");
  }
  backend_.publish(durable::encode_or_fail("the event", type, event));
}

}  // namespace troupe
