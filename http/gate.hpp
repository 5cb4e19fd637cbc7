// gate: what every request has to pass before its handler: this node takes part in the group that
// the answer comes from, knows what stands, is open, and the sender may ask. Knows nothing of
// handlers.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "http/access/guard.hpp"
#include "http/wire/router.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

/// `takes_part_in`: whether this node takes part in a group; empty: it does in all.
gate gate_before(naming_services naming, std::function<bool(const std::string&)> takes_part_in,
                 std::shared_ptr<const guard> door);

}  // namespace troupe::http
