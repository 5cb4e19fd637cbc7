#include "http/actors/actor_calls.hpp"

#include "durable/encoding/json.hpp"
#include "http/wire/on_strand.hpp"

namespace troupe::http {

namespace {

/// A public handler, which keeps its schema alive.
struct called_handler {
  std::shared_ptr<const durable::schema> active;
  const durable::schema_handler* described;

  response operator()(const durable::call_reply& reply) const {
    auto out = reply.failure.code == error_code::ok ? response_with(reply.value)
                                                    : answer_of(reply.failure);
    out.headers.emplace_back("Troupe-Cursor", to_string(reply.cursor));
    return out;
  }

  [[nodiscard]] response response_with(std::string_view value) const {
    auto text = json_of_value(*active, described->result, value);
    if (text) return json_text_response(*std::move(text));
    if (described->is_query) return answer_of(text.error());
    // Status 413 would mean that the command was not applied.
    return answer_of(
        500, "too_large",
        "the command was applied, but its response cannot be sent: " + text.error().message);
  }
};

void send_actor_query(const exchange_ptr& call, durable::hosted_app& app, const actor_path& path,
                      const called_handler& called, std::string message) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  app.query(durable::actor_query{path.actor, path.name, std::move(message), call->user()},
            given->options, respond_to_read<durable::call_reply>(call, called));
}

void send_actor_command(const exchange_ptr& call, durable::hosted_app& app, const actor_path& path,
                        const called_handler& called, std::string message) {
  const auto query = read_query(call->request(), propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  durable::call_command command{path.actor, path.name, std::move(message), call->user()};
  if (const auto key = call->request().header("Idempotency-Key")) {
    const auto problem = durable::check_key("Idempotency-Key", *key);
    if (problem.code != error_code::ok) return call->respond(answer_of(problem));
    command.idempotency_key = *key;
  }
  propose_options options;
  options.timeout = query->timeout;
  app.propose(std::move(command), with_trace(call, options),
              on_strand(
                  call,
                  [call, called](const troupe::response& r) {
                    call->respond(called(reply_in<durable::call_reply>(r)));
                  },
                  [](const error& why) { return answer_of(why); }));
}

/// On the connection's strand.
void send_actor_call(const exchange_ptr& call, durable::hosted_app& app, const actor_path& path,
                     const called_handler& called, durable::encoded_outcome message) {
  if (!message) return call->respond(answer_of(message.error()));
  const auto send = names_query(app.definition(), path) ? send_actor_query : send_actor_command;
  send(call, app, path, called, *std::move(message));
}

durable::encoded_outcome message_in(const request& r, const called_handler& called) {
  return durable::value_from_json(*called.active, called.described->message, r.body);
}

}  // namespace

void call_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path) {
  auto active = app->active_schema();
  const auto described = durable::find_public_handler(*active, path.actor.type, path.name);
  if (!described) return call->respond(answer_of(described.error()));
  const called_handler called{std::move(active), *described};
  if (call->request().body.size() <= inline_json_bytes_max) {
    return send_actor_call(call, *app, path, called, message_in(call->request(), called));
  }
  post_aside(call, [call, app, path, called] {
    call->post([call, app, path, called, message = message_in(call->request(), called)]() mutable {
      send_actor_call(call, *app, path, called, std::move(message));
    });
  });
}

}  // namespace troupe::http
