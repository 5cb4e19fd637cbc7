#include "http/wire/cross_origin.hpp"

#include <algorithm>

namespace troupe::http {

namespace {

bool is_front_end_route(std::string_view path) {
  if (path == "/nacos/v1/auth/login" || path == "/actors/v1") return true;
  // /actors/v1/{app}/{type}/{key} inspects an actor, which is for administrators.
  constexpr auto inspection_slashes = 5;
  return path.starts_with("/actors/v1/") && std::ranges::count(path, '/') != inspection_slashes;
}

}  // namespace

std::string_view allowed_origin_of(const request& r, const std::vector<std::string>& origins) {
  if (origins.empty() || !is_front_end_route(r.path)) return {};
  const auto found = std::ranges::find(origins, r.header("Origin").value_or(""));
  return found == origins.end() ? std::string_view() : *found;
}

std::optional<response> preflight_response(const request& r) {
  if (r.method != "OPTIONS" || !r.header("Access-Control-Request-Method")) return std::nullopt;
  return response{
      .status = 200,
      .body = {},
      .content_type = {},
      .headers = {{"Access-Control-Allow-Methods", "GET, POST"},
                  {"Access-Control-Allow-Headers",
                   "Authorization, Cache-Control, Content-Type, Idempotency-Key, Last-Event-ID, "
                   "Prefer, baggage, traceparent, tracestate"},
                  {"Access-Control-Max-Age", "600"}}};
}

void add_cross_origin_headers(response& out, std::string_view allowed) {
  // Also without an origin, or a cache could give this response to a front end.
  out.headers.emplace_back("Vary", "Origin");
  if (allowed.empty()) return;
  out.headers.emplace_back("Access-Control-Allow-Origin", allowed);
  out.headers.emplace_back("Access-Control-Expose-Headers",
                           "Preference-Applied, Server-Timing, Troupe-Cursor");
}

}  // namespace troupe::http
