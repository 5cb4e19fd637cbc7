// The subscribers of a service, on this node or on all: nacos/behaviour#listeners.
#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_pages.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;
using subscriber_list = std::vector<naming::subscriber>;

constexpr std::uint64_t subscriber_page_max = 100'000;

/// Adds the subscribers in another node's response. False if it does not have them all.
bool merge_subscribers(subscriber_list& into, const std::string& body) {
  auto parsed = parse_json<json>(body);
  if (!parsed.is_object() || !parsed["subscribers"].is_array()) return false;
  const auto count = parsed["count"];
  auto& rows = parsed["subscribers"];
  for (auto& row : rows) {
    if (!row.is_object()) return false;
    const auto text = [&row](const char* name) {
      return row[name].is_string() ? row[name].get<std::string>() : row[name].dump();
    };
    const auto port = parse_number(text("port"), 0, UINT16_MAX).value_or(0);
    into.push_back({text("ip"), static_cast<std::uint16_t>(port), text("agent"), text("app"),
                    text("cluster"), text("addrStr") == text("ip") ? "on another node" : ""});
  }
  return count == rows.size();
}

json subscriber_json(const naming::subscriber& who, const service_name& s, bool is_v3) {
  json row{{is_v3 ? "address" : "addrStr", who.address()},
           {"agent", who.agent},
           {is_v3 ? "appName" : "app", who.app.empty() ? "unknown" : who.app},
           {"ip", who.ip},
           {"port", who.udp_port},
           {"namespaceId", s.namespace_id},
           {"serviceName", is_v3 ? s.name : s.grouped()}};
  row[is_v3 ? "groupName" : "cluster"] = is_v3 ? s.service_group : who.clusters;
  return row;
}

response page_of_subscribers(subscriber_list all, std::vector<node_response> others,
                             const service_name& s, const naming_page& page,
                             const naming_dialect& says) {
  for (auto& other : others) {
    if (other.body && !merge_subscribers(all, *other.body)) other.body.reset();
  }
  // Pages must not depend on which node is asked.
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.ip, a.udp_port, a.app, a.agent, a.clusters) <
           std::tie(b.ip, b.udp_port, b.app, b.agent, b.clusters);
  });
  json rows = json::array();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (page.holds(i)) rows.push_back(subscriber_json(all[i], s, says.is_v3()));
  }
  return with_missing_nodes(
      says.is_v3() ? page_result(page, all.size(), json_answer(rows).body)
                   : says.data(json{{"subscribers", std::move(rows)}, {"count", all.size()}}),
      others);
}

}  // namespace

void add_naming_subscriber_routes(router& routes, const naming_services& naming,
                                  const other_nodes& others) {
  const auto list = [naming, others](const exchange_ptr& call, const naming_parameters& p,
                                     const naming_dialect& says) {
    const auto s = service_of(p, says);
    if (!s) return call->respond(s.error());
    const auto page =
        read_page(p, says, naming_page{1, says.is_v3() ? 100U : 1'000U}, subscriber_page_max);
    if (!page) return call->respond(page.error());
    auto answer = [naming, call, says, s = *s, page = *page](std::vector<node_response> theirs) {
      post_aside(call, [naming, call, says, s, page, theirs = std::move(theirs)] {
        call->respond(page_of_subscribers(subscribers_of(naming, s), theirs, s, page, says));
      });
    };
    if (!p.flag("aggregation").value_or(true)) return answer({});
    others("/nacos/v1/ns/service/subscribers?aggregation=false&pageSize=" +
               std::to_string(subscriber_page_max) + "&namespaceId=" +
               percent_encode(s->namespace_id) + "&serviceName=" + percent_encode(s->grouped()),
           std::move(answer));
  };
  routes.add("GET", "/nacos/v1/ns/service/subscribers", checked_by(naming_version::v1, list));
  routes.add("GET", "/nacos/v3/admin/ns/service/subscribers", checked_by(naming_version::v3, list));
}

}  // namespace troupe::http
