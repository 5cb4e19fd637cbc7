#include "http/wire/context_path.hpp"

#include <algorithm>
#include <utility>

#include "http/wire/error_answer.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view nacos_base = "/nacos";

/// Removes the first segment from `path` and returns it. Repeated slashes count as one.
std::string_view take_segment(std::string_view& path) {
  path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
  const auto segment = path.substr(0, path.find('/'));
  path.remove_prefix(segment.size());
  return segment;
}

std::string_view first_segment(std::string_view path) {
  return take_segment(path);
}

/// The rest of `path`, if it starts with the segments of `base`.
std::optional<std::string_view> rest_below(std::string_view base, std::string_view path) {
  while (!base.empty()) {
    if (take_segment(base) != take_segment(path)) return std::nullopt;
  }
  return path;
}

}  // namespace

context_path::context_path(std::string base, std::vector<std::string> routes, bool has_auth)
    : base_(std::move(base)), routes_(std::move(routes)), has_auth_(has_auth) {
  for (const auto& route : routes_) {
    const auto root = first_segment(route);
    if (!root.empty() && !rest_below(nacos_base, route) && !is_own(route)) {
      own_roots_.emplace_back(root);
    }
  }
  for (const auto& route : routes_) {
    const auto rest = rest_below(nacos_base, route);
    if (rest) std::erase(own_roots_, first_segment(*rest));
  }
}

bool context_path::is_own(std::string_view path) const {
  return std::ranges::find(own_roots_, first_segment(path)) != own_roots_.end();
}

std::optional<std::string> context_path::resolve(std::string_view path) const {
  if (!base_ || !path.starts_with('/')) return std::nullopt;
  auto rest = base_->empty() ? std::nullopt : rest_below(*base_, path);
  if (!rest) rest = rest_below(nacos_base, path);
  if (!rest && base_->empty() && path != "/" && !is_own(path)) rest = path;
  if (!rest) return std::nullopt;
  // The route /console redirects out of the base, whereas /nacos/ redirects within it.
  if (*rest == "/console") return "/nacos/";
  // The SDKs append this to an endpoint, which behind a proxy ends with the base.
  if (*rest == "/nacos/v1/auth/login") return std::string(*rest);
  if (is_own(*rest)) return std::string(rest->substr(rest->find_first_not_of('/') - 1));
  if (path.substr(0, path.size() - rest->size()) == nacos_base) return std::nullopt;
  return std::string(nacos_base).append(*rest);
}

std::optional<response> context_path::withhold(const request& r) const {
  if (has_auth_ || r.base.empty() || !is_own(r.path)) return std::nullopt;
  const auto root = first_segment(r.path);
  if (root == "health" || root == "metrics") return std::nullopt;
  // A browser that reaches the node directly still finds the console.
  if (root == "console") return response{302, {}, {}, {{"Location", "/console/"}}};
  // Not 404, which a client would take for an absent key or app.
  return answer_of(403, "forbidden",
                   "/" + std::string(root) +
                       " is served below the context path only with --auth; enable it, or send "
                       "the request to a node without that prefix");
}

std::optional<std::string> context_path::hidden_route() const {
  for (const auto& route : routes_) {
    if (resolve(route)) return route;
    const auto rest = rest_below(nacos_base, route);
    if (!base_ || !rest || first_segment(*rest).empty()) continue;
    const auto address = *base_ + std::string(*rest);
    if (resolve(address).value_or(address) != route) return route;
  }
  return std::nullopt;
}

}  // namespace troupe::http
