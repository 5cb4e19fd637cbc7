#include "http/access/foreign_page.hpp"

#include <algorithm>

#include "http/dialect/naming_parameters.hpp"
#include "http/wire/error_answer.hpp"

namespace troupe::http {

namespace {

/// A GET that is more than a cheap read.
struct active_read {
  std::string_view prefix;  ///< of the path
  std::string_view suffix;
  std::string_view parameter{};  ///< only with this one; empty: always
};

constexpr active_read active_reads[] = {
    // A watch holds a slot, and the first watch of keys turns on the recording of events.
    {"/kv/v1", "/kv/v1", "watch"},
    {"/actors/", "/events"},
    // These subscribe an address to UDP pushes.
    {"/nacos/", "/instance/list", "udpPort"},
    {"/nacos/", "/instance/list", "port"},
    // These read a whole state, or query every node.
    {"/admin/", "/content"},
    {"/admin/", "/rescue"},
    {"/admin/", "/plan"},
    {"/admin/", "/drain"},
    {"/admin/", "/can-stop"},
    {"/nacos/", "/cs/configs", "export"},
    {"/nacos/", "/cs/configs", "exportV2"},
    {"/nacos/", "/cs/configs", "search"},
    {"/nacos/", "/config/export"},
    {"/nacos/", "/config/list"},
    {"/nacos/", "/config/searchDetail"},
    {"/nacos/", "/history/configs"},
};

bool is_active_read(const request& r) {
  return std::ranges::any_of(active_reads, [&r](const active_read& read) {
    if (!r.path.starts_with(read.prefix) || !r.path.ends_with(read.suffix)) return false;
    parameters query;
    return read.parameter.empty() || !query.add_form(r.query) || query.find(read.parameter);
  });
}

/// "https://host:port/path" → "host:port"
std::string_view authority_of(std::string_view url) {
  const auto slashes = url.find("://");
  if (slashes != std::string_view::npos) url.remove_prefix(slashes + 3);
  return url.substr(0, url.find('/'));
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

bool is_other_origin(const request& r, std::string_view url) {
  const auto sender = authority_of(url);
  const auto asked = r.header("X-Forwarded-Host").value_or("");
  return !is_same(sender, r.header("Host").value_or("")) &&
         !is_same(sender, trimmed(asked.substr(0, asked.find(','))));
}

bool is_cross_origin(const request& r, bool is_read) {
  // A page cannot add such a header to a cross-origin request.
  if (r.header("accessToken") || r.header("X-Requested-With")) return false;
  if (const auto from = r.header("Sec-Fetch-Site")) {
    return *from != "same-origin" && *from != "none";
  }
  if (const auto origin = r.header("Origin")) return is_other_origin(r, *origin);
  if (!is_read) return false;
  // Over plain HTTP beyond loopback, a browser sends neither header with a GET.
  if (const auto page = r.header("Referer")) return is_other_origin(r, *page);
  return r.header("Accept").value_or("").starts_with("image/");
}

response forbidden_page_request(const request& r, const std::string& why) {
  return r.path.starts_with("/nacos/") ? plain_text(403, why) : answer_of(403, "forbidden", why);
}

}  // namespace

bool is_sent_by_foreign_page(const request& r) {
  const bool is_read = r.method == "GET" || r.method == "HEAD";
  return is_cross_origin(r, is_read) && (!is_read || is_active_read(r));
}

response refuse_page(const request& r) {
  return forbidden_page_request(
      r, "a page from " + std::string(r.header("Origin").value_or("another origin")) +
             " may not send this request; a front end must be in --http-origins, and a proxy must "
             "forward the Host header");
}

response refuse_host(const request& r) {
  return forbidden_page_request(
      r, "Host: " + std::string(r.header("Host").value_or("")) +
             " is not a name of this node; use localhost, or add the name to --http-hosts");
}

}  // namespace troupe::http
