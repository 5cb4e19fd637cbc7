#include "http/workers/workers_extension.hpp"

#include <algorithm>
#include <array>

#include "durable/encoding/value_reader.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/workers/engine_choice.hpp"
#include "durable/workers/exchange_json.hpp"
#include "durable/workers/table_json.hpp"
#include "durable/workflow/live_schema.hpp"
#include "http/access/guard.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

namespace {

using host_ptr = std::shared_ptr<durable::worker_host>;

host_ptr host_of(const app_source& apps, const std::string& name) {
  const auto app = apps.find(name);
  return app ? app->workers() : nullptr;
}

durable::fidelity fidelity_of(const request& r) {
  return prefers(r, "exact-json") ? durable::fidelity::exact : durable::fidelity::plain;
}

constexpr std::string_view workers_prefix = "/workers/v1/";

/// The router would decode the name, so a path with an escape needs an administrator.
std::vector<resource> served_app(const request& r, const form_ptr& /*form*/) {
  const auto rest = r.path.substr(workers_prefix.size());
  return {{.namespace_id = std::string(worker_namespace),
           .group = std::string(rest.substr(0, rest.find('/'))),
           .name = {},
           .is_worker = true}};
}

constexpr access_need worker_need{access_class::permitted, access_mode::write, served_app};

// ---- registration ------------------------------------------------------------------------------

/// The registration is null if it cannot be parsed.
using enrolment_callback =
    std::function<void(const durable::registration_ptr&, const durable::enrolment_outcome&)>;

/// What the routes need of the node.
struct worker_apps {
  app_source apps;
  app_registrar registrar;
  bool is_development;
  const guard* door;

  /// `known_as` is the name of the registration if the worker has sent it to another node.
  void enroll(const std::string& name, std::string_view body, durable::applicant from,
              const std::string& known_as, const enrolment_callback& done) const {
    auto parsed = durable::parse_registration(name, body);
    if (!parsed) return done(nullptr, {parsed.error()});
    const auto app = std::make_shared<durable::registration>(*std::move(parsed));
    if (!known_as.empty()) app->instance = durable::instance_named(known_as);
    from.is_running = app->instance != 0;
    auto enroll_here = [source = apps, app, from = std::move(from), done](const auto& instance) {
      if (!instance) return done(app, {instance.error()});
      app->instance = *instance;
      if (app->without_live_runs) app->without_live_runs->instance = *instance;
      const auto host = host_of(source, app->schema.app);
      if (!host) {
        return done(app, {{troupe::error_code::no_leader, "the app is not running here yet", {}}});
      }
      host->enroll(app, from, [done](const auto& outcome) { done(outcome.accepted, outcome); });
    };
    if (durable::needs_earlier_engine(*app) && app->instance == 0 && !apps.find(name)) {
      // The registrar would create the app, before its host could reject the version.
      return apps.explain_missing(name, [app, done](const error& why) {
        const bool is_new = why.code == troupe::error_code::unknown_group;
        done(app, {is_new ? durable::live_runs_required(app->schema) : why});
      });
    }
    registrar(name, app->shard_count, app->instance, std::move(enroll_here));
  }
};
using worker_apps_ptr = std::shared_ptr<const worker_apps>;

response registration_answer(const request& r, const durable::registration_ptr& app,
                             const durable::enrolment_outcome& outcome) {
  const auto& why = outcome.failure;
  if (why.code == troupe::error_code::term_mismatch) {
    return answer_of(409, "superseded", why.message);
  }
  if (why.code != troupe::error_code::ok) return answer_of(why);
  nlohmann::ordered_json body{{"registration", app->name()}};
  if (fidelity_of(r) == durable::fidelity::exact) body["exact_json"] = true;
  if (parameters query; query.add_form(r.query) && query.find("filters_types") == "true") {
    body["filters_types"] = true;
  }
  if (app->has_live_runs) body["live_runs"] = true;
  if (!outcome.change.empty()) {
    body["warning"] = "this development cluster accepts the changed schema of app " +
                      app->schema.app +
                      " and keeps its data, but production needs a new version: " + outcome.change;
  }
  return json_answer(body);
}

void register_worker(const exchange_ptr& call, const std::string& name, const worker_apps_ptr& on) {
  const auto& r = call->request();
  parameters query;
  if (!query.add_form(r.query)) return call->respond(invalid_argument(std::string(bad_escape)));
  const auto worker = query.find("worker").value_or(r.client_address());
  const durable::applicant from{
      .account = call->user(),
      .worker = std::string(worker.substr(0, durable::worker_name_bytes_max)),
      .is_development = on->is_development,
      .keeps_runs = query.find("keep_runs") == "true"};
  on->enroll(name, r.body, from, {}, [call](const auto& app, const auto& outcome) {
    call->respond(registration_answer(call->request(), app, outcome));
  });
}

// ---- exchanges ---------------------------------------------------------------------------------

/// One request, from its parsed body to its response.
struct worker_call {
  exchange_ptr call;
  app_ptr app;
  durable::worker_exchange sender;  ///< the request, without its turns and its capacity
  std::vector<std::string> problems;
  durable::fidelity detail;

