// /nacos/v2/core/loader: lists gRPC clients and balances them over the nodes.
// nacos/behaviour#balance.
#include <algorithm>
#include <charconv>

#include "http/access/access_services.hpp"
#include "http/access/foreign_page.hpp"
#include "http/cluster/cluster_members.hpp"
#include "http/cluster/cluster_services.hpp"
#include "http/cluster/server_client.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/connection_balance.hpp"
#include "nacos/http/nacos_extension.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

constexpr const char* loader_path = "/nacos/v2/core/loader";
constexpr double usual_tolerance = 0.1;
/// The timeout for a node to accept the request; the redirects then take seconds.
constexpr std::chrono::seconds order_patience{3};

json shown(const connected_client& c) {
  return json{{"connected", true},
              {"metaInfo", json{{"connectType", "GRPC"},
                                {"connectionId", c.id},
                                {"clientIp", c.said_ip},
                                {"remoteIp", c.ip},
                                {"remotePort", c.port},
                                {"version", c.version},
                                {"appName", c.app},
                                {"createTime", c.since_ms}}}};
}

/// The nodes that report their connection count.
std::vector<connection_load> loads_of(const std::vector<cluster_member>& members) {
  std::vector<connection_load> all;
  for (const auto& m : members) {
    if (m.connections) all.push_back({m.address(), *m.connections});
  }
  return all;
}

json summary_of(const std::vector<connection_load>& loads, std::size_t members) {
  json detail = json::array();
  std::size_t total = 0, most = 0;
  auto least = loads.empty() ? 0 : loads.front().connections;
  for (const auto& l : loads) {
    const auto count = std::to_string(l.connections);
    detail.push_back(json{{"address", l.address},
                          {"metric", json{{"conCount", count}, {"sdkConCount", count}}}});
    least = std::min(least, l.connections);
    most = std::max(most, l.connections);
    total += l.connections;
  }
  const auto average = loads.empty() ? 0 : total / loads.size();
  return json{{"total", total},
              {"min", least},
              {"max", most},
              {"avg", average},
              {"threshold", static_cast<double>(average) * (1 + usual_tolerance)},
              {"memberCount", members},
              {"metricsCount", loads.size()},
              {"completed", loads.size() == members},
              {"detail", std::move(detail)}};
}

class loader_api : public std::enable_shared_from_this<loader_api> {
 public:
  loader_api(view_ptr view, boost::asio::io_context& io, cluster_services cluster,
             std::shared_ptr<connected_clients> clients, std::shared_ptr<authenticator> who)
      : view_(std::move(view)),
        io_(io),
        names_(io, actors::name_lookup_options{}),
        cluster_(std::move(cluster)),
        clients_(std::move(clients)),
        who_(std::move(who)) {}

  void add_to(router& routes);

 private:
  using method = void (loader_api::*)(const exchange_ptr&, const naming_parameters&);
  /// Parses the parameters. These routes change state even on GET, so cross-site requests fail.
  handler reading(method m, bool changes);
  /// The requested redirect target; nothing if the request was rejected.
  std::optional<std::string> destination(const exchange_ptr& call, const naming_parameters& p);

  void current(const exchange_ptr& call, const naming_parameters& p);
  void cluster(const exchange_ptr& call, const naming_parameters& p);
  void reload_current(const exchange_ptr& call, const naming_parameters& p);
  void reload_client(const exchange_ptr& call, const naming_parameters& p);
  void balance_all(const exchange_ptr& call, const naming_parameters& p);
  void order(const connection_move& m, const std::string& own_address);

  view_ptr view_;
  boost::asio::io_context& io_;
  actors::name_lookup names_;
  const cluster_services cluster_;
  const std::shared_ptr<connected_clients> clients_;  ///< may be null
  const std::shared_ptr<authenticator> who_;
};

handler loader_api::reading(method m, bool changes) {
  return [self = shared_from_this(), m, changes](const exchange_ptr& call, const std::string&) {
    auto as_change = call->request();
    as_change.method = "POST";
    if (changes && is_sent_by_foreign_page(as_change)) return call->respond(refuse_page(as_change));
    const auto p = naming_parameters::of(call->form());
    if (!p) return call->respond(p.error());
    (self.get()->*m)(call, *p);
  };
}

void loader_api::current(const exchange_ptr& call, const naming_parameters&) {
  answer_telling(clients_ ? clients_->count() : 0, call, [call, clients = clients_] {
    const auto connected = clients ? clients->all() : std::vector<connected_client>();
    json::object_t all;
    all.reserve(connected.size());
    // operator[] would search all earlier clients.
    for (const auto& c : connected) all.emplace_back(c.id, shown(c));
    call->respond(json_answer(json(std::move(all))));
  });
}

