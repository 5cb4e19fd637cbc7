// nacos_access: the access rules of the Nacos routes, and the services that a request touches.
#pragma once

#include <optional>
#include <vector>

#include "http/access/access_rules.hpp"

namespace troupe::http {

/// Empty if no rule of the module matches.
std::optional<access_need> nacos_need_of(const request& r);

/// Reads the parameters as the handler does. `form` is not null.
std::vector<resource> touched_services(const request& r, const form_ptr& form);

}  // namespace troupe::http
