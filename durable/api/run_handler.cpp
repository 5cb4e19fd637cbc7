#include "durable/api/define_actor.hpp"
#include "durable/app_definition.hpp"
#include "troupe/context.hpp"

namespace troupe::durable {

namespace {

struct handler_run {
  const app_definition& app;
  const actor_definition& actor;
  const handler_definition& handler;
  const handler_input& input;
  context_backend& backend;
  raft::expected<handler_output, error> result = handler_output{};

  void on(void* instance) {
    context c(app, actor, backend, instance);
    const auto& type = actor.state();
    if (!input.state.empty()) {
      decode_or_fail("the stored state", type, input.state, instance);
      if (input.migrate_from != 0 && actor.migrate != nullptr) {
        actor.migrate(instance, c, static_cast<int>(input.migrate_from));
      }
    }
    auto response = handler.invoke(instance, c, input);
    if (!response) {
      result = raft::unexpected(as_rejection(std::move(response).error()));
      return;
    }
    result->response = *std::move(response);
    if (handler.is_query) return;
    result->state = encode_or_fail("the actor's state", type, instance);
    result->field_set_after_destroy = c.field_set_after_destroy();
  }

  /// A handler may pass on any error, but other codes would make the caller retry, or doubt the
  /// outcome.
  static error as_rejection(error returned) {
    const bool is_final =
        returned.code == error_code::invalid_argument || returned.code == error_code::too_large;
    return {is_final ? returned.code : error_code::refused, std::move(returned.message), {}};
  }
};

}  // namespace

raft::expected<handler_output, error> run_handler(const app_definition& app,
                                                  const actor_definition& actor,
                                                  const handler_definition& handler,
                                                  context_backend& backend,
                                                  const handler_input& input) {
  handler_run run{app, actor, handler, input, backend};
  actor.with_instance(&run, [](void* argument, void* instance) {
    static_cast<handler_run*>(argument)->on(instance);
  });
  return std::move(run.result);
}

}  // namespace troupe::durable
