// unsupported_guarantees: the parameters and headers with which clients of Troupe, etcd, Consul or
// Redis ask for a condition or guarantee, and the routes that implement each. Ignoring one would
// report a success that did not happen. Independent of handlers; Nacos routes are not its concern.
//
// Names are compared without case, '-' and '_'. The operations on an app's actors, runs and dead
// letters reject any unknown parameter, because a mistyped filter would widen a change.
#pragma once

#include <optional>
#include <string_view>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// A 400 that names the right form, if the request asks for something that its route lacks. Also
/// if it gives two different values for a guarantee that the route has.
std::optional<response> reject_unsupported_guarantee(const request& r);

/// The same for a parameter, member or field of an administrative change that its route does not
/// read. Here the list also has the names that select a part of what the request changes.
std::optional<response> reject_unread_condition(const request& r, std::string_view name,
                                                bool is_false);

}  // namespace troupe::http
