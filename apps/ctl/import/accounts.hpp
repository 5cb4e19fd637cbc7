// accounts: namespaces, users, roles and permissions: read from either server, written to Troupe.
// Knows nothing of which ones differ, and sees no password: users move with their hashes.
#pragma once

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::moving {

/// Without the default one.
inventory read_namespaces(const server& from);
inventory read_accounts(const server& from);

// These add, change or remove.
void write_namespace(const server& troupe, const difference& d, const record& r);
void write_account(const server& troupe, const difference& d, const record& r);

}  // namespace troupe::apps::moving
