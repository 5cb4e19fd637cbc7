#include "http/actors/actor_calls.hpp"

#include <algorithm>

#include "durable/encoding/json.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/trace_link.hpp"
#include "durable/workflow/public_errors.hpp"
#include "groups/requests/write_trace.hpp"
#include "http/access/client_replies.hpp"
#include "http/access/guard.hpp"
#include "http/actors/run_checks.hpp"
#include "http/actors/run_wait.hpp"
#include "http/wire/on_strand.hpp"
#include "http/wire/request_trace.hpp"

namespace troupe::http {

namespace {

/// The SDKs compare this text, and do not repeat such a call.
constexpr std::string_view unsent_response =
    "the command was applied, but its response is too large: ";

/// A public handler, which keeps its schema alive.
struct called_handler {
  std::shared_ptr<const durable::schema> active;
  const durable::schema_handler* described;
  const guard* door;
  std::string run_handler;                           ///< its name; empty unless the actor is a run
  std::optional<std::chrono::seconds> wait{};        ///< that the response confirms
  std::optional<durable::shard_place> lane_shard{};  ///< of a call with a lane
  bool has_position = false;                         ///< likewise
  bool is_forwarded = false;                         ///< see forwarded_header
  bool is_start = false;                             ///< it may return a bool, unlike `described`

  [[nodiscard]] durable::call_reply reply_for(const exchange& call,
                                              const troupe::response& r) const {
    auto reply = reply_in<durable::call_reply>(r);
    const bool may_have_exception = reply.failure.code != error_code::ok || !run_handler.empty();
    if (!may_have_exception || !hides_exceptions(*door, call)) return reply;
    return durable::public_reply(std::move(reply), run_handler);
  }

  /// Nullopt if the value needs more than `json_bytes_max`, and that is below the limit.
  [[nodiscard]] std::optional<response> response_to(const durable::call_reply& reply,
                                                    durable::json_form form,
                                                    std::size_t json_bytes_max) const {
    std::optional<response> out;
    if (reply.is_stale) {
      out = stale_position_response(has_position);
    } else if (!reply.pending_key.empty()) {
      out = response{202, {}, {}, {{"Preference-Applied", "respond-async"}}};
    } else if (reply.failure.code != error_code::ok) {
      out = answer_of(reply.failure);
    } else if (is_start && reply.value != durable::encoded_nothing) {
      const bool has_begun = reply.value == durable::encode_value(true);
      out = json_text_response(has_begun ? R"({"started":true})" : R"({"started":false})");
    } else if (auto text =
                   json_of_value(*active, described->result, reply.value, json_bytes_max, form)) {
      out = json_text_response(*std::move(text));
    } else if (json_bytes_max < durable::json_output_bytes_max) {
      return std::nullopt;
    } else if (described->is_query) {
      out = answer_of(text.error());
    } else {
      // too_large would mean that the command was not applied.
      out = answer_of(500, "outcome_unknown", std::string(unsent_response) + text.error().message);
    }
    out->headers.reserve(3);
    if (!reply.is_stale) out->headers.emplace_back("Troupe-Cursor", to_string(reply.cursor));
    if (lane_shard) {
      out->headers.emplace_back(position_header, position_text(*lane_shard, reply.position));
    }
    if (is_forwarded) out->headers.emplace_back(forwarded_header, "true");
    if (wait) {
      out->headers.emplace_back("Preference-Applied", "wait=" + std::to_string(wait->count()));
    }
    return out;
  }

