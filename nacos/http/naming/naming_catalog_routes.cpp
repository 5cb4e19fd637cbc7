// The catalogue of the naming API: what stands, unhealthy and disabled instances included; it never
// shows what protection makes of it. nacos/behaviour#catalogue, #protection.
#include <algorithm>
#include <utility>
#include <vector>

#include "http/dialect/nacos_texts.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_pages.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/http/naming/naming_settings_parameters.hpp"
#include "nacos/naming/service_info.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;
using catalogue_ptr = std::shared_ptr<const naming::catalogue>;

/// Annotated parameters are missed in other words. nacos/behaviour#answers.
std::optional<response> missing_annotated(const naming_parameters& p, const naming_dialect& says,
                                          const std::vector<const char*>& names) {
  for (const auto* name : names) {
    if (p.find(name)) continue;
    return says.is_v1() ? plain_text(400, "Parameter '" + std::string(name) + "' is missing")
                        : result_missing(name);
  }
  return std::nullopt;
}

// ---- services ----------------------------------------------------------------------------------

json row_of(const naming::service& s) {
  return json{{"name", s.key.name},
              {"groupName", s.key.service_group},
              {"clusterCount", cluster_names(s).size()},
              {"ipCount", s.hosts.size()},
              {"healthyInstanceCount", s.healthy},
              {"triggerFlag", naming::select(&s, {}, false).protects ? "true" : "false"}};
}

json with_instances(const naming::service& s) {
  json clusters = json::object();
  for (const auto& h : s.hosts) {
    clusters[h->cluster]["hosts"].push_back(json{{"ip", h->ip},
                                                 {"port", h->port},
                                                 {"valid", h->healthy},
                                                 {"weight", h->weight},
                                                 {"enabled", h->enabled},
                                                 {"metadata", h->metadata}});
  }
  return json{{"serviceName", s.key.name},
              {"groupName", s.key.service_group},
              {"clusterMap", std::move(clusters)},
              {"metadata", s.settings ? json(s.settings->metadata) : json::object()},
              {"protectThreshold", s.settings ? json(s.settings->protect_threshold) : json(0.0)}};
}

json with_instances_v3(const naming::service& s) {
  auto shown = service_details(s, true);
  for (const auto& h : s.hosts) {
    std::string host;
    naming::append_host(host, s.key, *h, h->healthy);
    shown["clusterMap"][h->cluster]["hosts"].push_back(parse_json<json>(host));
  }
  return shown;
}

bool holds(std::string_view text, std::optional<std::string_view> part) {
  return !part || text.find(*part) != std::string_view::npos;
}

void list_services(const exchange_ptr& call, const naming_parameters& p, const catalogue_ptr& all,
                   const naming_dialect& says) {
  if (auto missing = missing_annotated(p, says, {"pageNo", "pageSize"}); missing && says.is_v1()) {
    return call->respond(std::move(*missing));
  }
  const auto page = read_page(p, says, naming_page{1, 100});
  if (!page) return call->respond(page.error());
  const bool instances = p.flag("withInstances").value_or(false);
  const bool only_with_hosts =
      p.flag(says.is_v1() ? "hasIpCount" : "ignoreEmptyService").value_or(false);
  const auto shown = !instances ? row_of : says.is_v1() ? with_instances : with_instances_v3;
  const auto address = p.find("instance");
  const auto name_part = p.find("serviceNameParam");
  const auto group_part = p.find("groupNameParam");
  const auto has_wanted_hosts = [&](const naming::service_key& key) {
    if (!address && !only_with_hosts) return true;
    if (!address) return all->summary_of(key).value_or(naming::service_summary{}).instances > 0;
    const auto s = all->find(key);
    return s && std::any_of(s->hosts.begin(), s->hosts.end(), [&](const auto& h) {
             return address->starts_with(h->ip) &&
                    h->ip + ':' + std::to_string(h->port) == *address;
           });
  };
  std::uint64_t count = 0;
  // As text, row by row: as values a million instances would take gigabytes.
  std::string rows;
  const auto add_row = [&](const naming::service_key& key) {
    const auto s = all->find(key);
    if (!s) return;
    if (!rows.empty()) rows += ',';
    rows += json_answer(shown(*s)).body;
  };
  const auto keys = all->keys_in(std::string(p.find("namespaceId").value_or("public")));
  const bool is_search = address || only_with_hosts || !name_part.value_or("").empty() ||
                         !group_part.value_or("").empty();
  if (is_search) {
    for (const auto& key : *keys) {
      if (!holds(key.name, name_part) || !holds(key.service_group, group_part)) continue;
      if (has_wanted_hosts(key) && page->holds(count++)) add_row(key);
    }
  } else {
    count = keys->size();
    const auto first = (page->number - 1) * page->size;
    for (auto at = first; at < count && page->holds(at); ++at) add_row((*keys)[at]);
  }
  rows = '[' + std::move(rows) + ']';
  if (says.is_v3()) return call->respond(page_result(*page, count, rows));
  if (!instances) {
    rows = "{\"count\":" + std::to_string(count) + ",\"serviceList\":" + std::move(rows) + '}';
  }
  call->respond({200, std::move(rows), "application/json;charset=UTF-8", {}});
}

