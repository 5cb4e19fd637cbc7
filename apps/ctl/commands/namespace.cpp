// troupectl namespace: Nacos namespaces, which isolate services and configurations.
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/table.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr const char* namespace_path = "/nacos/v2/console/namespace";

struct namespace_arguments {
  std::string id;
  std::string name;  ///< empty: same as the id
  std::string description;
  bool is_local = false;
};

outcome namespace_list(session& s, const namespace_arguments& arguments) {
  const auto path = std::string(namespace_path) + "/list";
  const auto found = send_to_nacos(s, nacos_read(path, arguments.is_local));
  if (!found) return raft::unexpected<failure>(found.error());
  const auto& all = found->at("data");
  if (s.output == output_format::json) {
    std::cout << json{{"namespaces", all}} << '\n';
    return {};
  }
  table lines({"ID", "NAME", "CONFIGURATIONS", "DESCRIPTION"});
  for (const auto& each : all) {
    const auto id = cell(each.at("namespace"));
    lines.add({id.empty() ? "public" : id, cell(each.at("namespaceShowName")),
               cell(each.at("configCount")), cell(each.at("namespaceDesc"))});
  }
  lines.print(std::cout);
  return {};
}

outcome namespace_add(session& s, const namespace_arguments& arguments) {
  const auto done = send_to_nacos(
      s, form("POST", namespace_path,
              {{"namespaceId", arguments.id},
               {"namespaceName", arguments.name.empty() ? arguments.id : arguments.name},
               {"namespaceDesc", arguments.description}}));
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"added", arguments.id}}, "added " + arguments.id);
}

outcome namespace_delete(session& s, const namespace_arguments& arguments) {
  const auto query = query_of({{"namespaceId", arguments.id}});
  const auto done = send_to_nacos(s, {"DELETE", namespace_path + query, {}, {}});
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"deleted", arguments.id}}, "deleted " + arguments.id);
}

}  // namespace

void add_namespace_commands(CLI::App& app, command& selected) {
  auto* spaces = app.add_subcommand("namespace", "manage Nacos namespaces");
  spaces->require_subcommand(1);
  const auto [list, listed] =
      add_command(*spaces, "list", "list namespaces", selected, namespace_list);
  add_local_flag(*list, listed->is_local);

  const auto [add, added] =
      add_command(*spaces, "add", "create a namespace", selected, namespace_add);
  add->add_option("id", added->id, "letters, digits, - and _")->required();
  add->add_option("--name", added->name, "display name (default: the id)");
  add->add_option("--description", added->description, "description of the namespace");

  const auto [remove, removed] = add_command(
      *spaces, "delete", "delete a namespace but keep its data", selected, namespace_delete);
  remove->add_option("id", removed->id, "namespace id")->required();
}

}  // namespace troupe::apps
