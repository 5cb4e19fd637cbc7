#include "http/access/access_rules.hpp"

#include "codec/group_name.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

/// Outside /nacos. The first that fits counts.
constexpr access_rule own_rules[] = {
    {"", "/health", access_class::open},
    {"", "/metrics", access_class::open},
    {"", "/console", access_class::open},  // the pages; what they ask is not
    {"", "/kv", access_class::administrator},
    // What the console asks for everybody: its handlers tell each user what he may see.
    {"GET", "/admin/v1/me", access_class::signed_in},
    {"DELETE", "/admin/v1/sign-in", access_class::signed_in},
    {"", "/admin", access_class::administrator},
};

/// Under /nacos and, where there is one, the version of the interface.
constexpr access_rule nacos_rules[] = {
    {"", "/auth/login", access_class::open},
    {"", "/auth/users/login", access_class::open},
    {"", "/auth/user/login", access_class::open},
    {"POST", "/auth/users/admin", access_class::open},         // refused once there is one
    {"PUT", "/auth/users/password", access_class::signed_in},  // one's own
    {"PUT", "/auth/users", access_class::own_account},
    {"POST", "/auth/user/admin", access_class::open},  // the same under the names of Nacos 3
    {"PUT", "/auth/user", access_class::own_account},
    {"", "/console/server", access_class::open},
    {"GET", "/serverlist", access_class::open},
    {"GET", "/core/cluster/health", access_class::open},
    {"GET", "/core/cluster/node/self/health", access_class::open},
};

bool fits(const access_rule& r, std::string_view method, std::string_view path) {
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

/// The decoded rest of the path; empty if the path has other ends.
std::string path_between(const request& r, std::string_view before, std::string_view after) {
  const auto rest = r.path.substr(r.path.starts_with(before) ? before.size() : r.path.size());
  if (!rest.ends_with(after)) return {};
  return percent_decode(rest.substr(0, rest.size() - after.size())).value_or("");
}

/// The group of a kind in /admin/v1/groups/GROUP`after`; else empty.
std::string group_before(const request& r, std::string_view after) {
  auto group = path_between(r, "/admin/v1/groups/", after);
  return codec::kind_named_by(codec::split_exact_name(group).name).empty() ? "" : group;
}

/// The group of a kind that the request creates, finds or removes, or the kind that it lists; else
/// empty.
std::string catalog_subject_of(const request& r) {
  if (mode_of(r.method) == access_mode::write) return group_before(r, "");
  const auto kind = path_between(r, "/admin/v1/kinds/", "/groups");
  return codec::is_valid_kind(kind) ? kind : group_before(r, "/id");
}

std::vector<resource> touched_groups(const request& r, const form_ptr& /*form*/) {
  const auto name = catalog_subject_of(r);
  // A user who may query a group may also find its ID.
  const bool finds = mode_of(r.method) == access_mode::read && !codec::is_valid_kind(name);
  return {finds ? resource_to_use(name, false) : resource_of_groups(name)};
}

/// A query is one with any method, since its text may be in a body.
bool is_group_command(const request& r) {
  return mode_of(r.method) == access_mode::write &&
         (r.path.ends_with("/command") || r.path.ends_with("/sessions"));
}

/// The group of a kind that gets a command or a query as text; else empty.
std::string group_used_by(const request& r) {
  return group_before(r, is_group_command(r) ? r.path.substr(r.path.rfind('/')) : "/query");
}

std::vector<resource> used_groups(const request& r, const form_ptr& /*form*/) {
  return {resource_to_use(group_used_by(r), is_group_command(r))};
}

}  // namespace

std::optional<std::string_view> nacos_path_of(const request& r) {
  constexpr std::string_view nacos = "/nacos";
  if (!r.path.starts_with("/nacos/")) return std::nullopt;
  return without_admin(without_version(r.path.substr(nacos.size())));
}

std::optional<access_need> first_match(std::span<const access_rule> rules, std::string_view method,
                                       std::string_view path) {
  for (const auto& rule : rules) {
    if (fits(rule, method, path)) return access_need{rule.what, mode_of(method), rule.touched};
  }
  return std::nullopt;
}

access_mode mode_of(std::string_view method) {
  return method == "GET" || method == "HEAD" ? access_mode::read : access_mode::write;
}

access_need need_of(const request& r) {
  if (r.path == "/") return {access_class::open, access_mode::read};
  if (!catalog_subject_of(r).empty()) {
    return {access_class::permitted, mode_of(r.method), touched_groups};
  }
  if (!group_used_by(r).empty()) return {access_class::permitted, access_mode::narrow, used_groups};
  const auto nacos_path = nacos_path_of(r);
  const auto found = nacos_path ? first_match(nacos_rules, r.method, *nacos_path)
                                : first_match(own_rules, r.method, r.path);
  return found.value_or(access_need{access_class::administrator, mode_of(r.method)});
}

}  // namespace troupe::http
