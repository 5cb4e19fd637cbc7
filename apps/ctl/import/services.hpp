// services: services with their clusters and persistent instances: read from either server, written
// to Troupe. Knows nothing of which ones differ.
#pragma once

#include <string>

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::moving {

/// Their names alone.
inventory list_services(const server& from, const std::string& name_space);
/// Empty when it was removed since it was listed.
inventory read_service(const server& from, const item& which);
/// Adds, changes or removes a service, a cluster or an instance.
void write_naming(const server& troupe, const difference& d, const record& r);

}  // namespace troupe::apps::moving
