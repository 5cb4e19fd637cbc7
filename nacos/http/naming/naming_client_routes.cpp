// Who publishes and who subscribes, client by client. nacos/behaviour#identity.
// Only its own node knows a connection or a UDP subscriber, so each route also asks the other
// nodes, unless the request has `aggregation=false`.
#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <utility>

#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/naming_writes.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

/// What is known of a client by its name alone.
struct client_name {
  std::string ip;
  std::string port;
  bool ephemeral = false;
  std::optional<connected_client> connected;  ///< one that keeps a connection
};

/// "ip:port#false"
std::optional<client_name> parse(std::string_view id) {
  const auto mark = id.rfind('#');
  const auto colon = id.rfind(':', mark);
  if (mark == std::string_view::npos || colon == std::string_view::npos) return std::nullopt;
  const auto kind = id.substr(mark + 1);
  if (kind != "true" && kind != "false") return std::nullopt;
  return client_name{std::string(id.substr(0, colon)),
                     std::string(id.substr(colon + 1, mark - colon - 1)),
                     kind == "true",
                     {}};
}

constexpr std::string_view ephemeral_mark = "#true";

json service_row(const naming::service_key& key, const naming_dialect& says) {
  return json{{says.is_v3() ? "namespaceId" : "namespace", key.namespace_id},
              {says.is_v3() ? "groupName" : "group", key.service_group},
              {"serviceName", key.name}};
}

json instance_row(const naming::host& h, const naming_dialect& says) {
  return json{
      {"ip", h.ip}, {"port", h.port}, {says.is_v3() ? "clusterName" : "cluster", h.cluster}};
}

json subscriber_row(const naming::subscriber& who, const naming_dialect& says) {
  return json{{says.is_v3() ? "appName" : "app", who.app},
              {"agent", who.agent},
              {says.is_v3() ? "address" : "addr", who.address()}};
}

/// In a node's own list of clients: the `ip:port#true` under which other nodes see the instances of
/// its connections.
constexpr const char* connected_field = "connectedAddresses";

bool is_aggregated(const naming_parameters& p) {
  return p.flag("aggregation").value_or(true);
}

/// The Results of the nodes that responded with a list. Clears the bodies of all others.
std::vector<json> results_of(std::vector<node_response>& others) {
  std::vector<json> all;
  for (auto& other : others) {
    auto result = parse_json<json>(other.body.value_or(""));
    if (result.is_object() && result["data"].is_array()) {
      all.push_back(std::move(result));
    } else {
      other.body.reset();
    }
  }
  return all;
}

void insert_texts(std::set<std::string>& into, const json& list) {
  for (const auto& each : list) {
    if (each.is_string()) into.insert(each.get<std::string>());
  }
}

/// Replaces `ip:port#true` in `rows` with the connection that another node reports for it.
void name_connections(json& rows, std::vector<json> results) {
  std::map<std::string, json> connections;
  for (auto& result : results) {
    for (auto& row : result["data"]) {
      if (!row.is_object() || !row["clientId"].is_string()) continue;
      if (parse(row["clientId"].get<std::string>())) continue;
      connections.emplace(row["ip"].dump() + row["port"].dump(), row["clientId"]);
    }
  }
  for (auto& row : rows) {
    const auto found = connections.find(row["ip"].dump() + row["port"].dump());
    if (found == connections.end() || !parse(row["clientId"].get<std::string>())) continue;
    row["clientId"] = found->second;
  }
}

class client_api : public std::enable_shared_from_this<client_api> {
 public:
  client_api(naming_services services, other_nodes others, const server_options& options)
      : services_(std::move(services)),
        others_(std::move(others)),
        started_ms_(clock_of(options)()) {}

  void add_to(router& routes);

