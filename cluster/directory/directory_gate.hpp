// directory_gate: keeps native clients out of the directory's group. Only this program and other
// nodes may propose to it or query it.
#pragma once

#include <memory>

#include "groups/requests/request_gate.hpp"

namespace troupe::groups {

/// For group_spec::gate of the directory.
std::shared_ptr<request_gate> make_directory_gate();

}  // namespace troupe::groups
