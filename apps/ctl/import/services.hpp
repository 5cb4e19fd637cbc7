// services: reads services with their clusters and persistent instances from either server, and
// writes them to Troupe. Independent of comparing them.
//
// A Nacos 1.x service with both persistent and ephemeral instances becomes persistent, and gets a
// note. A disabled ephemeral instance gets one too. Values that an operator has set for an instance
// in Troupe override the imported ones, even with --overwrite.
#pragma once

#include <string>

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::importing {

/// Only their names.
inventory list_services(const server& from, const std::string& name_space);
/// Empty when it was removed since it was listed.
inventory read_service(const server& from, const item& which);
/// Adds, changes or removes a service, a cluster or an instance.
void write_naming(const server& troupe, const difference& d, const record& r);

}  // namespace troupe::apps::importing
