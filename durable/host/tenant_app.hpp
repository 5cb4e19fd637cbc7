// tenant_app: the hosted_app of an app with a group for each tenant. To the rest of the node, such
// an app is a kind. It keeps nothing for a tenant but its local replica, and visits all of those
// only for a report. Independent of how groups are created, placed and removed.
//
// A creation waits for the schema, because a call fails until that is stored. After a restart every
// replica is loaded in turn, so a tenant's timers fire without a call. A report is never made on an
// I/O thread. It has the tenants' total, and the 64 that need most attention.
#pragma once

#include <memory>

#include "cluster/directory/app_table.hpp"
#include "durable/app_definition.hpp"
#include "durable/host/host_services.hpp"
#include "troupe/node.hpp"

namespace troupe::durable {

/// Its `host` is a hosted_app. `parts` must outlive the calls of its functions.
groups::app_spec spec_of_tenant_app(std::shared_ptr<const app_definition> app,
                                    const host_services& services, node::internals& parts);

}  // namespace troupe::durable
