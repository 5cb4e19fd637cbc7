#include "http/access/host_rule.hpp"

#include <algorithm>

#include "codec/address.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

std::string_view without_root_dot(std::string_view name) {
  return name.ends_with('.') ? name.substr(0, name.size() - 1) : name;
}

/// RFC 6761 §6.3: names below localhost are never looked up in the DNS. A browser reads a name of
/// digits and dots as an address.
bool needs_no_dns(std::string_view name) {
  // These reach loopback too, but browsers send them no Sec-Fetch-Site header.
  if (name == "0.0.0.0" || name == "::") return false;
  return name.find_first_not_of("0123456789.") == std::string_view::npos ||
         equal_ignoring_case(name.substr(name.rfind('.') + 1), "localhost") || codec::is_ipv6(name);
}

}  // namespace

bool host_rule::accepts(std::string_view host) const {
  if (port == 0) return true;
  const auto at = codec::split_address(host).value_or(
      codec::host_port{std::string(codec::without_brackets(host)), "80"});
  const auto name = without_root_dot(at.host);
  if (!parse_number(at.port, port, port) || needs_no_dns(name)) return true;
  return std::ranges::any_of(names, [name](const std::string& known) {
    return known == "*" || equal_ignoring_case(without_root_dot(known), name);
  });
}

}  // namespace troupe::http
