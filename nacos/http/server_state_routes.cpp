// Whether this server lives, is ready, and what it is: what orchestrators, consoles and clients of
// Nacos ask. nacos/behaviour#readiness.
#include "http/access/access_services.hpp"
#include "http/dialect/nacos_result.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/public_readiness.hpp"
#include "http/wire/json_answer.hpp"
#include "nacos/config/config_table.hpp"
#include "nacos/http/nacos_extension.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/state/persistent_instances.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

/// What a group is part of, as the texts of readiness name it.
enum class side : std::uint8_t { naming, config, other };

/// Of "group: why".
side side_of(std::string_view reason) {
  const auto group = reason.substr(0, reason.find(':'));
  if (group == processors::configuration::group_name) return side::config;
  return group.substr(0, 7) == "naming_" ? side::naming : side::other;
}

/// Nacos's text, or what else is not ready; empty: ready.
std::string unreadiness(const std::vector<std::string>& reasons) {
  bool naming = false;
  bool config = false;
  std::string others;
  for (const auto& reason : reasons) {
    const auto of = side_of(reason);
    naming = naming || of == side::naming;
    config = config || of == side::config;
    if (of == side::other) others += (others.empty() ? "" : "; ") + reason;
  }
  if (naming && config) return "config and naming not in readiness";
  if (naming) return "naming not in readiness";
  return config ? "config not in readiness" : others;
}

/// Beyond the groups: what this node shows must have been told to it once.
void add_unloaded(std::vector<std::string>& reasons, const access_services& access,
                  const naming::catalogue& services, const config_table& configs) {
  const auto add = [&reasons](std::string_view group) {
    reasons.push_back(std::string(group) + ": not loaded");
  };
  if (!access.accounts->is_loaded() || !configs.is_loaded()) {
    add(processors::configuration::group_name);
  }
  if (!services.is_loaded()) add(processors::persistent_instances::group_name);
}

}  // namespace

void add_server_state_routes(router& routes, const view_ptr& view, const nacos_parts& parts) {
  const auto& access = parts.access;
  const auto& naming = parts.naming;
  const auto& configs = parts.configs;
  // The actors have answered, too.
  const auto live = [view](response alive) {
    return [view, alive = std::move(alive)](const exchange_ptr& call, const std::string&) {
      view->status([call, alive](const node_status&) { call->respond(alive); });
    };
  };
  const auto ready = [view, access, naming, configs](response (*told)(const std::string& why)) {
    return [view, access, naming, configs, told](const exchange_ptr& call, const std::string&) {
      view->readiness([call, access, naming, configs, told](std::vector<std::string> reasons) {
        add_unloaded(reasons, access, *naming.catalogue, *configs);
        if (call->is_from_outsider()) reasons = without_group_keys(std::move(reasons));
        call->respond(told(unreadiness(reasons)));
      });
    };
  };
  routes.add("GET", "/nacos/v1/console/health/liveness", live(plain_text(200, "OK")));
  routes.add("GET", "/nacos/v2/console/health/liveness", live(result_ok("ok")));
  routes.add("GET", "/nacos/v1/console/health/readiness", ready([](const std::string& why) {
               return why.empty() ? plain_text(200, "OK") : plain_text(500, why);
             }));
  routes.add("GET", "/nacos/v2/console/health/readiness", ready([](const std::string& why) {
               return why.empty() ? result_ok("ok")
                                  : result_error(200, nacos_code::server_error, why);
             }));
  // Spring's health path: what is to start after the server waits for it.
  routes.add("GET", "/nacos/actuator/health", ready([](const std::string& why) {
               return why.empty() ? json_answer(json{{"status", "UP"}})
                                  : json_answer(503, json{{"status", "DOWN"}});
             }));
  // Nacos's console asks for both, and for neither is there a file.
  for (const auto* text : {"announcement", "guide"}) {
    routes.add("GET", std::string("/nacos/v1/console/server/") + text,
               [](const exchange_ptr& call, const std::string&) {
                 call->respond(rest_result_ok(nullptr));
               });
  }
}

}  // namespace troupe::http
