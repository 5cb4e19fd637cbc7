// unread_input: what each administrative route that changes something reads from its request.
// Anything else is ignored, unless it asks for a condition, as {"dry_run":true} or ?type=order do.
// The request is then rejected before its handler runs. Independent of handlers, which check
// values.
#pragma once

#include <optional>

#include "http/wire/exchange.hpp"

namespace troupe::http {

[[nodiscard]] bool is_administrative_change(const request& r);

/// A 400 that names the first condition that the route does not read, or the first name that it
/// reads and that is given twice.
std::optional<response> reject_unread_input(const exchange& call);

}  // namespace troupe::http
