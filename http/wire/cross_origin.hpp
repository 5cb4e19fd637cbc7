// cross_origin: CORS for the front ends in --http-origins. They may sign in and use actors, with a
// bearer token but never with cookies. Independent of users and handlers.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// The element of `origins` that sent the request, if the route is one for front ends. Otherwise
/// empty.
std::string_view allowed_origin_of(const request& r, const std::vector<std::string>& origins);

/// For a request from an allowed origin. Nullopt unless it is a preflight request.
std::optional<response> preflight_response(const request& r);

/// For every response of a node that allows any origin. `allowed` is from allowed_origin_of().
void add_cross_origin_headers(response& out, std::string_view allowed);

}  // namespace troupe::http
