#include "durable/api/define_actor.hpp"
#include "durable/app_definition.hpp"
#include "troupe/context.hpp"

namespace troupe::durable {
namespace {

/// A handler may pass on any error, but other codes would make the caller retry, or doubt the
/// outcome. Only the workflow engine's handlers choose their reason.
error as_rejection(error returned, const actor_definition& actor) {
  const bool is_final =
      returned.code == error_code::invalid_argument || returned.code == error_code::too_large;
  return {is_final ? returned.code : error_code::refused,
          std::move(returned.message),
          {},
          actor.is_workflow ? returned.reason : error_reason::rejected};
}

}  // namespace

raft::expected<handler_output, error> run_handler(const app_definition& app,
                                                  const actor_definition& actor,
                                                  const handler_definition& handler,
                                                  context_backend& backend,
                                                  const handler_input& input, actor_object object) {
  const auto& type = actor.state();
  if (!object) {
    object = actor.create();
    if (!input.state.empty()) decode_or_fail("the stored state", type, input.state, object.get());
  }
  context c(app, actor, backend, object.get());
  if (!input.state.empty() && input.migrate_from != 0 && actor.migrate != nullptr) {
    actor.migrate(object.get(), c, static_cast<int>(input.migrate_from));
  }
  auto response = handler.invoke(object.get(), c, input);
  if (!response) return raft::unexpected(as_rejection(std::move(response).error(), actor));
  if (handler.is_query) return handler_output{*std::move(response), {}};
  value_facts facts;
  // The members are initialized in order, so the object is encoded before it moves.
  return handler_output{
      *std::move(response), encode_or_fail("the actor's state", type, object.get(), &facts),
      c.field_set_after_destroy(),
      facts.is_exact ? decoded_actor{std::move(object), type.object_bytes + facts.heap_bytes}
                     : decoded_actor{}};
}

}  // namespace troupe::durable