void loader_api::cluster(const exchange_ptr& call, const naming_parameters&) {
  ask_own_view(view_, cluster_, [self = shared_from_this(), call](const own_view& own) {
    const auto members = members_of(own, *self->cluster_.servers);
    call->respond(json_answer(summary_of(loads_of(members), members.size())));
  });
}

std::optional<std::string> loader_api::destination(const exchange_ptr& call,
                                                   const naming_parameters& p) {
  const auto others = clients_ ? clients_->elsewhere() : std::vector<std::string>();
  if (others.empty()) {
    call->respond(plain_text(409, "no other node is reachable and ready: clients stay here"));
    return std::nullopt;
  }
  auto to = p.text("redirectAddress");
  if (to.empty() || std::find(others.begin(), others.end(), to) != others.end()) return to;
  // Some clients would keep trying only that address.
  std::string known;
  for (const auto& each : others) known.append(known.empty() ? "" : ", ").append(each);
  call->respond(
      plain_text(400, "redirectAddress: " + to +
                          " is not another reachable and ready node; valid addresses: " + known));
  return std::nullopt;
}

void loader_api::reload_current(const exchange_ptr& call, const naming_parameters& p) {
  const auto count = parse_number(p.text("count"), 0, UINT32_MAX);
  if (!count) {
    return call->respond(
        plain_text(400, "count: must be the number of clients that stay on this node"));
  }
  const auto to = destination(call, p);
  if (!to) return;
  clients_->send_away_all_but(*count, *to);
  call->respond(plain_text(200, "success"));
}

void loader_api::reload_client(const exchange_ptr& call, const naming_parameters& p) {
  const auto id = p.require("connectionId");
  if (!id) return call->respond(id.error());
  const auto to = destination(call, p);
  if (!to) return;
  if (!clients_->send_away(*id, *to)) {
    return call->respond(
        plain_text(404, "connectionId: no client is connected here as " + std::string(*id)));
  }
  call->respond(plain_text(200, "success"));
}

void loader_api::balance_all(const exchange_ptr& call, const naming_parameters& p) {
  const auto text = p.text("loaderFactor");
  double tolerance = usual_tolerance;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), tolerance);
  const bool is_number = failure == std::errc{} && end == text.data() + text.size();
  if (!text.empty() && (!is_number || !(tolerance >= 0 && tolerance <= 1))) {
    return call->respond(plain_text(400, "loaderFactor: " + text + " is not a number from 0 to 1"));
  }
  ask_own_view(view_, cluster_, [self = shared_from_this(), call, tolerance](const own_view& own) {
    const auto loads = loads_of(members_of(own, *self->cluster_.servers));
    const auto own_address = self_of(own, *self->cluster_.servers).address();
    for (const auto& m : balance(loads, tolerance)) self->order(m, own_address);
    call->respond(plain_text(200, "Ok"));
  });
}

void loader_api::order(const connection_move& m, const std::string& own_address) {
  if (m.from == own_address) {
    const auto others = clients_->elsewhere();
    const bool is_ready = std::find(others.begin(), others.end(), m.to) != others.end();
    if (is_ready) clients_->send_away_all_but(m.left, m.to);
    return;
  }
  outgoing_request r{m.from,
                     loader_path + ("/reloadCurrent?count=" + std::to_string(m.left)) +
                         "&redirectAddress=" + percent_encode(m.to),
                     {},
                     {},
                     cluster_.tls};
  const auto& settings = who_->settings();
  const auto server = cluster_.servers->find_address(m.from);
  if (settings.enabled && server && cluster_.is_connected(server->node)) {
    r.headers.emplace_back(settings.identity_key, settings.identity_value);
  }
  // The next connection counts show whether it worked.
  post_json(io_, names_, std::move(r), order_patience, [](const incoming_answer&) {});
}

void loader_api::add_to(router& routes) {
  const auto add = [&](const char* name, method m, bool changes) {
    routes.add("GET", std::string(loader_path) + name, reading(m, changes));
    if (changes) routes.add("POST", std::string(loader_path) + name, reading(m, changes));
  };
  add("/current", &loader_api::current, false);
  add("/cluster", &loader_api::cluster, false);
  add("/reloadCurrent", &loader_api::reload_current, true);
  add("/reloadClient", &loader_api::reload_client, true);
  add("/smartReloadCluster", &loader_api::balance_all, true);
}

}  // namespace

void add_loader_routes(router& routes, const view_ptr& view, boost::asio::io_context& io,
                       const nacos_parts& parts) {
  std::make_shared<loader_api>(view, io, parts.cluster, parts.naming.clients, parts.access.who)
      ->add_to(routes);
}

}  // namespace troupe::http
