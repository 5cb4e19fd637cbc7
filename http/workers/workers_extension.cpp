#include "http/workers/workers_extension.hpp"

#include "durable/host/worker_host.hpp"
#include "durable/workers/exchange_json.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

namespace {

using host_ptr = std::shared_ptr<durable::worker_host>;

host_ptr host_of(const app_source& apps, const std::string& name) {
  const auto app = apps.find(name);
  return app ? app->workers() : nullptr;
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

// ---- registration ------------------------------------------------------------------------------

void enroll_worker(const exchange_ptr& call, const host_ptr& host,
                   const durable::registration_ptr& app) {
  if (!host) {
    return call->respond(
        answer_of({troupe::error_code::no_leader, "the app is not running here yet", {}}));
  }
  host->enroll(app, [call, app](const error& why) {
    if (why.code == troupe::error_code::ok) {
      return call->respond(json_answer({{"registration", app->name()}}));
    }
    const bool is_old = why.code == troupe::error_code::term_mismatch;
    call->respond(is_old ? answer_of(409, "superseded", why.message) : answer_of(why));
  });
}

void register_worker(const exchange_ptr& call, const std::string& name, const app_source& apps,
                     const app_registrar& registrar) {
  auto parsed = durable::parse_registration(name, call->request().body);
  if (!parsed) return call->respond(answer_of(parsed.error()));
  const auto app = std::make_shared<durable::registration>(*std::move(parsed));
  registrar(name, app->shard_count, app->instance, [call, apps, app](const auto& instance) {
    if (!instance) return call->respond(answer_of(instance.error()));
    app->instance = *instance;
    enroll_worker(call, host_of(apps, app->schema.app), app);
  });
}

// ---- exchanges ---------------------------------------------------------------------------------

/// One request, from its parsed body to its response.
struct worker_call {
  exchange_ptr call;
  host_ptr host;
  std::string worker;
  durable::registration_ptr app;
  std::vector<std::string> problems;

  void respond(const durable::exchange_reply& reply) const {
    auto written = durable::write_exchange(*app, reply, problems);
    if (!written.left_out.empty()) {
      host->exchange({worker, app, std::move(written.left_out)}, [](const auto& /*reply*/) {});
    }
    call->respond(json_text_response(std::move(written.json)));
  }

  /// Returns the turns, which would otherwise count as lost.
  void reject(const durable::exchange_reply& reply) const {
    durable::worker_exchange back{worker, app};
    for (const auto& one : reply.turns) {
      back.finished.push_back({one.node, one.is_query(), {one.basis, one.lease}});
    }
    host->exchange(std::move(back), [](const auto& /*reply*/) {});
    call->respond(answer_of(
        {troupe::error_code::overloaded, "too many large responses are in progress", {}}));
  }
};

bool is_small(const durable::exchange_reply& reply) {
  std::size_t bytes = 0;
  for (const auto& one : reply.turns) bytes += one.bytes();
  return bytes <= 2 * inline_json_bytes_max;
}

/// On the connection's strand.
void begin_exchange(const exchange_ptr& call, const host_ptr& host,
                    durable::parsed_exchange parsed) {
  auto& request = parsed.request;
  if (!parsed.problems.empty()) request.wait_ms = 0;
  const auto current = std::make_shared<const worker_call>(
      worker_call{call, host, request.worker, request.app, std::move(parsed.problems)});
  const bool may_wait = request.capacity != 0;
  auto abandon = host->exchange(std::move(request), [current](auto reply) {
    if (!reply) return current->call->respond(answer_of(reply.error()));
    const auto sent = std::make_shared<const durable::exchange_reply>(*std::move(reply));
    const auto work = [current, sent] { current->respond(*sent); };
    auto* const aside = dynamic_cast<answers_aside*>(current->call.get());
    if (aside == nullptr || is_small(*sent)) return current->call->post(work);
    if (!aside->try_post_aside(work)) current->reject(*sent);
  });
  if (may_wait) call->on_disconnect(std::move(abandon));
}

void exchange_turns(const exchange_ptr& call, const host_ptr& host) {
  const auto not_registered = [call] {
    call->respond(answer_of(409, "not_registered",
                            "this node does not know the registration; repeat the PUT"));
  };
  if (!host) return not_registered();
  const bool is_inline = call->request().body.size() <= inline_json_bytes_max;
  const auto work = [call, host, not_registered, is_inline] {
    auto parsed = durable::parse_exchange(
        call->request().body, [&](const std::string& name) { return host->find(name); });
    if (!parsed) return call->respond(answer_of(parsed.error()));
    if (!parsed->request.app) return not_registered();
    if (is_inline) return begin_exchange(call, host, *std::move(parsed));
    call->post([call, host, large = *std::move(parsed)]() mutable {
      begin_exchange(call, host, std::move(large));
    });
  };
  is_inline ? work() : post_aside(call, work);
}

}  // namespace

extension workers_extension(const app_source& apps, const app_registrar& registrar) {
  extension added;
  added.add_routes = [apps, registrar](router& routes, const guard& /*door*/) {
    routes.add("PUT", "/workers/v1/{app}",
               [apps, registrar](const exchange_ptr& call, const std::string& name) {
                 post_aside(call, [=] { register_worker(call, name, apps, registrar); });
               });
    routes.add("POST", "/workers/v1/{app}/turns",
               [apps](const exchange_ptr& call, const std::string& name) {
                 exchange_turns(call, host_of(apps, name));
               });
  };
  added.need_of = [](const request& r) -> std::optional<access_need> {
    if (!r.path.starts_with(workers_prefix) || r.path.find('%') != std::string_view::npos) {
      return std::nullopt;
    }
    return access_need{access_class::permitted, access_mode::write, served_app};
  };
  return added;
}

}  // namespace troupe::http
