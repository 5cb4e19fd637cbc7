// How this node is set up: for the console's start and for troupectl doctor.
#include "codec/release.hpp"
#include "http/access/access_services.hpp"
#include "http/dialect/nacos_version.hpp"
#include "http/routes.hpp"
#include "http/wire/json_answer.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

/// Nacos clients read this as a map of strings.
json state_of(const node_status& node, const access_services& access,
              const server_options& options) {
  const auto flag = [](bool on) { return on ? "true" : "false"; };
  const bool auth = access.who->settings().enabled;
  const auto* mode = node.members.size() > 1 ? "cluster" : "standalone";
  json out = json::object();
  out["version"] = nacos_version;
  out["troupe_version"] = codec::release_version();
  out["server_port"] = std::to_string(options.port);
  out["standalone_mode"] = mode;
  out["startup_mode"] = mode;
  out["function_mode"] = nullptr;
  out["auth_enabled"] = flag(auth);
  out["auth_system_type"] = "nacos";
  out["auth_admin_request"] = flag(auth && !access.accounts->has_administrator());
  out["login_page_enabled"] = flag(auth);
  out["console_ui_enabled"] = flag(true);
  out["config_retention_days"] = std::to_string(options.config_history_days);
  return out;
}

json modules_of(const std::vector<extension>& extensions) {
  json out{{"modules", json::array()}, {"pages", json::array()}};
  for (const auto& e : extensions) {
    if (!e.name.empty()) out["modules"].push_back(e.name);
    for (const auto& page : e.pages) {
      out["pages"].push_back({{"title", page.title}, {"path", page.path}});
    }
  }
  return out;
}

}  // namespace

void add_settings_routes(router& routes, const view_ptr& view, const access_services& access,
                         const server_options& options, const std::vector<extension>& extensions) {
  const auto add_constant = [&routes](const char* path, const json& body) {
    routes.add("GET", path, [body](const exchange_ptr& call, const std::string&) {
      call->respond(json_answer(body));
    });
  };
  /// GET /console/modules
  /// Returns the names of the `modules`, and their console `pages` with `title` and `path`.
  add_constant("/console/modules", modules_of(extensions));
  /// GET /admin/v1/settings
  /// Returns the `values` and `fingerprints` of the
  /// [settings that must match](docs/reference/conventions.md#dependencies).
  add_constant("/admin/v1/settings",
               {{"values", options.shared.values}, {"fingerprints", options.shared.fingerprints}});
  routes.add("GET", "/nacos/v1/console/server/state",
             [view, access, options](const exchange_ptr& call, const std::string&) {
               view->brief_status([call, access, options](const node_status& node) {
                 call->respond(json_answer(state_of(node, access, options)));
               });
             });
}

}  // namespace troupe::http