 private:
  void list(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void show(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void published(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void subscribed(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void publishers(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void subscribers(const exchange_ptr&, const naming_parameters&, const naming_dialect&);

  /// Sends the request to the other nodes, and calls `then` on a worker thread.
  void ask_others(const exchange_ptr& call, const naming_parameters& p,
                  std::function<void(std::vector<node_response>&)> then) const;

  /// The client that the request names, if it is connected to this node or publishes or subscribes
  /// anything here. Otherwise responds, with what another node knows or with an error.
  std::optional<client_name> known_client(const exchange_ptr& call,
                                          const naming_parameters& p) const;

  /// By address, "ip:port": which connection published what stands there, in whatever service, or
  /// in this one.
  [[nodiscard]] std::map<std::string, std::string> publishers_of(
      const naming::service_key* service) const;

  naming_services services_;
  other_nodes others_;
  std::uint64_t started_ms_;
};

void client_api::add_to(router& routes) {
  const auto add = [add_any = adding_to(routes, shared_from_this(), surveyed_by)](
                       const std::string& path, auto method) {
    add_any("GET", "/nacos/v2/ns/client" + path, naming_version::v2, method);
    add_any("GET", "/nacos/v3/admin/ns/client" + path, naming_version::v3, method);
  };
  add("/list", &client_api::list);
  add("", &client_api::show);
  add("/publish/list", &client_api::published);
  add("/subscribe/list", &client_api::subscribed);
  add("/service/publisher/list", &client_api::publishers);
  add("/service/subscriber/list", &client_api::subscribers);
}

void client_api::ask_others(const exchange_ptr& call, const naming_parameters& p,
                            std::function<void(std::vector<node_response>&)> then) const {
  if (!is_aggregated(p)) {
    std::vector<node_response> none;
    return then(none);
  }
  auto target = std::string(call->request().path) + "?aggregation=false";
  for (const auto* name :
       {"clientId", "namespaceId", "groupName", "serviceName", "ephemeral", "ip", "port"}) {
    const auto value = p.find(name);
    if (value) target.append("&").append(name).append("=").append(percent_encode(*value));
  }
  others_(target, [call, then = std::move(then)](std::vector<node_response> others) {
    post_aside(call, [then, others = std::move(others)]() mutable { then(others); });
  });
}

std::optional<client_name> client_api::known_client(const exchange_ptr& call,
                                                    const naming_parameters& p) const {
  const auto id = p.find("clientId");
  if (!id) {
    call->respond(result_missing("clientId"));
    return std::nullopt;
  }
  if (auto c = services_.clients ? services_.clients->find(*id) : std::nullopt) {
    return client_name{c->said_ip, std::to_string(c->port), true, std::move(c)};
  }
  auto parts = parse(*id);
  const bool is_known = parts && (!services_.catalogue->published_by(*id).empty() ||
                                  !subscribed_by(services_, *id).empty());
  if (is_known) return parts;
  ask_others(call, p, [call, id = std::string(*id)](std::vector<node_response>& others) {
    for (auto& other : others) {
      if (other.body) return call->respond({200, *other.body, std::string(json_type), {}});
    }
    std::erase_if(others, [](const auto& other) { return other.is_not_found; });
    call->respond(with_missing_nodes(
        result_error(404, nacos_code::resource_not_found, "clientId [ " + id + " ] not exist"),
        others));
  });
  return std::nullopt;
}

std::map<std::string, std::string> client_api::publishers_of(
    const naming::service_key* service) const {
  std::map<std::string, std::string> out;
  if (!services_.clients) return out;
  for (const auto& c : services_.clients->all()) {
    for (auto& p : services_.clients->published_by(c.id)) {
      if (!service || p.service == *service) out.emplace(std::move(p.address), c.id);
    }
  }
  return out;
}

void client_api::list(const exchange_ptr& call, const naming_parameters& p, const naming_dialect&) {
  ask_others(call, p, [this, self = shared_from_this(), call, p](auto& others) {
    std::set<std::string> ids;
    std::set<std::string> connected;
    for (auto& result : results_of(others)) {
      insert_texts(ids, result["data"]);
      insert_texts(connected, result[connected_field]);
    }
    for (const auto& [address, id] : publishers_of(nullptr)) {
      connected.insert(address + std::string(ephemeral_mark));
    }
    for (auto& id : services_.catalogue->clients()) ids.insert(std::move(id));
    for (const auto& id : connected) ids.erase(id);
    if (services_.subscriptions) {
      for (auto& id : services_.subscriptions->subscribed_clients()) ids.insert(std::move(id));
    }
    if (services_.clients) {
      for (auto& c : services_.clients->all()) ids.insert(std::move(c.id));
    }
    if (is_aggregated(p)) return call->respond(with_missing_nodes(result_ok(ids), others));
    call->respond(json_answer(
        json{{"code", 0}, {"message", "success"}, {"data", ids}, {connected_field, connected}}));
  });
}

void client_api::show(const exchange_ptr& call, const naming_parameters& p,
                      const naming_dialect& says) {
  const auto c = known_client(call, p);
  if (!c) return;
  std::uint64_t updated_ms = c->connected ? c->connected->since_ms : started_ms_;
  for (const auto& key : services_.catalogue->published_by(*p.find("clientId"))) {
    if (const auto s = services_.catalogue->find(key)) {
      updated_ms = std::max(updated_ms, s->changed_ms);
    }
  }
  json about{{"clientId", *p.find("clientId")},
             {"ephemeral", c->ephemeral},
             {"lastUpdatedTime", updated_ms},
             {"clientType", c->connected ? "connection" : "ipPort"}};
  if (c->connected) {
    about["connectType"] = "GRPC";
    about["appName"] = c->connected->app;
    about["version"] = c->connected->version;
  }
  about["clientIp"] = c->ip;
  about["clientPort"] =
      says.is_v3() ? json(parse_number(c->port, 0, UINT16_MAX).value_or(0)) : json(c->port);
  call->respond(result_ok(std::move(about)));
}

void client_api::published(const exchange_ptr& call, const naming_parameters& p,
                           const naming_dialect& says) {
  const auto c = known_client(call, p);
  if (!c) return;
  const auto id = *p.find("clientId");
  json rows = json::array();
  const auto add = [&](const naming::service_key& key, std::string_view client) {
    const auto h = services_.catalogue->find_host(key, client);
    if (!h) return;
    auto row = service_row(key, says);
    row[says.is_v3() ? "publisherInfo" : "registeredInstance"] = instance_row(*h, says);
    rows.push_back(std::move(row));
  };
  if (c->connected) {
    for (const auto& each : services_.clients->published_by(id)) {
      add(each.service, each.address + std::string(ephemeral_mark));
    }
  } else {
    for (const auto& key : services_.catalogue->published_by(id)) add(key, id);
  }
  call->respond(result_ok(std::move(rows)));
}

void client_api::subscribed(const exchange_ptr& call, const naming_parameters& p,
                            const naming_dialect& says) {
  const auto c = known_client(call, p);
  if (!c) return;
  const auto id = *p.find("clientId");
  json rows = json::array();
  for (const auto& key : subscribed_by(services_, id)) {
    for (const auto& who : subscribers_of(services_, key)) {
      if (who.client() != id) continue;
      auto row = service_row(key, says);
      row["subscriberInfo"] = subscriber_row(who, says);
      rows.push_back(std::move(row));
    }
  }
  call->respond(result_ok(std::move(rows)));
}

/// Rows of one service, of `ip` and `port` alone where those are given.
template <class Row>
bool is_wanted(const naming_parameters& p, const Row& ip, std::uint16_t port) {
  const auto wanted_ip = p.find("ip");
  const auto wanted_port = p.find("port");
  return (!wanted_ip || *wanted_ip == ip) && (!wanted_port || *wanted_port == std::to_string(port));
}

void client_api::publishers(const exchange_ptr& call, const naming_parameters& p,
                            const naming_dialect& says) {
  const auto name = service_of(p, says);
  if (!name) return call->respond(name.error());
  json rows = json::array();
  const auto s = services_.catalogue->find(*name);
  const auto kind = p.flag("ephemeral");
  if (s && (!kind || *kind == s->ephemeral)) {
    std::map<std::string, std::string> connections;
    if (s->ephemeral) connections = publishers_of(&*name);
    for (const auto& h : s->hosts) {
      if (!is_wanted(p, h->ip, h->port)) continue;
      const auto connected = connections.find(h->ip + ':' + std::to_string(h->port));
      const bool is_connected = h->ephemeral && connected != connections.end();
      rows.push_back(json{{"clientId", is_connected ? connected->second : h->client()},
                          {"ip", h->ip},
                          {"port", h->port},
                          {says.is_v3() ? "clusterName" : "cluster", h->cluster}});
    }
  }
  if (rows.empty() || !s->ephemeral) return call->respond(result_ok(std::move(rows)));
  ask_others(call, p, [call, rows = std::move(rows)](auto& others) mutable {
    name_connections(rows, results_of(others));
    call->respond(with_missing_nodes(result_ok(std::move(rows)), others));
  });
}

void client_api::subscribers(const exchange_ptr& call, const naming_parameters& p,
                             const naming_dialect& says) {
  const auto name = service_of(p, says);
  if (!name) return call->respond(name.error());
  json rows = json::array();
  for (const auto& who : subscribers_of(services_, *name)) {
    if (!is_wanted(p, who.ip, who.udp_port)) continue;
    json row{{"clientId", who.client()}};
    row.update(says.is_v3() ? subscriber_row(who, says)
                            : json{{"ip", who.ip}, {"port", who.udp_port}});
    rows.push_back(std::move(row));
  }
  ask_others(call, p, [call, rows = std::move(rows)](auto& others) mutable {
    for (auto& result : results_of(others)) {
      for (auto& row : result["data"]) rows.push_back(std::move(row));
    }
    call->respond(with_missing_nodes(result_ok(std::move(rows)), others));
  });
}

}  // namespace

void add_naming_client_routes(router& routes, const naming_services& naming,
                              const other_nodes& others, const server_options& options) {
  std::make_shared<client_api>(naming, others, options)->add_to(routes);
}

}  // namespace troupe::http
