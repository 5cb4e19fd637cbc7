// context_path: maps the addresses below --context-path to the paths of routes. Independent of
// handlers.
//
// CONTEXT/v1/cs/configs is /nacos/v1/cs/configs, and CONTEXT/admin/v1/me is /admin/v1/me, so a
// proxy that forwards only CONTEXT reaches the console and everything that it calls. /nacos stays
// an alias of CONTEXT. A path is mapped before routing and access control, which see only the
// result. Without authentication, such a proxy would expose all data, so the server's own routes
// are then withheld below CONTEXT.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/wire/exchange.hpp"

namespace troupe::http {

class context_path {
 public:
  /// Maps nothing.
  context_path() = default;
  /// `base`: such as "/a/b", or empty for the root. `routes`: the paths of all routes.
  context_path(std::string base, std::vector<std::string> routes, bool has_auth);

  /// The path to route by, or nothing if that is `path` itself.
  [[nodiscard]] std::optional<std::string> resolve(std::string_view path) const;
  /// The response to a resolved request whose route is withheld at the address that it used.
  [[nodiscard]] std::optional<response> withhold(const request& r) const;
  /// A route that the base would make unreachable at one of its addresses.
  [[nodiscard]] std::optional<std::string> hidden_route() const;

 private:
  [[nodiscard]] bool is_own(std::string_view path) const;

  std::optional<std::string> base_;
  std::vector<std::string> routes_;
  std::vector<std::string> own_roots_;  ///< first segments that occur only outside /nacos
  bool has_auth_ = false;
};

}  // namespace troupe::http
