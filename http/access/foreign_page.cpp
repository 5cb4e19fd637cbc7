#include "http/access/foreign_page.hpp"

#include "http/dialect/naming_parameters.hpp"
#include "http/wire/error_answer.hpp"

namespace troupe::http {

namespace {

/// "https://host:port" → "host:port"
std::string_view without_scheme(std::string_view origin) {
  const auto slashes = origin.find("://");
  return slashes == std::string_view::npos ? origin : origin.substr(slashes + 3);
}

bool has_port(std::string_view host) {
  const auto colon = host.rfind(':');
  return colon != std::string_view::npos && host.find(']', colon) == std::string_view::npos;
}

std::string_view without_port(std::string_view host) {
  return has_port(host) ? host.substr(0, host.rfind(':')) : host;
}

/// A proxy may forward the host with its port, without it, or with one that the browser omits.
bool is_same(std::string_view origin, std::string_view host) {
  const bool both = has_port(origin) && has_port(host);
  return !host.empty() && (both ? equal_ignoring_case(origin, host)
                                : equal_ignoring_case(without_port(origin), without_port(host)));
}

}  // namespace

bool is_sent_by_foreign_page(const request& r) {
  if (r.method == "GET" || r.method == "HEAD") return false;
  // A page cannot add such a header to a cross-origin request.
  if (r.header("accessToken") || r.header("X-Requested-With")) return false;
  if (const auto from = r.header("Sec-Fetch-Site")) {
    return *from != "same-origin" && *from != "none";
  }
  const auto origin = r.header("Origin");
  if (!origin) return false;
  const auto sender = without_scheme(*origin);
  const auto asked = r.header("X-Forwarded-Host").value_or("");
  return !is_same(sender, r.header("Host").value_or("")) &&
         !is_same(sender, trimmed(asked.substr(0, asked.find(','))));
}

response refuse_page(const request& r) {
  const auto why = "a page from " + std::string(r.header("Origin").value_or("another origin")) +
                   " may not make changes here; a proxy must forward the Host header";
  return r.path.starts_with("/nacos/") ? plain_text(403, why) : answer_of(403, "forbidden", why);
}

}  // namespace troupe::http
