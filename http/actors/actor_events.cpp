#include "http/actors/actor_events.hpp"

#include "durable/shard/queues/event_log.hpp"
#include "durable/workflow/public_errors.hpp"
#include "http/actors/event_feed.hpp"

namespace troupe::http {

void watch_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                 const guard& door) {
  const auto shard = app->shard_of(path.actor);
  const auto active = app->active_schema(shard);
  const auto type = durable::find_actor(*active, path.actor.type);
  if (!type) return call->respond(answer_of(type.error()));
  if ((*type)->event.kind == durable::type_kind::nothing) {
    return call->respond(
        invalid_argument("actor type '" + path.actor.type + "' publishes no events"));
  }
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto poll = [app, is_end_user = call->end_user() != nullptr](
                        const std::string& account, durable::poll_query sent,
                        const query_options& options, completion done) {
    // A page may watch its key before the first call, while the last user's events are stored.
    if (is_end_user && sent.after == durable::event_cursor{}) {
      sent.after = durable::start_of_living_actor;
    }
    return app->poll(account, sent, options, std::move(done));
  };
  const auto to_json = [app, shard, active, name = path.actor.type, form = given->form,
                        is_run = (*type)->is_workflow, &door,
                        call](std::string_view value, std::size_t bytes_max) {
    std::string shown;
    if (is_run && hides_exceptions(door, *call)) {
      shown = durable::public_run_value(value);
      value = shown;
    }
    auto current = output_schema(app, shard);
    if (current->version < active->version || !current->actors.contains(name)) current = active;
    return json_of_value(*current, current->actors.at(name).event, value, bytes_max, form);
  };
  serve_events(call,
               {.actor = path.actor,
                .poll = poll,
                .to_json = to_json,
                .recovery = "query the actor, and watch from the cursor of that response",
                .need = actor_need_of(call->request(), path, app.get())},
               door);
}

}  // namespace troupe::http
