// Maintenance through Nacos's interface: /nacos/v1/core/ops, /nacos/v2/core/ops.
// nacos/behaviour#raft-operations.
#include <spdlog/spdlog.h>

#include "http/access/access_services.hpp"
#include "http/admin/change_check.hpp"
#include "http/cluster/cluster_services.hpp"
#include "http/cluster/server_client.hpp"
#include "http/dialect/nacos_result.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "nacos/http/nacos_extension.hpp"
#include "nacos/http/raft_operations.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

constexpr const char* path_v1 = "/nacos/v1/core/ops/raft";
/// A snapshot writes what is in memory.
constexpr std::chrono::seconds peer_patience{60};

response told(const std::string& failure) {
  return failure.empty() ? rest_result_ok(true) : rest_result(500, failure, nullptr);
}

/// What the other server answered, as a failure; empty: it did it.
std::string failure_in(const incoming_answer& a) {
  if (a.what != incoming_answer::outcome::answered) return "the node did not respond";
  const auto body = parse_json<json>(a.body);
  const bool is_result = body.is_object() && body.contains("code") && body["code"].is_number();
  if (is_result && body["code"] == 200) return {};
  const auto message = body.is_object() ? body.value("message", json()) : json();
  return message.is_string() ? message.get<std::string>()
                             : "the node responded with status " + std::to_string(a.status);
}

operation_forwarder forwarding_to(boost::asio::io_context& io, const cluster_services& cluster,
                                  const access_services& access) {
  const auto names = std::make_shared<actors::name_lookup>(io, actors::name_lookup_options{});
  return [&io, names, servers = cluster.servers, tls = cluster.tls, who = access.who,
          is_connected = cluster.is_connected](raft::node_id to, const raft_operation& operation,
                                               const operation_done& done) {
    const auto server = servers->find(to);
    if (!server) return done("node " + to_string(to) + " has not announced its HTTP address");
    outgoing_request r{server->address, path_v1, {}, write_forwarded(operation), tls};
    const auto& settings = who->settings();
    if (settings.enabled && is_connected(to)) {
      r.headers.emplace_back(settings.identity_key, settings.identity_value);
    }
    post_json(io, *names, std::move(r), peer_patience,
              [done](const incoming_answer& a) { done(failure_in(a)); });
  };
}

/// The request as JSON. The maintainer client sends the same fields as a form.
std::string operation_text(const exchange& call) {
  const auto form = call.form();
  const auto body = call.request().body;
  if (!form || !form->find("command") || parse_json<json>(body).is_object()) {
    return std::string(body);
  }
  json fields = json::object();
  for (const auto* name : {"groupId", "command", "value"}) {
    fields[name] = form->find(name).value_or("");
  }
  return json_answer(fields).body;
}

handler carried_out(const view_ptr& view, operation_forwarder forward, const node_poller& poll) {
  return [view, poll, forward = std::move(forward)](const exchange_ptr& call, const std::string&) {
    if (nests_too_deep(call->request().body)) {
      return call->respond(plain_text(400, too_deep_text("body")));
    }
    const auto operation = read_operation(operation_text(*call));
    if (!operation) return call->respond(told(operation.error()));
    perform(
        view, *operation, forward,
        [call](const std::string& failure) { call->respond(told(failure)); }, poll);
  };
}

/// What v1 says instead of "done".
response told_200() {
  return plain_text(200, "200");
}

/// Of `{"logName":"…","logLevel":"…"}`; empty: none.
std::string level_in(std::string_view body) {
  const auto said = parse_json<json>(body);
  const auto level = said.is_object() ? said.value("logLevel", json()) : json();
  return level.is_string() ? level.get<std::string>() : std::string();
}

/// `done` is the answer when there is such a level.
handler setting_log_level(response done) {
  return [done = std::move(done)](const exchange_ptr& call, const std::string&) {
    const auto p = naming_parameters::of(call->form());
    if (!p) return call->respond(p.error());
    const auto wanted = std::string(p->find("logLevel").value_or(level_in(call->request().body)));
    for (const auto* level : {"trace", "debug", "info", "warn", "error"}) {
      if (!equal_ignoring_case(wanted, level)) continue;
      // One log here, whatever name is given.
      spdlog::set_level(spdlog::level::from_str(level));
      return call->respond(done);
    }
    call->respond(result_error(400, nacos_code::parameter_validate_error,
                               "logLevel: must be trace, debug, info, warn or error"));
  };
}

/// The same for everybody who asks.
handler answering(response with) {
  return [with = std::move(with)](const exchange_ptr& call, const std::string&) {
    call->respond(with);
  };
}

}  // namespace

void add_raft_operation_routes(router& routes, const view_ptr& view, boost::asio::io_context& io,
                               const cluster_services& cluster, const access_services& access) {
  const auto forward = forwarding_to(io, cluster, access);
  routes.add("POST", path_v1, carried_out(view, forward, cluster.poll_nodes));
  routes.add("POST", "/nacos/v2/core/ops/raft", carried_out(view, forward, cluster.poll_nodes));
  add_change_check_route(routes, view, cluster.poll_nodes);
  // Ids come from the log, not from generators that could be shown.
  routes.add("GET", "/nacos/v1/core/ops/idInfo", answering(rest_result_ok(json::object())));
  routes.add("GET", "/nacos/v2/core/ops/ids", answering(rest_result_ok(json::array())));
  routes.add("PUT", "/nacos/v2/core/ops/log", setting_log_level(rest_result_ok(nullptr)));
  routes.add("PUT", "/nacos/v1/core/ops/log", setting_log_level(told_200()));
  routes.add("PUT", "/nacos/v1/cs/ops/log", setting_log_level(told_200()));
  // What is served stands in memory by itself: there is nothing to read again.
  routes.add("POST", "/nacos/v1/cs/ops/localCache", answering(told_200()));
  const auto no_database =
      rest_result(500, "SQL is not supported: this server has no SQL database", nullptr);
  routes.add("GET", "/nacos/v1/cs/ops/derby", answering(no_database));
  routes.add("POST", "/nacos/v1/cs/ops/data/removal", answering(no_database));
  // Only clients that keep a connection could be asked for their state.
  for (const auto* of : {"current", "cluster"}) {
    routes.add("GET", std::string("/nacos/v1/cs/metrics/") + of,
               answering(json_answer(json::object())));
  }
}

}  // namespace troupe::http
