#include "nacos/http/administration/admin_routes.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "codec/invariant.hpp"
#include "http/dialect/nacos_result.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "nacos/http/administration/translated_exchange.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

// ---- responses ----------------------------------------------------------------------------------

bool is_json(const response& r) {
  return r.content_type.starts_with(json_type);
}

/// Extracts the data of a RestResult. Other responses are returned unchanged.
response unwrapped(response r) {
  if (!r.body.starts_with(R"({"code":)")) return r;
  auto said = parse_json<json>(r.body);
  if (!said.contains("data")) return r;
  if (said["code"] != 200 && said["code"] != 0) {
    const auto message = said["message"];
    return {400, message.is_string() ? message.get<std::string>() : r.body, {}, {}};
  }
  return json_answer(said["data"]);
}

/// Wraps a response of an earlier API version in a Result.
response in_result(response r, const parameters&) {
  if (r.status < 300) r = unwrapped(std::move(r));
  if (r.status >= 300) {
    const bool is_result = is_json(r) && r.body.starts_with(R"({"code":)");
    if (is_result) return r;
    const auto code = r.status >= 500   ? nacos_code::server_error
                      : r.status == 404 ? nacos_code::resource_not_found
                                        : nacos_code::parameter_validate_error;
    return result_error(r.status, code, r.body);
  }
  if (!is_json(r)) return result_ok(r.body);
  // Lists may be long, so they are wrapped as text without parsing.
  r.body = R"({"code":0,"message":"success","data":)" + r.body + '}';
  return r;
}

/// Like in_result(), and lets `Reshape` change the data of a success.
template <void (*Reshape)(json& data)>
response reshaped(response r, const parameters& sent) {
  r = in_result(std::move(r), sent);
  if (r.status >= 300) return r;
  auto data = parse_json<json>(r.body).value("data", json());
  Reshape(data);
  return result_ok(std::move(data));
}

/// Nacos 3 names the default namespace, and numbers the other type 1.
void namespace_v3(json& shown) {
  if (shown["type"] != 0) {
    shown["type"] = 1;
    return;
  }
  shown["namespace"] = "public";
  shown["namespaceDesc"] = "Default Namespace";
}

void namespaces_v3(json& all) {
  for (auto& each : all) namespace_v3(each);
}

void switches_v3(json& all) {
  for (const std::string language : {"Java", "Go", "Python", "C", "CSharp"}) {
    auto version = all["push" + language + "Version"];
    all["pushVersionOf" + (language == "CSharp" ? "Csharp" : language)] = std::move(version);
  }
}

void loads_v3(json& summary) {
  for (auto& node : summary["detail"]) {
    const auto count = parse_json<json>(node["metric"].value("conCount", "0"));
    node = json{{"address", node["address"]}, {"sdkConCount", count}, {"conCount", count}};
  }
  summary["threshold"] = summary["threshold"].dump();
}

void no_data(json& data) {
  data = nullptr;
}

response zero_or_one(response r, const parameters& sent) {
  if (r.status >= 300) return in_result(std::move(r), sent);
  return result_ok(r.body == "true" ? 1 : 0);
}

// ---- routes -------------------------------------------------------------------------------------

const translation as_it_is{};
const translation as_result{{}, {}, {}, in_result};
const translation as_namespace{{}, {}, {}, reshaped<namespace_v3>};
const translation as_namespaces{{}, {}, {}, reshaped<namespaces_v3>};
const translation as_switches{{}, {}, {}, reshaped<switches_v3>};
const translation as_loads{{}, {}, {}, reshaped<loads_v3>};
const translation as_done{{}, {}, {}, reshaped<no_data>};
const translation existence{
    {{"namespaceId", "customNamespaceId"}}, {{"checkNamespaceIdExist", "true"}}, {}, zero_or_one};
const translation accurate{{}, {}, {{"search", "accurate"}}, in_result};

struct alias {
  const char* method;
  const char* path;  ///< below /nacos/v3
  const char* of_method;
  const char* of_path;  ///< below /nacos
  const translation& how;
};

