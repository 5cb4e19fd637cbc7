// switches_json: the switches as Nacos shows them. nacos/behaviour#switches. Knows nothing of who
// turns them.
#pragma once

#include <nlohmann/json.hpp>

#include "nacos/state/naming/switch_values.hpp"

namespace troupe::http {

nlohmann::ordered_json switches_json(const processors::naming::switches& s);

}  // namespace troupe::http
