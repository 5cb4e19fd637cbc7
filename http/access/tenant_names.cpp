#include "http/access/tenant_names.hpp"

#include <algorithm>

namespace troupe::http {
namespace {

std::string_view key_in_actor_name(std::string_view name) {
  const auto slash = name.find('/');
  return name.substr(slash == std::string_view::npos ? name.size() : slash + 1);
}

/// As in codec::kind_named_by().
bool is_tenant_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

}  // namespace

std::string_view tenant_in_actor_name(std::string_view name) {
  const auto key = key_in_actor_name(name);
  return {key.begin(), std::ranges::find_if_not(key, is_tenant_character)};
}

std::string_view tenant_in_actor_pattern(std::string_view pattern) {
  const auto tenant = tenant_in_actor_name(pattern);
  const bool is_open = key_in_actor_name(pattern).substr(tenant.size()).starts_with('*');
  return is_open ? std::string_view() : tenant;
}

}  // namespace troupe::http
