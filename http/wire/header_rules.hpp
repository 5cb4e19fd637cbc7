// header_rules: rejects invalid requests that the parser accepts. A proxy may read them differently
// and take a body for the next request. Independent of routes.
#pragma once

#include <optional>
#include <string_view>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// Whether a header line is folded (RFC 7230 §3.2.4). `received` starts at a header line and may be
/// incomplete.
bool has_folded_line(std::string_view received);

/// The error response, after which the connection is closed. `version` is 10 or 11.
std::optional<response> refuse_header(const request& r, unsigned version);

}  // namespace troupe::http