  /// On the connection's strand. The size of the JSON shows only while it is written.
  void respond(const exchange_ptr& call, const troupe::response& r, durable::json_form form) const {
    if (r.data.size() <= inline_json_bytes_max) {
      auto out = response_to(reply_for(*call, r), form, inline_json_bytes_max);
      if (out) return call->respond(*std::move(out));
    }
    auto work = [call, called = *this, r, form] {
      const auto reply = called.reply_for(*call, r);
      respond_within_budget(call,
                            called.response_to(reply, form, durable::json_output_bytes_max).value(),
                            !called.described->is_query);
    };
    auto* const aside = dynamic_cast<answers_aside*>(call.get());
    if (aside == nullptr || described->is_query) return post_aside(call, std::move(work));
    if (aside->try_post_aside(std::move(work))) return;
    call->respond(unsent_after_write("too many large responses are in progress"));
  }
};

completion respond_to_call(const exchange_ptr& call, called_handler called,
                           durable::json_form form) {
  const auto* const door = called.door;
  return on_strand(
      call,
      [call = call, called = std::move(called), form](const troupe::response& r) {
        called.respond(call, r, form);
      },
      // on_strand() keeps the exchange alive.
      [call = call.get(), door](const error& why) {
        if (why.reason == error_reason::too_many_callers) {
          return no_lane_response("the shard has too many lanes");
        }
        if (!hides_exceptions(*door, *call)) return answer_of(why);
        return answer_of(durable::public_error(without_processor_exception(why)));
      });
}

/// A call to a worker may wait through a deployment, and its result then has the new version's
/// type.
completion respond_by_newest_schema(const exchange_ptr& call, const app_ptr& app,
                                    const actor_path& path, const called_handler& called,
                                    durable::json_form form) {
  auto respond = [call, app, actor = path.actor, name = path.name, called, form](result r) {
    const auto active = app->active_schema(app->shard_of(actor));
    const auto newest = durable::find_public_handler(*active, actor.type, name);
    auto current = called;
    if (newest && active->version > called.active->version) {
      current.active = active;
      current.described = *newest;
    }
    respond_to_call(call, std::move(current), form)(std::move(r));
  };
  return [app, shard = app->shard_of(path.actor), timeout = schema_timeout(call->request()),
          respond = std::move(respond)](result r) {
    if (!r || app->knows_schema(shard)) return respond(std::move(r));
    app->fetch_schema(shard, timeout, [respond, r](const error& /*failure*/) { respond(r); });
  };
}

/// Calls `send(options, done)` unless the caller holds too much. Only end users take turns, because
/// an account's batches need many calls in one commit. Workers' queues take turns by themselves.
template <class Options, class Send>
void send_for_caller(const exchange_ptr& call, const app_ptr& app, std::uint32_t shard,
                     Options options, Send&& send, completion done) {
  done = app->callers()->admit_call(call->user(), std::move(done));
  if (!done) return;
  if (!call->end_user() || app->definition().has_workers) return send(options, std::move(done));
  auto in_turn = [options, send = std::forward<Send>(send)](std::chrono::milliseconds left,
                                                            completion then) mutable {
    options.timeout = left;
    send(options, std::move(then));
  };
  app->callers()->send_in_turn({call->user(), shard, std::string(app->tenant_name())},
                               options.timeout, std::move(in_turn), std::move(done));
}

void send_actor_query(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                      called_handler called, std::string message, const guard& door) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  durable::actor_query query{path.actor, path.name, std::move(message), call->user()};
  if (const auto parent = traceparent_of(call->request()); !parent.empty()) {
    if (app->workers()) query.trace = durable::first_trace_link(parent);
  }
  if (path.name == "status" && called.active->actors.at(path.actor.type).is_workflow) {
    const auto wait = read_run_wait(call->request());
    if (!wait) return call->respond(wait.error());
    called.wait = *wait;
  }
  if (!called.wait) {
    const auto shard = app->shard_of(path.actor);
    auto send = [app, shard, query = std::move(query)](const query_options& options,
                                                       completion done) mutable {
      app->query(shard, std::move(query), options, std::move(done));
    };
    return send_for_caller(call, app, shard, given->options, std::move(send),
                           respond_to_call(call, called, given->form));
  }
  wait_for_run(call, app, std::move(query), given->options, *called.wait, door,
               respond_by_newest_schema(call, app, path, called, given->form));
}

void send_actor_command(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                        called_handler called, std::string message) {
  const auto query = read_query(call->request(), propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  const auto form = read_json_form(call->request(), *query);
  if (!form) return call->respond(form.error());
  durable::call_command command{path.actor, path.name, std::move(message), call->user()};
  if (const auto key = call->request().header("Idempotency-Key")) {
    const auto problem = durable::check_key("Idempotency-Key", *key);
    if (problem.code != error_code::ok) return call->respond(answer_of(problem));
    command.idempotency_key = *key;
  }
  const auto shard = app->shard_of(path.actor);
  if (auto* const batched = dynamic_cast<batched_call*>(call.get())) {
    if (batched->lane) {
      if (!batched->lane->fits(app->tenant_name())) {
        return call->respond(tenant_lane_response(app->tenant_name()));
      }
      called.lane_shard = {shard, app->shard_count()};
      command.id = batched->lane->id_for(call->user(), *called.active, path.actor);
      called.has_position = command.id.position != 0;
    }
    batched->is_proposed = true;
  }
  // An end user may not ask the other nodes whether they lead, and no node leads all tenants.
  called.is_forwarded = !call->end_user() && app->tenant_name().empty() && !app->leads_a_shard();
  called.is_start = !called.run_handler.empty() &&
                    (path.name == "start" || durable::is_extended_start(path.name));
  const bool has_workers = app->definition().has_workers;
  command.is_async = has_workers && prefers(call->request(), "respond-async");
  propose_options options;
  options.timeout = query->timeout;
  options = with_trace(call, options);
  // A call that this node does not log still passes its trace on. A worker always gets the
  // caller's span as its parent, because a collector does not know the node's.
  command.trace =
      durable::first_trace_link(options.trace == nullptr || has_workers
                                    ? traceparent_of(call->request())
                                    : codec::encode_traceparent(options.trace->context()));
  auto send = [app, active = called.active, shard, command = std::move(command)](
                  const propose_options& given, completion done) mutable {
    check_and_propose(app, *active, shard, std::move(command), given, std::move(done));
  };
  send_for_caller(call, app, shard, options, std::move(send),
                  has_workers ? respond_by_newest_schema(call, app, path, called, *form)
                              : respond_to_call(call, std::move(called), *form));
}

durable::encoded_outcome message_in(const request& r, const durable::hosted_app& app,
                                    const actor_path& path, const called_handler& called) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto body = r.body.substr(std::min(r.body.size(), r.body.find_first_not_of(blanks)));
  // Generated clients send this for an optional body.
  const bool is_null = body.substr(0, body.find_last_not_of(blanks) + 1) == "null";
  const auto text = is_null ? std::string_view() : r.body;
  const auto detail = app.workers() ? durable::fidelity::exact : durable::fidelity::plain;
  const auto& active = *called.active;
  if (durable::signal_after_start(path.name).empty()) {
    return durable::value_from_json(active, called.described->message, text, detail);
  }
  const auto& input = active.actors.at(path.actor.type).handlers.at("start").message;
  const auto values = durable::members_from_json(
      active, {{"input", input}, {"signal", called.described->message}}, text, detail);
  if (!values) return raft::unexpected(values.error());
  return durable::encode_value(
      durable::start_signal{raft::bytes(values->at("input")), raft::bytes(values->at("signal"))});
}

/// An app's schema may differ from the program's, by which the request was admitted.
struct late_checks {
  const guard* door = nullptr;
  bool may_differ = false;
  bool may_be_behind = false;  ///< a newer schema may accept what this node's rejects
};

void call_by_schema(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                    late_checks late);

void reject_call(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                 late_checks late, const error& why) {
  if (!late.may_be_behind) return call->respond(answer_of(why));
  app->fetch_schema(
      app->shard_of(path.actor), schema_timeout(call->request()),
      [call, app, path, late](const error& failure) {
        // A rejection would be final, although another node may have accepted this call.
        if (failure.code != error_code::ok) return call->respond(answer_of(failure));
        call->post([=] { call_by_schema(call, app, path, {late.door, late.may_differ}); });
      });
}

/// On the connection's strand.
void send_actor_call(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                     const called_handler& called, late_checks late,
                     durable::encoded_outcome message) {
  if (!message) return reject_call(call, app, path, late, message.error());
  if (called.described->is_query) {
    return send_actor_query(call, app, path, called, *std::move(message), *late.door);
  }
  send_actor_command(call, app, path, called, *std::move(message));
}

void call_by_schema(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                    late_checks late) {
  auto active = app->active_schema(app->shard_of(path.actor));
  const auto described = durable::find_called_handler(*active, path.actor.type, path.name);
  if (!described && late.may_be_behind) return reject_call(call, app, path, late, {});
  const bool is_query = described && (*described)->is_query;
  if (late.may_differ && !late.door->confirm(call, need_of_call(is_query))) return;
  if (!described) return call->respond(answer_of(described.error()));
  const bool is_run = active->actors.at(path.actor.type).is_workflow;
  const called_handler called{std::move(active), *described, late.door, is_run ? path.name : ""};
  if (call->request().body.size() <= inline_json_bytes_max) {
    return send_actor_call(call, app, path, called, late,
                           message_in(call->request(), *app, path, called));
  }
  post_aside(call, [call, app, path, called, late] {
    call->post([call, app, path, called, late,
                message = message_in(call->request(), *app, path, called)]() mutable {
      send_actor_call(call, app, path, called, late, std::move(message));
    });
  });
}

}  // namespace

void call_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                const guard& door) {
  const auto& defined = app->definition();
  const bool may_differ = defined.has_workers || defined.oldest_version != defined.version;
  call_by_schema(call, app, path, {&door, may_differ, defined.has_workers});
}

}  // namespace troupe::http
