#include "apps/ctl/import/admin_api.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "apps/ctl/import/inventory.hpp"
#include "codec/bounded_json.hpp"

namespace troupe::apps::importing {
namespace {

using nlohmann::json;

json as_it_is(json data) {
  return data;
}

json in_data(json data) {
  return {{"data", std::move(data)}};
}

json config_list(json rows) {
  for (auto& row : rows) row["group"] = text_at(row, "groupName");
  return rows;
}

json beta_release(json beta) {
  beta["betaIps"] = text_at(read_json<json>(text_at(beta, "grayRule")).value, "expr");
  return in_data(std::move(beta));
}

json history_page(json page) {
  for (auto& row : page.at("pageItems")) row["lastModifiedTime"] = row.value("modifyTime", json());
  return page;
}

json service_page(json page) {
  return {{"serviceList", std::move(page.at("pageItems"))}, {"count", page.at("totalCount")}};
}

json service_with_clusters(json service) {
  auto clusters = json::array();
  for (auto& cluster : service["clusterMap"]) {
    cluster["name"] = text_at(cluster, "clusterName");
    cluster["defaultCheckPort"] = cluster.value("healthyCheckPort", json());
    cluster["useIPPort4Check"] = cluster.value("useInstancePortForCheck", json());
    clusters.push_back(std::move(cluster));
  }
  return {{"service", std::move(service)}, {"clusters", std::move(clusters)}};
}

/// The admin API returns all instances at once.
json instance_page(json hosts) {
  const auto count = hosts.size();
  return {{"list", std::move(hosts)}, {"count", count}};
}

struct admin_route {
  const char* v1_path;
  const char* v1_parameter;  ///< selects among the reads of one path; null: any
  const char* path;
  json (*to_v1)(json);
};

constexpr admin_route admin_routes[] = {
    {"/v1/console/namespaces", nullptr, "/v3/admin/core/namespace/list", in_data},
    {"/v1/auth/users", nullptr, "/v3/auth/user/list", as_it_is},
    {"/v1/auth/roles", nullptr, "/v3/auth/role/list", as_it_is},
    {"/v1/auth/permissions", nullptr, "/v3/auth/permission/list", as_it_is},
    {"/v1/cs/history/configs", nullptr, "/v3/admin/cs/history/configs", config_list},
    {"/v1/cs/configs", "show", "/v3/admin/cs/config", as_it_is},
    {"/v1/cs/configs", "beta", "/v3/admin/cs/config/beta", beta_release},
    {"/v1/cs/history", "nid", "/v3/admin/cs/history", as_it_is},
    {"/v1/cs/history", nullptr, "/v3/admin/cs/history/list", history_page},
    {"/v1/ns/catalog/services", nullptr, "/v3/admin/ns/service/list", service_page},
    {"/v1/ns/catalog/service", nullptr, "/v3/admin/ns/service", service_with_clusters},
    {"/v2/ns/service", nullptr, "/v3/admin/ns/service", in_data},
    {"/v1/ns/catalog/instances", nullptr, "/v3/admin/ns/instance/list", instance_page},
};

parameters admin_parameters(const parameters& wanted) {
  parameters all;
  for (const auto& [name, value] : wanted) {
    const auto separator = name == "serviceName" ? value.find("@@") : std::string::npos;
    if (name == "tenant") {
      all.emplace_back("namespaceId", value.empty() ? default_namespace : value);
    } else if (separator != std::string::npos) {
      all.emplace_back("groupName", value.substr(0, separator));
      all.emplace_back(name, value.substr(separator + 2));
    } else {
      all.emplace_back(name == "group" ? "groupName" : name, value);
    }
  }
  return all;
}

}  // namespace

admin_read admin_read_of(const std::string& path, const parameters& wanted) {
  for (const auto& route : admin_routes) {
    const auto selects = [&route](const auto& given) { return given.first == route.v1_parameter; };
    if (path == route.v1_path &&
        (route.v1_parameter == nullptr || std::ranges::any_of(wanted, selects))) {
      return {route.path, admin_parameters(wanted), route.to_v1};
    }
  }
  throw std::logic_error("the import has no Nacos 3 route for " + path);
}

}  // namespace troupe::apps::importing
