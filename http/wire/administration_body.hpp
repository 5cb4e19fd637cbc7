// administration_body: one size limit for the bodies of all administration routes. They parse JSON
// into a tree, which takes up to 30 times its length and is outside the client memory budget.
// Independent of what the bodies mean.
#pragma once

#include <optional>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// The response with status 413, if the request is for such a route and exceeds the limit.
std::optional<response> reject_administration_body(const request& r);

}  // namespace troupe::http
