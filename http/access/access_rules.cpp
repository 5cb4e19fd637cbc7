#include "http/access/access_rules.hpp"

#include "nacos/http/config/config_parameters.hpp"
#include "nacos/http/config/config_task.hpp"
#include "nacos/http/config/listening_configs.hpp"
#include "nacos/http/naming/service_parameters.hpp"
#include "nacos/state/configuration/namespace_messages.hpp"

namespace troupe::http {

namespace {

struct rule {
  std::string_view method;  ///< empty: every one; GET: HEAD, too
  std::string_view prefix;  ///< whole segments of the path, behind the version for Nacos's own
  access_class what;
};

/// Outside /nacos. The first that fits counts.
constexpr rule own_rules[] = {
    {"", "/health", access_class::open},
    {"", "/metrics", access_class::open},
    {"", "/console", access_class::open},  // the pages; what they ask is not
    {"", "/kv", access_class::administrator},
    // What the console asks for everybody: its handlers tell each user what he may see.
    {"GET", "/admin/v1/me", access_class::signed_in},
    {"GET", "/admin/v1/naming", access_class::signed_in},
    {"", "/admin", access_class::administrator},
};

/// Under /nacos and, where there is one, the version of the interface.
constexpr rule nacos_rules[] = {
    {"", "/auth/login", access_class::open},
    {"", "/auth/users/login", access_class::open},
    {"", "/auth/user/login", access_class::open},
    {"POST", "/auth/users/admin", access_class::open},         // refused once there is one
    {"PUT", "/auth/users/password", access_class::signed_in},  // one's own
    {"PUT", "/auth/users", access_class::own_account},
    {"POST", "/auth/user/admin", access_class::open},  // the same under the names of Nacos 3
    {"PUT", "/auth/user", access_class::own_account},
    {"", "/console/health", access_class::open},
    {"", "/console/server", access_class::open},
    {"GET", "/console/namespaces", access_class::signed_in},
    {"GET", "/console/namespace", access_class::signed_in},
    {"", "/actuator", access_class::open},
    {"GET", "/serverlist", access_class::open},
    {"GET", "/core/cluster/health", access_class::open},
    {"GET", "/core/cluster/node/self/health", access_class::open},
    {"GET", "/core/state", access_class::open},
    // Clients ask whether a server is up before they have a token.
    {"GET", "/ns/operator/metrics", access_class::open},
    {"GET", "/ns/ops/metrics", access_class::open},
    {"GET", "/ns/operator", access_class::signed_in},
    {"GET", "/ns/ops", access_class::signed_in},
    {"", "/ns/operator", access_class::administrator},
    {"", "/ns/ops", access_class::administrator},
    {"GET", "/ns/raft", access_class::signed_in},
    {"", "/ns/client", access_class::administrator},
    // Between servers: its parameter names a service of whatever namespace.
    {"", "/ns/instance/statuses", access_class::administrator},
    {"GET", "/ns/health", access_class::signed_in},  // which checkers there are
    {"", "/ns", access_class::naming},
    {"", "/client/ns", access_class::naming},
    {"", "/client/lock", access_class::signed_in},  // asked over gRPC alone
    {"GET", "/cs/health", access_class::open},
    {"", "/cs/metrics", access_class::administrator},
    {"", "/cs/ops", access_class::administrator},
    {"", "/cs", access_class::configuration},
    {"", "/client/cs", access_class::configuration},
};

bool fits(const rule& r, std::string_view method, std::string_view path) {
  const bool right_method =
      r.method.empty() || r.method == method || (r.method == "GET" && method == "HEAD");
  return right_method && path.substr(0, r.prefix.size()) == r.prefix &&
         (path.size() == r.prefix.size() || path[r.prefix.size()] == '/');
}

/// "/v1/ns/instance" → "/ns/instance"
std::string_view without_version(std::string_view path) {
  for (const std::string_view version : {"/v1/", "/v2/", "/v3/"}) {
    if (path.substr(0, version.size()) == version) return path.substr(version.size() - 1);
  }
  return path;
}

/// "/admin/ns/instance" → "/ns/instance": what administrators of Nacos 3 call is ruled as it is
/// elsewhere.
std::string_view without_admin(std::string_view path) {
  constexpr std::string_view admin = "/admin";
  return path.starts_with("/admin/") ? path.substr(admin.size()) : path;
}

bool ends_with(std::string_view text, std::string_view end) {
  return text.size() >= end.size() && text.substr(text.size() - end.size()) == end;
}

/// Long polls read, though they are posted.
bool reads(const request& r, std::string_view path) {
  return r.method == "GET" || r.method == "HEAD" ||
         (r.method == "POST" && ends_with(path, "/listener"));
}

constexpr std::string_view v1_path = "/nacos/v1/";
constexpr std::string_view v3_path = "/nacos/v3/";
constexpr std::string_view every = "*";

std::string or_default(std::string_view namespace_id) {
  return std::string(namespace_id.empty() ? processors::spaces::default_id : namespace_id);
}

/// What a handler ignores must not stand for what it acts on: a list shows every service, whichever
/// one the request names beside.
resource services_of(const request& r, const naming_parameters& p) {
  const auto services = [&p](std::string_view group, std::string_view name) {
    return resource{or_default(p.text("namespaceId")), std::string(group),
                    "naming/" + std::string(name)};
  };
  const auto group = p.find("groupName");
  // The list of Nacos 3 is that of all groups.
  if (r.path.starts_with(v3_path) && ends_with(r.path, "/service/list")) {
    return services(every, every);
  }
  if (ends_with(r.path, "/service/list")) return services(group.value_or("DEFAULT_GROUP"), every);
  if (ends_with(r.path, "/service/names") || ends_with(r.path, "/catalog/services")) {
    return services(every, every);
  }
  const auto named = read_service(p);
  // Without a name the handler refuses, or tells what is the same for everybody.
  return named ? services(named->service_group, named->name)
               : services(group.value_or(every), every);
}

/// What somebody waits for; nothing when the handler cannot read it either, and refuses.
std::vector<resource> listened_configurations(const config_parameters& p) {
  const auto text = decode_listening(p.text("Listening-Configs"));
  const auto beliefs = read_beliefs(text);
  std::vector<resource> all;
  if (!beliefs) return all;
  for (const auto& belief : *beliefs) {
    const auto names = config_names(belief.key);
    all.push_back({or_default(names.tenant), std::string(names.config_group),
                   "config/" + std::string(names.data_id)});
  }
  return all;
}

std::vector<resource> configurations_of(const request& r, const config_parameters& p) {
  const auto configurations = [](std::string_view id, std::string_view group,
                                 std::string_view name) {
    return resource{std::string(id), std::string(group), "config/" + std::string(name)};
  };
  const auto id = or_default(p.tenant());
  switch (task_of(r, p)) {
    case config_task::await:
      return listened_configurations(p);
    case config_task::by_address:  // without a namespace in whichever
      return {configurations(p.given(tenant_parameter(p.dialect())) ? id : every, every, every)};
    case config_task::list:
    case config_task::import:
      return {configurations(id, every, every)};
    case config_task::remove_ids:
    case config_task::clone:
      return {configurations(every, every, every)};
    case config_task::one:
    case config_task::export_all:
      break;
  }
  const auto or_every = [&p](std::string_view name) {
    const auto text = trimmed(p.text(name));
    return text.empty() ? every : text;
  };
  return {configurations(id, or_every(group_parameter(p.dialect())), or_every("dataId"))};
}

}  // namespace

access_need need_of(const request& r) {
  constexpr std::string_view nacos = "/nacos";
  auto path = r.path;
  const bool is_page =
      path == "/" || path == nacos || path == "/nacos/" || path == "/nacos/index.html";
  if (is_page) return {access_class::open, access_mode::read};
  const bool is_nacos = path.substr(0, nacos.size() + 1) == "/nacos/";
  if (is_nacos) path = without_admin(without_version(path.substr(nacos.size())));
  const auto how = reads(r, path) ? access_mode::read : access_mode::write;
  const auto first_fit = [&](const auto& rules) {
    for (const auto& rule : rules) {
      if (fits(rule, r.method, path)) return access_need{rule.what, how};
    }
    return access_need{access_class::administrator, how};
  };
  return is_nacos ? first_fit(nacos_rules) : first_fit(own_rules);
}

std::vector<resource> resources_of(access_class what, const request& r, const form_ptr& form) {
  if (what != access_class::configuration) return {services_of(r, naming_parameters(form))};
  const bool is_v1 = r.path.starts_with(v1_path) || ends_with(r.path, "/searchDetail");
  const auto d = is_v1                         ? config_dialect::v1
                 : r.path.starts_with(v3_path) ? config_dialect::v3
                                               : config_dialect::v2;
  return configurations_of(r, {form, d});
}

}  // namespace troupe::http
