// saved_layouts: the replicas and zones of a backup's kinds, as they pass between troupectl and a
// node. Independent of how a restore applies them.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "codec/backup_format.hpp"

namespace troupe::groups {

/// The members `has_zones` and `placement` of a kind's JSON object, unless they have their
/// defaults.
nlohmann::json describe_layout(const codec::backup_app& kind);
/// The reverse. Throws nlohmann::json::exception if a member has the wrong type.
void read_layout(const nlohmann::json& shown, codec::backup_app& kind);

}  // namespace troupe::groups