  void finish(std::vector<durable::worker_results> turns) const {
    auto request = sender;
    request.finished = std::move(turns);
    app->workers()->exchange(std::move(request), [](const auto& /*reply*/) {});
  }

  void respond(const durable::exchange_reply& reply) const {
    auto written = durable::write_exchange(*sender.app, reply, problems, detail);
    if (!written.left_out.empty()) finish(std::move(written.left_out));
    auto out = json_text_response(std::move(written.json));
    // A worker of another version is usually idle or about to stop, so a move would gain little.
    if (!app->leads_a_shard() && reply.superseded_by == 0 && reply.active_version == 0) {
      out.headers.emplace_back(forwarded_header, "true");
    }
    call->respond(std::move(out));
  }

  /// Returns the turns, which would otherwise count as lost.
  void give_back(const durable::exchange_reply& reply) const {
    std::vector<durable::worker_results> back;
    back.reserve(reply.turns.size());
    for (const auto& one : reply.turns) {
      back.push_back({one.node, one.is_query(), {one.basis, one.lease}});
    }
    if (!back.empty()) finish(std::move(back));
  }
};

bool is_small(const durable::exchange_reply& reply) {
  std::size_t bytes = 0;
  for (const auto& one : reply.turns) bytes += one.bytes();
  return bytes <= 2 * inline_json_bytes_max;
}

/// Empty if the list has only types of the app.
std::string problem_of_types(std::string_view list, const durable::schema& app) {
  if (list.size() > durable::served_types_bytes_max) {
    return "types: has more than " + std::to_string(durable::served_types_bytes_max) + " bytes";
  }
  for (const auto name : durable::types_in(list)) {
    if (!app.actors.contains(name)) return "types: the app has no type " + durable::printable(name);
  }
  return {};
}

/// Reads the parameters in the query. Rejects a worker whose SDK cannot replay today's runs.
or_refusal<bool> read_hints(const request& r, durable::worker_exchange& into) {
  const auto query = read_query(r, {});
  if (!query) return raft::unexpected(query.error());
  const auto bytes = read_number(*query, "bytes_max", 1U << 10U, std::uint64_t{1} << 40U, 0);
  const auto blocked_ms = read_number(*query, "blocked_ms", 1, UINT64_MAX, 0);
  if (!bytes || !blocked_ms) return raft::unexpected((bytes ? blocked_ms : bytes).error());
  into.held_bytes_max = *bytes;
  const auto sdk_level = read_number(*query, "sdk_level", 1, UINT32_MAX, 0);
  if (!sdk_level) return raft::unexpected(sdk_level.error());
  if (*sdk_level < durable::oldest_sdk_level && durable::has_workflows(into.app->schema)) {
    return raft::unexpected(answer_of(durable::sdk_is_too_old()));
  }
  const auto text = [&](const char* name) { return query->values.find(name).value_or(""); };
  into.checked_types = text("check");
  if (into.checked_types.size() > durable::checked_types_bytes_max) into.checked_types = "*";
  into.served_types = text("types");
  if (const auto why = problem_of_types(into.served_types, into.app->schema); !why.empty()) {
    return raft::unexpected(invalid_argument(why));
  }
  if (*blocked_ms == 0) return true;
  into.blocked = {*blocked_ms, durable::lease_in(std::string(text("blocked_turn"))),
                  durable::printable(text("blocked_at"))};
  return true;
}

/// A connection that closes shows that its worker has died, unless it is that of a proxy.
void watch_connection(exchange& call, durable::worker_host& host, const std::string& worker) {
  constexpr std::array of_proxies{"X-Forwarded-For", "Forwarded", "Via", "X-Real-IP"};
  const auto is_sent = [&](const char* name) { return call.request().header(name).has_value(); };
  if (std::ranges::any_of(of_proxies, is_sent) || !call.is_kept_alive()) return;
  const auto own = host.presence_of(worker);
  const auto other = std::static_pointer_cast<durable::worker_presence>(call.mark_connection(own));
  if (!other || other == own) return;
  other->mark_as_proxied();
  own->mark_as_proxied();
}

/// On the connection's strand.
void begin_exchange(const exchange_ptr& call, const app_ptr& app, const guard& door,
                    durable::parsed_exchange parsed) {
  const auto host = app->workers();
  auto& request = parsed.request;
  if (!parsed.problems.empty()) request.wait_ms = 0;
  if (const auto read = read_hints(call->request(), request); !read) {
    return call->respond(read.error());
  }
  request.account = call->user();
  watch_connection(*call, *host, request.worker);
  const auto current =
      std::make_shared<const worker_call>(worker_call{call,
                                                      app,
                                                      {.worker = request.worker,
                                                       .app = request.app,
                                                       .account = request.account,
                                                       .held_bytes_max = request.held_bytes_max,
                                                       .blocked = request.blocked,
                                                       .keeps_runs = request.keeps_runs,
                                                       .served_types = request.served_types},
                                                      std::move(parsed.problems),
                                                      fidelity_of(call->request())});
  const bool may_wait = request.capacity != 0 || request.wants_own_runs;
  auto abandon = host->exchange(std::move(request), [current, &door](auto reply) {
    if (!reply) return current->call->respond(answer_of(reply.error()));
    const auto sent = std::make_shared<const durable::exchange_reply>(*std::move(reply));
    const auto work = [current, sent, &door] {
      // The worker's credential or permission may have ended during the wait.
      door.confirm(current->call, worker_need) ? current->respond(*sent)
                                               : current->give_back(*sent);
    };
    auto* const aside = dynamic_cast<answers_aside*>(current->call.get());
    if (aside == nullptr || is_small(*sent)) return current->call->post(work);
    if (aside->try_post_aside(work)) return;
    current->give_back(*sent);
    current->call->respond(answer_of(
        {troupe::error_code::overloaded, "too many large responses are in progress", {}}));
  });
  if (may_wait) call->on_disconnect(std::move(abandon));
}

void not_registered(const exchange_ptr& call) {
  call->respond(answer_of(409, "not_registered", "no node knows the registration; repeat the PUT"));
}

using worker_route = void (*)(const exchange_ptr& call, const std::string& name,
                              const worker_apps_ptr& on, bool may_fetch);

/// So a worker can register through one node of a proxy, and continue through any other.
void fetch_registration(const exchange_ptr& call, const std::string& name,
                        const worker_apps_ptr& on, const host_ptr& host,
                        const std::string& known_as, const std::string& worker,
                        worker_route again) {
  if (durable::instance_named(known_as) == 0) return not_registered(call);
  const auto resume = [call, name, on, again](const auto& /*app*/, const auto& outcome) {
    const auto& why = outcome.failure;
    if (is_retriable(why.code)) return call->respond(answer_of(why));
    // The worker's own PUT gets the reason.
    if (why.code != troupe::error_code::ok) return not_registered(call);
    call->post([call, name, on, again] { again(call, name, on, false); });
  };
  host->fetch(known_as, [call, name, on, resume, known_as, worker](std::string body) {
    if (body.empty()) return not_registered(call);
    post_aside(call, [call, name, on, resume, known_as, worker, body = std::move(body)] {
      on->enroll(name, body, {call->user(), worker}, known_as, resume);
    });
  });
}

void exchange_turns(const exchange_ptr& call, const std::string& name, const worker_apps_ptr& on,
                    bool may_fetch) {
  const auto app = on->apps.find(name);
  const auto host = app ? app->workers() : nullptr;
  if (!host) return not_registered(call);
  const bool is_inline = call->request().body.size() <= inline_json_bytes_max;
  const auto work = [call, name, on, app, host, may_fetch, is_inline] {
    auto parsed = durable::parse_exchange(
        call->request().body, [&](const std::string& key) { return host->find(key); },
        fidelity_of(call->request()));
    if (!parsed) return call->respond(answer_of(parsed.error()));
    if (!parsed->request.app) {
      if (!may_fetch) return not_registered(call);
      return fetch_registration(call, name, on, host, parsed->registration, parsed->request.worker,
                                exchange_turns);
    }
    if (is_inline) return begin_exchange(call, app, *on->door, *std::move(parsed));
    call->post([call, app, on, large = *std::move(parsed)]() mutable {
      begin_exchange(call, app, *on->door, std::move(large));
    });
  };
  is_inline ? work() : post_aside(call, work);
}

// ---- tables ------------------------------------------------------------------------------------

bool is_small(const std::vector<durable::found_rows>& found) {
  std::size_t bytes = 0;
  for (const auto& read : found) {
    for (const auto& row : read.rows) bytes += sizeof(row) + row.key.size() + row.value.size();
  }
  return bytes <= inline_json_bytes_max;
}

void read_rows(const exchange_ptr& call, const std::string& name, const worker_apps_ptr& on,
               bool may_fetch) {
  const auto host = host_of(on->apps, name);
  if (!host) return not_registered(call);
  const auto work = [call, name, on, host, may_fetch] {
    auto parsed = durable::parse_reads(call->request().body,
                                       [&](const std::string& key) { return host->find(key); });
    if (!parsed) return call->respond(answer_of(parsed.error()));
    if (!parsed->app) {
      if (!may_fetch) return not_registered(call);
      return fetch_registration(call, name, on, host, parsed->registration, parsed->worker,
                                read_rows);
    }
    const auto asked = std::make_shared<const durable::parsed_reads>(*std::move(parsed));
    const auto detail = fidelity_of(call->request());
    host->read_tables(asked->app->schema, asked->reads, [call, asked, detail](auto found) {
      const bool is_inline = is_small(found);
      auto write = [call, asked, detail, results = std::move(found)] {
        auto text = durable::write_reads(asked->app->schema, asked->reads, results, detail);
        respond_within_budget(call, json_text_response(std::move(text)), false);
      };
      is_inline ? call->post(std::move(write)) : post_aside(call, std::move(write));
    });
  };
  call->request().body.size() <= inline_json_bytes_max ? work() : post_aside(call, work);
}

}  // namespace

extension workers_extension(const app_source& apps, const app_registrar& registrar,
                            bool is_development) {
  extension added;
  added.add_routes = [apps, registrar, is_development](router& routes, const guard& door) {
    const auto on =
        std::make_shared<const worker_apps>(worker_apps{apps, registrar, is_development, &door});
    routes.add("PUT", "/workers/v1/{app}", [on](const exchange_ptr& call, const std::string& name) {
      post_aside(call, [=] { register_worker(call, name, on); });
    });
    routes.add("POST", "/workers/v1/{app}/turns",
               [on](const exchange_ptr& call, const std::string& name) {
                 exchange_turns(call, name, on, true);
               });
    routes.add("POST", "/workers/v1/{app}/rows",
               [on](const exchange_ptr& call, const std::string& name) {
                 read_rows(call, name, on, true);
               });
  };
  added.need_of = [](const request& r) -> std::optional<access_need> {
    if (!r.path.starts_with(workers_prefix) || r.path.find('%') != std::string_view::npos) {
      return std::nullopt;
    }
    return worker_need;
  };
  return added;
}

}  // namespace troupe::http
