// access_rules: what a request needs its sender to be allowed, by its method and path, and what it
// touches, by its parameters. Modules add rules for their own routes. Knows nothing of who asks.
// nacos/behaviour#authentication.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "http/access/account_table.hpp"
#include "http/wire/exchange.hpp"

namespace troupe::http {

enum class access_class : std::uint8_t {
  open,         ///< nothing
  signed_in,    ///< to be somebody
  own_account,  ///< to be whom the parameter `username` names, or an administrator
  permitted,    ///< permission for each resource that the request touches
  administrator,
};

/// What a request touches, as its handler reads it. `form` is not null.
using resource_reader = std::vector<resource> (*)(const request& r, const form_ptr& form);

struct access_need {
  access_class what = access_class::administrator;
  access_mode how = access_mode::read;
  resource_reader touched = nullptr;  ///< for access_class::permitted
  bool admits_end_users = false;
};

struct access_rule {
  std::string_view method;  ///< empty: any; GET includes HEAD
  std::string_view prefix;  ///< whole segments of the path
  access_class what;
  resource_reader touched = nullptr;
};

/// By the rules of the server's own routes. What no rule names needs an administrator.
access_need need_of(const request& r);

std::optional<access_need> first_match(std::span<const access_rule> rules, std::string_view method,
                                       std::string_view path);
access_mode mode_of(std::string_view method);
/// "/ns/instance" for /nacos/v1/ns/instance and /nacos/v3/admin/ns/instance. Empty outside /nacos/.
std::optional<std::string_view> nacos_path_of(const request& r);

}  // namespace troupe::http
