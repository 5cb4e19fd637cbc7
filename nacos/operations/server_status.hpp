// server_status: which naming requests are not let in: before the node knows what is registered,
// and where operators closed it by the switches overriddenServerStatus and limitedUrlMap.
// nacos/behaviour#server-status. Knows nothing of how they are turned.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "http/wire/exchange.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/state/naming/switch_values.hpp"

namespace troupe::http {

/// The answer of a naming request that is not let in; nothing when it is. `is_loaded`: what stands
/// is known; before that a list would say of every service that nobody is there, and clients would
/// believe it.
std::optional<response> closed_by(const processors::naming::switches& s, bool is_loaded,
                                  const request& r);

/// The group that a request is answered from as the asked node has it, without its leader; empty:
/// none.
std::string_view group_shown_by(const request& r);

/// The answer of a node that takes no part in that group any more.
response gone_elsewhere(std::string_view group);

/// All of the above for one request; nothing when it is let in. `takes_part_in` may be empty.
std::optional<response> closed_to(const request& r, const naming_services& naming,
                                  const std::function<bool(const std::string&)>& takes_part_in);

}  // namespace troupe::http
