// config_access: the configurations that a request touches, for the access check.
#pragma once

#include <vector>

#include "http/access/access_rules.hpp"

namespace troupe::http {

/// Reads the parameters as the handler does. `form` is not null.
std::vector<resource> touched_configurations(const request& r, const form_ptr& form);

}  // namespace troupe::http
