// naming: what a node knows of services, and the processors that tell it. Knows nothing of
// requests.
#pragma once

#include <chrono>
#include <memory>

#include "nacos/operations/naming_services.hpp"
#include "troupe/node.hpp"

namespace troupe::apps {

/// Without subscriptions: naming_duties makes those. `grace`: see --ephemeral-grace-ms.
http::naming_services naming_services_of_node(const std::shared_ptr<node>& on, raft::node_id self,
                                              std::chrono::milliseconds grace);

/// Adds the naming groups; they tell `naming` what they commit.
void add_naming_processors(node& n, const http::naming_services& naming);

}  // namespace troupe::apps
