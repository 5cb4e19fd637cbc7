// What the console's service pages need beyond Nacos's own API.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/text_forms.hpp"
#include "nacos/http/nacos_extension.hpp"
#include "nacos/operations/naming_catch_up.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

constexpr std::uint64_t page_size_max = 500;
constexpr std::uint64_t page_max = 1'000'000'000;

/// Decides which services the requesting user may see.
class visibility {
 public:
  visibility(const exchange& call, const account_table& accounts)
      : user_(call.user()),
        accounts_(accounts),
        sees_all_(user_.empty() || accounts.is_administrator(user_)) {}

  [[nodiscard]] bool covers(const naming::service_key& key) const {
    return sees_all_ ||
           accounts_.permits(user_, {key.namespace_id, key.service_group, "naming/" + key.name},
                             access_mode::read);
  }

 private:
  const std::string& user_;
  const account_table& accounts_;
  const bool sees_all_;
};

bool contains_ignoring_case(std::string_view text, std::string_view part) {
  for (std::size_t at = 0; at + part.size() <= text.size(); ++at) {
    if (equal_ignoring_case(text.substr(at, part.size()), part)) return true;
  }
  return false;
}

bool is_enabled_host(const naming::host_ptr& h) {
  return h->enabled;
}

/// An instance is unhealthy, or all are disabled.
bool needs_attention(const naming::service& s) {
  return s.healthy < s.hosts.size() ||
         (!s.hosts.empty() && std::ranges::none_of(s.hosts, is_enabled_host));
}

std::string text_of(const parameters& p, std::string_view name, std::string_view otherwise = {}) {
  return std::string(p.find(name).value_or(otherwise));
}

json console_row_of(const naming::service& s) {
  json row = json::object();
  row["group"] = s.key.service_group;
  row["name"] = s.key.name;
  row["ephemeral"] = s.ephemeral;
  row["hosts"] = s.hosts.size();
  row["healthy"] = s.healthy;
  row["enabled"] = std::ranges::count_if(s.hosts, is_enabled_host);
  return row;
}

/// One page of the services of a namespace that the user may see, and the totals of all of them.
void list_services(const exchange_ptr& call, const naming::catalogue& services,
                   const account_table& accounts) {
  parameters p;
  if (!p.add_form(call->request().query)) {
    call->respond(invalid_argument("query: a '%' is not followed by two digits"));
    return;
  }
  const auto page = parse_number(text_of(p, "page", "1"), 1, page_max);
  const auto size = parse_number(text_of(p, "size", "50"), 1, page_size_max);
  if (!page || !size) {
    call->respond(
        invalid_argument("page: from 1; size: from 1 to " + std::to_string(page_size_max)));
    return;
  }
  const auto name = text_of(p, "name");
  const auto group = text_of(p, "group");
  const bool only_unhealthy = p.find("unhealthy") == "true";
  std::uint64_t total = 0, instances = 0, unhealthy = 0, matching = 0;
  json rows = json::array();
  const visibility seen(*call, accounts);
  services.each(text_of(p, "namespace", "public"), [&](const naming::service_ptr& s) {
    if (!seen.covers(s->key)) return true;
    ++total;
    instances += s->hosts.size();
    unhealthy += s->hosts.size() - s->healthy;
    if (!contains_ignoring_case(s->key.name, name) ||
        !contains_ignoring_case(s->key.service_group, group)) {
      return true;
    }
    if (only_unhealthy && !needs_attention(*s)) return true;
    if (matching++ / *size == *page - 1) rows.push_back(console_row_of(*s));
    return true;
  });
  json out = json::object();
  out["total"] = total;
  out["instances"] = instances;
  out["unhealthy"] = unhealthy;
  out["matching"] = matching;
  out["services"] = std::move(rows);
  call->respond(json_answer(out));
}

