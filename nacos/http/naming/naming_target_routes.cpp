// Prometheus scrape targets: every enabled instance, in the format of HTTP service discovery.
// nacos/behaviour#metrics.
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "codec/address.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

constexpr std::size_t looked_at_once = 1'000;

/// Selects services; an empty field matches all.
struct wanted_targets {
  std::string namespace_id;
  std::string service;
};

/// Parses "dev" or "dev/service/orders", the path after /namespaceId/.
wanted_targets read_targets(const std::string& path) {
  constexpr std::string_view between = "/service/";
  const auto at = path.find(between);
  if (at == std::string::npos) return {path, {}};
  return {path.substr(0, at), path.substr(at + between.size())};
}

void append_targets(std::string& out, const naming::service& s) {
  std::map<std::string, json> by_cluster;
  for (const auto& h : s.hosts) {
    if (h->enabled) {
      by_cluster[h->cluster].push_back(codec::join_address(h->ip, std::to_string(h->port)));
    }
  }
  for (auto& [cluster, targets] : by_cluster) {
    const json group{{"targets", std::move(targets)},
                     {"labels", json{{"__meta_namespaceId", s.key.namespace_id},
                                     {"__meta_groupName", s.key.service_group},
                                     {"__meta_serviceName", s.key.name},
                                     {"__meta_clusterName", cluster}}}};
    out.append(out.empty() ? "" : ",").append(json_answer(group).body);
  }
}

/// Serializes service by service: a JSON tree of a million instances would take gigabytes.
response targets_of(const naming::catalogue& all, const wanted_targets& wanted) {
  std::string list;
  naming::service_key last;
  for (auto keys = all.keys_after(last, looked_at_once); !keys.empty();
       keys = all.keys_after(last, looked_at_once)) {
    for (const auto& key : keys) {
      if (!wanted.namespace_id.empty() && key.namespace_id != wanted.namespace_id) continue;
      if (!wanted.service.empty() && key.name != wanted.service) continue;
      if (const auto s = all.find(key)) append_targets(list, *s);
    }
    last = keys.back();
  }
  return {200, '[' + list + ']', std::string(json_type), {}};
}

}  // namespace

void add_naming_target_routes(router& routes, const naming_services& naming) {
  const auto tell = [all = naming.catalogue](const exchange_ptr& call, const std::string& path) {
    post_aside(call, [all, call, wanted = read_targets(path)] {
      call->respond(targets_of(*all, wanted));
    });
  };
  routes.add("GET", "/nacos/prometheus", tell);
  routes.add("GET", "/nacos/prometheus/namespaceId/{which...}", tell);
}

}  // namespace troupe::http
