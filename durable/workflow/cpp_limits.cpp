// The actor type troupe::step_limits. A run asks with a request, whose ID is the permit's tag. The
// grant is the message with which a child ends, so a workflow's schema needs nothing new. A
// request with a number is a shard's, for the retry of an effect; see effect_permits.cpp.
#include <string>

#include "durable/workflow/permits.hpp"
#include "durable/workflow/run_handlers.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable {

namespace {

template <auto Change>
encoded_outcome change_permits(void* state, context& c, const handler_input& input) {
  auto& backend = c.backend();
  auto note = decode_or_fail<run_note>("the message", input.message);
  if (note.max != 0 && note.number == 0) note.tag = std::to_string(input.request_id);
  const permit_sender grant = [&](const actor_address& run, const run_note& granted) {
    const auto& to = *c.app_definition().find_actor(run.type);
    if (granted.number != 0) {
      return backend.send(to, run.key, {.name = std::string(live_permit_name)},
                          encode_value(granted));
    }
    backend.send(to, run.key, *to.find_handler(child_ended_name),
                 encode_value(child_message{.id = std::stoull(granted.tag),
                                            .parent_type = std::string(limit_type),
                                            .parent_key = backend.key()}));
  };
  if (Change(*static_cast<permit_state*>(state), backend, note, grant)) {
    const auto& self = c.actor_definition();
    backend.send(self, backend.key(), *self.find_handler(release_name), encode_value(run_note{}));
  }
  return std::string(encoded_nothing);
}

}  // namespace

template <>
actor_definition define_actor<step_limits>() {
  actor_definition actor;
  actor.name = limit_type;
  actor.state = &type_of<permit_state>;
  actor.event = &type_of<void>;
  actor.create = &create_actor<permit_state>;
  actor.warnings = [] { return std::vector<std::string>(); };
  add_run_handler(actor, acquire_name,
                  {.message = &type_of<run_note>, .invoke = &change_permits<acquire_permit>});
  add_run_handler(actor, release_name,
                  {.message = &type_of<run_note>, .invoke = &change_permits<release_permit>});
  return actor;
}

}  // namespace troupe::durable
