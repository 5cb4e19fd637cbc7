// troupectl service: Nacos services, under which instances are registered.
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/table.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr const char* service_path = "/nacos/v1/ns/service";
constexpr std::size_t services_of_a_page = 500;

struct service_arguments {
  std::string name;
  std::string service_group = "DEFAULT_GROUP";
  std::string name_space = "public";
  std::string part;
  double threshold = 0;
  bool is_local = false;
};

parameters key_of(const service_arguments& arguments) {
  return {{"serviceName", arguments.name},
          {"groupName", arguments.service_group},
          {"namespaceId", arguments.name_space}};
}

raft::expected<json, failure> services_page(session& s, const service_arguments& arguments,
                                            std::size_t number) {
  parameters all{{"namespaceId", arguments.name_space},
                 {"pageNo", std::to_string(number)},
                 {"pageSize", std::to_string(services_of_a_page)}};
  if (!arguments.part.empty()) all.emplace_back("serviceNameParam", arguments.part);
  if (!arguments.service_group.empty()) all.emplace_back("groupNameParam", arguments.service_group);
  return send_for_json(
      s, nacos_read("/nacos/v1/ns/catalog/services" + query_of(all), arguments.is_local));
}

outcome service_list(session& s, const service_arguments& arguments) {
  auto shown = json::array();
  table lines({"GROUP", "SERVICE", "CLUSTERS", "INSTANCES", "HEALTHY"});
  for (std::size_t number = 1; std::cout.good(); ++number) {
    const auto page = services_page(s, arguments, number);
    if (!page) return raft::unexpected<failure>(page.error());
    const auto& found = page->at("serviceList");
    for (const auto& each : found) {
      if (s.output == output_format::json) {
        shown.push_back(each);
        continue;
      }
      const bool is_whole = each.at("healthyInstanceCount") == each.at("ipCount");
      lines.add({cell(each.at("groupName")), cell(each.at("name")), cell(each.at("clusterCount")),
                 cell(each.at("ipCount")), cell(each.at("healthyInstanceCount"))},
                is_whole ? tone::plain : tone::bad);
    }
    if (s.output == output_format::table) lines.print(std::cout);
    if (number * services_of_a_page >= page->at("count").get<std::size_t>()) break;
  }
  if (s.output == output_format::json) std::cout << json{{"services", shown}} << '\n';
  return {};
}

outcome service_show(session& s, const service_arguments& arguments) {
  const auto found = send_for_json(
      s,
      nacos_read("/nacos/v1/ns/catalog/service" + query_of(key_of(arguments)), arguments.is_local));
  if (!found) return raft::unexpected<failure>(found.error());
  if (s.output == output_format::json) {
    std::cout << *found << '\n';
    return {};
  }
  const auto& service = found->at("service");
  table lines({"service", cell(service.at("name"))});
  lines.add({"group", cell(service.at("groupName"))});
  lines.add({"protect threshold", cell(service.at("protectThreshold"))});
  lines.add({"metadata", cell(service.at("metadata"))});
  for (const auto& cluster : found->at("clusters")) {
    const auto checker = cluster.at("healthChecker").value("type", "NONE");
    lines.add({"cluster " + cell(cluster.at("name")), "health check " + checker});
  }
  lines.print(std::cout);
  return {};
}

outcome service_add(session& s, const service_arguments& arguments) {
  auto all = key_of(arguments);
  all.emplace_back("protectThreshold", json(arguments.threshold).dump());
  const auto done = send_to_nacos(s, form("POST", service_path, all));
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"added", true}}, "added");
}

outcome service_delete(session& s, const service_arguments& arguments) {
  const auto done =
      send_to_nacos(s, {"DELETE", service_path + query_of(key_of(arguments)), {}, {}});
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"deleted", true}}, "deleted");
}

void add_service_key(CLI::App& app, service_arguments& arguments) {
  app.add_option("name", arguments.name, "name of the service")->required();
  app.add_option("--group-name", arguments.service_group, "service group (default DEFAULT_GROUP)");
  app.add_option("--namespace", arguments.name_space, "namespace id (default public)");
}

}  // namespace

void add_service_commands(CLI::App& app, command& selected) {
  auto* service = app.add_subcommand("service", "manage Nacos services; see also: instance");
  service->require_subcommand(1);
  const auto [list, listed] =
      add_command(*service, "list", "list the services in a namespace", selected, service_list);
  listed->service_group.clear();
  list->add_option("--name", listed->part, "only names that contain this");
  list->add_option("--group-name", listed->service_group, "only groups that contain this");
  list->add_option("--namespace", listed->name_space, "namespace id (default public)");
  add_local_flag(*list, listed->is_local);

  const auto [show, shown] =
      add_command(*service, "show", "show a service's settings", selected, service_show);
  add_service_key(*show, *shown);
  add_local_flag(*show, shown->is_local);

  const auto [add, added] =
      add_command(*service, "add", "create a service that persists even without instances",
                  selected, service_add);
  add_service_key(*add, *added);
  add->add_option("--protect-threshold", added->threshold,
                  "healthy fraction below which all instances are returned (default 0)")
      ->check(CLI::Range(0.0, 1.0));

  const auto [remove, removed] = add_command(
      *service, "delete", "delete a service that has no instances", selected, service_delete);
  add_service_key(*remove, *removed);
}

}  // namespace troupe::apps
