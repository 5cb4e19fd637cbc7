#include "nacos/http/nacos_access.hpp"

#include "nacos/http/config/config_access.hpp"
#include "nacos/http/naming/service_parameters.hpp"
#include "nacos/operations/resources.hpp"

namespace troupe::http {

namespace {

/// Matched against nacos_path_of(). The first match counts.
constexpr access_rule module_rules[] = {
    {"", "/console/health", access_class::open},
    {"GET", "/console/namespaces", access_class::signed_in},
    {"GET", "/console/namespace", access_class::signed_in},
    {"GET", "/prometheus", access_class::signed_in},  // lists only the permitted services
    {"", "/actuator", access_class::open},
    {"GET", "/core/state", access_class::open},
    // Clients check whether a server is up before they have a token.
    {"GET", "/ns/operator/metrics", access_class::open},
    {"GET", "/ns/ops/metrics", access_class::open},
    {"GET", "/ns/operator", access_class::signed_in},
    {"GET", "/ns/ops", access_class::signed_in},
    {"", "/ns/operator", access_class::administrator},
    {"", "/ns/ops", access_class::administrator},
    {"GET", "/ns/raft", access_class::signed_in},
    {"", "/ns/client", access_class::administrator},
    // Used between servers: its parameter may name a service of any namespace.
    {"", "/ns/instance/statuses", access_class::administrator},
    {"GET", "/ns/health", access_class::signed_in},  // lists the health checkers
    {"", "/ns", access_class::permitted, touched_services},
    {"", "/client/ns", access_class::permitted, touched_services},
    {"", "/client/lock", access_class::signed_in},  // gRPC only
    {"GET", "/cs/health", access_class::open},
    {"", "/cs/metrics", access_class::administrator},
    {"", "/cs/ops", access_class::administrator},
    {"", "/cs", access_class::permitted, touched_configurations},
    {"", "/client/cs", access_class::permitted, touched_configurations},
};

/// The handlers show each user only the permitted services.
constexpr access_rule console_rules[] = {{"GET", "/admin/v1/naming", access_class::signed_in}};

/// A parameter that the handler ignores must not narrow the check: a list shows every service, even
/// if the request also names one.
resource services_of(const request& r, const naming_parameters& p) {
  const auto named = service_in(p);
  const bool is_list = r.path.ends_with("/service/list");
  if (r.path.ends_with("/service/names") && named.namespace_id.empty()) {
    return service_resource("*");
  }
  // Nacos 3 lists the services of all groups.
  if ((is_list && r.path.starts_with("/nacos/v3/")) || r.path.ends_with("/service/names") ||
      r.path.ends_with("/catalog/services")) {
    return service_resource(named.namespace_id);
  }
  // Without a name the handler fails, or returns data that is the same for all users.
  return is_list ? service_list_resource(named) : service_resource(named);
}

}  // namespace

std::optional<access_need> nacos_need_of(const request& r) {
  if (r.path == "/nacos" || r.path == "/nacos/" || r.path == "/nacos/index.html") {
    return access_need{access_class::open, access_mode::read};
  }
  const auto path = nacos_path_of(r);
  if (!path) return first_match(console_rules, r.method, r.path);
  auto need = first_match(module_rules, r.method, *path);
  // A long poll reads, although it is posted.
  if (need && r.method == "POST" && path->ends_with("/listener")) need->how = access_mode::read;
  return need;
}

std::vector<resource> touched_services(const request& r, const form_ptr& form) {
  return {services_of(r, naming_parameters(form))};
}

}  // namespace troupe::http
