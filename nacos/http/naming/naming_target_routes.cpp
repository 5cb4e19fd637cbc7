// Prometheus scrape targets: every instance that the user may read, in the format of HTTP service
// discovery. nacos/behaviour#metrics.
#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "codec/address.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/resources.hpp"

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

/// One invalid label name makes Prometheus reject all targets.
std::string label_name(std::string key) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_invalid = [&](char c) {
    return !is_digit(c) && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z');
  };
  std::replace_if(key.begin(), key.end(), is_invalid, '_');
  return key.empty() || is_digit(key.front()) ? '_' + key : key;
}

void append_targets(std::string& out, const naming::service& s) {
  for (const auto& h : s.hosts) {
    naming::text_map labels{{"__meta_namespaceId", s.key.namespace_id},
                            {"__meta_groupName", s.key.service_group},
                            {"__meta_serviceName", s.key.name},
                            {"__meta_clusterName", h->cluster}};
    for (const auto& [key, value] : h->metadata) labels.emplace(label_name(key), value);
    const auto target = codec::join_address(h->ip, std::to_string(h->port));
    const json group{{"targets", json::array({target})}, {"labels", labels}};
    out.append(out.empty() ? "" : ",").append(json_answer(group).body);
  }
}

/// Serializes service by service: a JSON tree of a million instances would take gigabytes.
response targets_of(const naming::catalogue& all, const wanted_targets& wanted,
                    const std::function<bool(const naming::service_key&)>& is_permitted) {
  std::string list;
  const auto append = [&](const std::vector<naming::service_key>& keys) {
    for (const auto& key : keys) {
      if (!wanted.service.empty() && key.name != wanted.service) continue;
      if (!is_permitted(key)) continue;
      if (const auto s = all.find(key)) append_targets(list, *s);
    }
  };
  if (!wanted.namespace_id.empty()) {
    append(*all.keys_in(wanted.namespace_id));
  } else {
    for (auto keys = all.keys_after({}, looked_at_once); !keys.empty();
         keys = all.keys_after(keys.back(), looked_at_once)) {
      append(keys);
    }
  }
  return {200, '[' + list + ']', std::string(json_type), {}};
}

}  // namespace

void add_naming_target_routes(router& routes, const naming_services& naming,
                              const std::shared_ptr<const account_table>& accounts) {
  const auto tell = [all = naming.catalogue, accounts](const exchange_ptr& call,
                                                       const std::string& path) {
    post_aside(call, [all, accounts, call, wanted = read_targets(path)] {
      const auto& user = call->user();
      const bool sees_all = user.empty() || accounts->is_administrator(user);
      call->respond(targets_of(*all, wanted, [&](const naming::service_key& key) {
        return sees_all ||
               accounts->permits(user,
                                 service_resource(key.namespace_id, key.service_group, key.name),
                                 access_mode::read);
      }));
    });
  };
  routes.add("GET", "/nacos/prometheus", tell);
  routes.add("GET", "/nacos/prometheus/namespaceId/{which...}", tell);
}

}  // namespace troupe::http
