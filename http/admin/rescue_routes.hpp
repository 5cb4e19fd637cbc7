// rescue_routes: the plan of a cluster's rescue and its execution, and the rescue of one replica.
// docs/specification/administration.md.
#pragma once

#include <memory>

#include "actors/blocking_work.hpp"
#include "backup/rescue.hpp"
#include "http/wire/router.hpp"

namespace troupe::groups {
class cluster_rescue;
}  // namespace troupe::groups

namespace troupe::http {

/// Rescues run on `rescuing`, and all else that blocks on `work`.
void add_rescue_routes(router& routes, const std::shared_ptr<node>& running,
                       const std::shared_ptr<groups::cluster_rescue>& rescuer,
                       const std::shared_ptr<actors::blocking_work>& work,
                       const std::shared_ptr<actors::blocking_work>& rescuing);

}  // namespace troupe::http