json host_of(const naming::host& h) {
  json out = json::object();
  out["ip"] = h.ip;
  out["port"] = h.port;
  out["cluster"] = h.cluster;
  out["healthy"] = h.healthy;
  out["enabled"] = h.enabled;
  out["ephemeral"] = h.ephemeral;
  out["weight"] = h.weight;
  out["metadata"] = h.metadata;
  out["overlay"] = h.has_overlay;
  out["health_since_ms"] = h.health_since_ms;
  out["health_reason"] = h.health_reason;
  return out;
}

void show_service(const exchange_ptr& call, const naming::catalogue& services,
                  const account_table& accounts) {
  parameters p;
  if (!p.add_form(call->request().query)) {
    call->respond(invalid_argument("query: a '%' is not followed by two digits"));
    return;
  }
  const naming::service_key key{text_of(p, "namespace", "public"),
                                text_of(p, "group", "DEFAULT_GROUP"), text_of(p, "name")};
  if (!visibility(*call, accounts).covers(key)) {
    call->respond(answer_of(403, "forbidden", "authorization failed!"));
    return;
  }
  const auto s = services.find(key);
  if (!s) {
    call->respond(
        answer_of(404, "not_found",
                  "there is no service " + key.grouped() + " in namespace " + key.namespace_id));
    return;
  }
  json out = console_row_of(*s);
  out["created_by_user"] = s->created_by_user;
  out["protect_threshold"] = s->settings ? s->settings->protect_threshold : 0.0;
  out["metadata"] = s->settings ? json(s->settings->metadata) : json::object();
  json clusters = json::array();
  if (s->settings) {
    for (const auto& [name, c] : s->settings->clusters) {
      json row = json::object();
      row["name"] = name;
      row["checker"] = c.checker.type;
      row["use_instance_port"] = c.use_instance_port;
      row["check_port"] = c.check_port;
      clusters.push_back(std::move(row));
    }
  }
  out["clusters"] = std::move(clusters);
  json hosts = json::array();
  for (const auto& h : s->hosts) hosts.push_back(host_of(*h));
  out["hosts"] = std::move(hosts);
  call->respond(json_answer(out));
}

response console_unavailable(const refusal& why) {
  return answer_of({error_code::no_leader, why.text, {}});
}

}  // namespace

void add_service_console_routes(router& routes, const view_ptr& view, const nacos_parts& parts) {
  const auto services = parts.naming.catalogue;
  const auto accounts = parts.access.accounts;
  /// GET /admin/v1/naming/services
  /// Lists the services of a `namespace` that the user may read. `name` and `group` select those
  /// that contain the text, and `unhealthy=true` those with an unhealthy instance or only disabled
  /// ones. `page` starts at 1, and `size` is 50 by default.
  ///
  /// Returns the namespace's `total` of services, its `instances` and how many are `unhealthy`, the
  /// number of `matching` services, and one page as `services`. Each has `group`, `name`,
  /// `ephemeral`, and the counts `hosts`, `healthy` and `enabled`.
  routes.add("GET", "/admin/v1/naming/services",
             [services, accounts](const exchange_ptr& call, const std::string&) {
               post_aside(
                   call, [services, accounts, call] { list_services(call, *services, *accounts); });
             });
  const request_step show = [services, accounts](const caller& to) {
    post_aside(to.call, [services, accounts, to] { show_service(to.call, *services, *accounts); });
  };
  /// GET /admin/v1/naming/service
  /// Returns the service with this `namespace`, `group` and `name` as in the list, or 404. It also
  /// has `created_by_user`, `protect_threshold`, `metadata`, its `clusters` with their checks, and
  /// each instance in `hosts`.
  routes.add("GET", "/admin/v1/naming/service",
             [with = std::make_shared<naming_catch_up>(view, parts.naming), show](
                 const exchange_ptr& call, const std::string&) {
               confirm_not_found(with, {call, console_unavailable}, show);
             });
}

}  // namespace troupe::http