// ---- one service -------------------------------------------------------------------------------

void list_instances(const exchange_ptr& call, const naming_parameters& p, const catalogue_ptr& all,
                    const naming_dialect& says) {
  const std::vector<const char*> required =
      says.is_v1() ? std::vector{"serviceName", "clusterName", "pageNo", "pageSize"}
                   : std::vector{"serviceName"};
  if (auto missing = missing_annotated(p, says, required)) {
    return call->respond(std::move(*missing));
  }
  const auto name = read_service(p);
  if (!name) return call->respond(says.dressed(name.error(), nacos_code::service_name_error));
  // Nacos 3 has no pages here.
  const auto page = says.is_v3() ? naming_read<naming_page>(naming_page{1, UINT32_MAX})
                                 : read_page(p, says, naming_page{1, 100});
  if (!page) return call->respond(page.error());
  const auto s = all->find(*name);
  if (!s && (says.is_v1() || says.is_v3())) {
    return call->respond(says.refused(
        nacos_code::server_error,
        "service " + name->grouped() + ' ' + std::string(missing_service_mark) + '!', 404));
  }
  const auto cluster = p.find("clusterName");
  const bool healthy_only = p.flag("healthyOnly").value_or(false);
  const bool enabled_only = p.flag("enabledOnly").value_or(false);
  std::uint64_t count = 0;
  std::string list;
  const std::vector<naming::host_ptr> no_hosts;
  for (const auto& h : s ? s->hosts : no_hosts) {
    if (cluster && h->cluster != *cluster) continue;
    if ((healthy_only && !h->healthy) || (enabled_only && !h->enabled)) continue;
    if (!page->holds(count++)) continue;
    if (!list.empty()) list += ',';
    naming::append_host(list, s->key, *h, h->healthy);
  }
  auto body = R"(":[)" + list + R"(],"count":)" + std::to_string(count) + '}';
  body = says.is_v1()   ? R"({"list)" + body
         : says.is_v3() ? R"({"code":0,"message":"success","data":[)" + list + "]}"
                        : R"({"code":0,"message":"success","data":{"instances)" + body + '}';
  call->respond({200, std::move(body), "application/json;charset=UTF-8", {}});
}

void show_service(const exchange_ptr& call, const naming_parameters& p, const catalogue_ptr& all,
                  const naming_dialect& says) {
  if (auto missing = missing_annotated(p, says, {"serviceName"})) {
    return call->respond(std::move(*missing));
  }
  const auto name = read_service(p);
  if (!name) return call->respond(name.error());
  const auto s = all->find(*name);
  if (!s) {
    return call->respond(plain_text(
        404, "service " + name->grouped() + ' ' + std::string(missing_service_mark) + '!'));
  }
  const auto settings = s->settings ? *s->settings : processors::naming::service_settings{};
  json clusters = json::array();
  for (const auto& cluster : cluster_names(*s)) {
    const auto c = cluster_of(*s, cluster);
    clusters.push_back(json{{"serviceName", name->grouped()},
                            {"name", cluster},
                            {"healthChecker", checker_json(c.checker)},
                            {"defaultPort", 80},
                            {"defaultCheckPort", c.check_port},
                            {"useIPPort4Check", c.use_instance_port},
                            {"metadata", c.metadata}});
  }
  call->respond(says.data(json{{"service", json{{"name", s->key.name},
                                                {"groupName", s->key.service_group},
                                                {"protectThreshold", settings.protect_threshold},
                                                {"selector", selector_json(settings)},
                                                {"metadata", settings.metadata}}},
                               {"clusters", std::move(clusters)}}));
}

}  // namespace

void add_naming_catalog_routes(router& routes, const view_ptr& view,
                               const naming_services& naming) {
  const auto reader =
      confirming_not_found(std::make_shared<naming_catch_up>(view, naming), surveyed_by);
  const auto add = [&routes, &reader, all = catalogue_ptr(naming.catalogue)](
                       const char* path, naming_version v, auto answer) {
    routes.add("GET", path,
               reader(v, [all, answer](const auto& call, const auto& p, const auto& says) {
                 answer(call, p, all, says);
               }));
  };
  add("/nacos/v1/ns/catalog/services", naming_version::v1, list_services);
  add("/nacos/v1/ns/catalog/service", naming_version::v1, show_service);
  add("/nacos/v1/ns/catalog/instances", naming_version::v1, list_instances);
  add("/nacos/v2/ns/catalog/instances", naming_version::v2, list_instances);
  add("/nacos/v3/admin/ns/instance/list", naming_version::v3, list_instances);
  add("/nacos/v3/admin/ns/service/list", naming_version::v3, list_services);
}

}  // namespace troupe::http
