#include "http/access/host_rule.hpp"

#include <algorithm>

#include "codec/address.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

std::string_view without_root_dot(std::string_view name) {
  return name.ends_with('.') ? name.substr(0, name.size() - 1) : name;
}

constexpr std::string_view private_domains[] = {
    // Reserved by RFC 6761, 6762, 8375 and 9476, and by ICANN.
    ".localhost", ".test", ".invalid", ".local", ".home.arpa", ".alt", ".internal",
    // Not delegated, and in wide private use; see RFC 6762, appendix G.
    ".localdomain", ".lan", ".home", ".corp", ".intranet", ".private", ".svc", ".consul",
    ".docker"};

/// Rebinding needs a name whose records in the public DNS the page's owner controls. That excludes
/// a single label. A browser reads a name of digits and dots as an address.
bool cannot_be_registered(std::string_view name) {
  // These reach loopback too, but browsers send them no Sec-Fetch-Site header.
  if (name == "0.0.0.0" || name == "::") return false;
  const auto is_below = [name](std::string_view domain) {
    return name.size() > domain.size() &&
           equal_ignoring_case(name.substr(name.size() - domain.size()), domain);
  };
  return name.find('.') == std::string_view::npos ||
         name.find_first_not_of("0123456789.") == std::string_view::npos || codec::is_ipv6(name) ||
         std::ranges::any_of(private_domains, is_below);
}

}  // namespace

bool host_rule::accepts(std::string_view host) const {
  if (port == 0) return true;
  const auto at = codec::split_address(host).value_or(
      codec::host_port{std::string(codec::without_brackets(host)), "80"});
  const auto name = without_root_dot(at.host);
  if (!parse_number(at.port, port, port) || cannot_be_registered(name)) return true;
  return std::ranges::any_of(names, [name](const std::string& known) {
    return known == "*" || equal_ignoring_case(without_root_dot(known), name);
  });
}

}  // namespace troupe::http
