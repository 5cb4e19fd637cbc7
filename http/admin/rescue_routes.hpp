// rescue_routes: shows what is left of a group that has lost its quorum, and restarts it from that.
// Acts on this node only. docs/how-to/recover.md.
#pragma once

#include <memory>

#include "actors/blocking_work.hpp"
#include "backup/rescue.hpp"
#include "http/wire/router.hpp"

namespace troupe::groups {
class cluster_rescue;
}  // namespace troupe::groups

namespace troupe::http {

void add_rescue_routes(router& routes, const std::shared_ptr<node>& running,
                       const std::shared_ptr<groups::cluster_rescue>& rescuer,
                       const std::shared_ptr<actors::blocking_work>& work);

}  // namespace troupe::http