const alias aliases[] = {
    {"POST", "/admin/ns/instance", "POST", "/v2/ns/instance", as_it_is},
    {"DELETE", "/admin/ns/instance", "DELETE", "/v2/ns/instance", as_it_is},
    {"PUT", "/admin/ns/instance", "PUT", "/v2/ns/instance", as_it_is},
    {"PUT", "/admin/ns/instance/partial", "PATCH", "/v1/ns/instance", as_result},
    {"PUT", "/admin/ns/instance/metadata/batch", "PUT", "/v2/ns/instance/metadata/batch", as_it_is},
    {"DELETE", "/admin/ns/instance/metadata/batch", "DELETE", "/v2/ns/instance/metadata/batch",
     as_it_is},
    {"POST", "/admin/ns/service", "POST", "/v2/ns/service", as_it_is},
    {"PUT", "/admin/ns/service", "PUT", "/v2/ns/service", as_it_is},
    {"DELETE", "/admin/ns/service", "DELETE", "/v2/ns/service", as_it_is},
    {"GET", "/admin/ns/service/selector/types", "GET", "/v1/ns/service/selector/types", as_result},
    {"PUT", "/admin/ns/health/instance", "PUT", "/v2/ns/health/instance", as_it_is},
    {"GET", "/admin/ns/health/checkers", "GET", "/v1/ns/health/checkers", as_result},
    {"GET", "/admin/ns/client/distro", "GET", "/v2/ns/ops/distro/client", as_it_is},
    {"GET", "/admin/ns/ops/switches", "GET", "/v2/ns/ops/switches", as_switches},
    {"PUT", "/admin/ns/ops/switches", "PUT", "/v2/ns/ops/switches", as_it_is},
    {"GET", "/admin/ns/ops/metrics", "GET", "/v2/ns/ops/metrics", as_it_is},
    {"PUT", "/admin/ns/ops/log", "PUT", "/v2/ns/ops/log", as_it_is},
    {"POST", "/admin/cs/ops/localCache", "POST", "/v1/cs/ops/localCache", as_result},
    {"PUT", "/admin/cs/ops/log", "PUT", "/v1/cs/ops/log", as_result},
    {"GET", "/admin/core/state", "GET", "/v1/console/server/state", as_result},
    {"GET", "/admin/core/state/liveness", "GET", "/v2/console/health/liveness", as_it_is},
    {"GET", "/admin/core/state/readiness", "GET", "/v2/console/health/readiness", as_it_is},
    // Where the maintainer client 3.1 asks for it.
    {"GET", "/admin/core/ops/readiness", "GET", "/v2/console/health/readiness", as_it_is},
    {"GET", "/admin/core/cluster/node/self", "GET", "/v2/core/cluster/node/self", as_it_is},
    {"GET", "/admin/core/cluster/node/list", "GET", "/v2/core/cluster/node/list", as_it_is},
    {"PUT", "/admin/core/cluster/node/list", "PUT", "/v2/core/cluster/node/list", as_it_is},
    {"PUT", "/admin/core/cluster/lookup", "PUT", "/v2/core/cluster/lookup", as_it_is},
    {"GET", "/admin/core/loader/current", "GET", "/v2/core/loader/current", as_result},
    {"GET", "/admin/core/loader/cluster", "GET", "/v2/core/loader/cluster", as_loads},
    {"POST", "/admin/core/loader/reloadCurrent", "POST", "/v2/core/loader/reloadCurrent", as_done},
    {"POST", "/admin/core/loader/reloadClient", "POST", "/v2/core/loader/reloadClient", as_done},
    {"POST", "/admin/core/loader/smartReloadCluster", "POST", "/v2/core/loader/smartReloadCluster",
     as_done},
    {"POST", "/admin/core/ops/raft", "POST", "/v1/core/ops/raft", as_result},
    {"GET", "/admin/core/ops/ids", "GET", "/v2/core/ops/ids", as_result},
    {"PUT", "/admin/core/ops/log", "PUT", "/v2/core/ops/log", as_result},
    {"GET", "/admin/core/namespace/list", "GET", "/v2/console/namespace/list", as_namespaces},
    {"GET", "/admin/core/namespace/check", "GET", "/v1/console/namespaces", existence},
    {"GET", "/admin/core/namespace", "GET", "/v2/console/namespace", as_namespace},
    {"POST", "/admin/core/namespace", "POST", "/v2/console/namespace", as_it_is},
    {"PUT", "/admin/core/namespace", "PUT", "/v2/console/namespace", as_it_is},
    {"DELETE", "/admin/core/namespace", "DELETE", "/v2/console/namespace", as_it_is},
    {"POST", "/auth/user/admin", "POST", "/v1/auth/users/admin", as_result},
    {"POST", "/auth/user", "POST", "/v1/auth/users", as_result},
    {"PUT", "/auth/user", "PUT", "/v1/auth/users", as_result},
    {"DELETE", "/auth/user", "DELETE", "/v1/auth/users", as_result},
    {"GET", "/auth/user/list", "GET", "/v1/auth/users", accurate},
    {"GET", "/auth/user/search", "GET", "/v1/auth/users/search", as_result},
    {"POST", "/auth/role", "POST", "/v1/auth/roles", as_result},
    {"DELETE", "/auth/role", "DELETE", "/v1/auth/roles", as_result},
    {"GET", "/auth/role/list", "GET", "/v1/auth/roles", accurate},
    {"GET", "/auth/role/search", "GET", "/v1/auth/roles/search", as_result},
    {"POST", "/auth/permission", "POST", "/v1/auth/permissions", as_result},
    {"DELETE", "/auth/permission", "DELETE", "/v1/auth/permissions", as_result},
    {"GET", "/auth/permission/list", "GET", "/v1/auth/permissions", accurate},
    {"GET", "/auth/permission", "GET", "/v1/auth/permissions", as_it_is},
};

}  // namespace

void add_v3_admin_routes(router& routes) {
  for (const auto& a : aliases) {
    const auto there = routes.find(a.of_method, std::string("/nacos") + a.of_path);
    if (!there) codec::broken_invariant("an alias refers to a route that does not exist");
    routes.add(a.method, std::string("/nacos/v3") + a.path,
               [there, &how = a.how](const exchange_ptr& call, const std::string& captured) {
                 there(std::make_shared<translated_exchange>(call, how), captured);
               });
  }
}

}  // namespace troupe::http
