// accounts: reads namespaces, users, roles and permissions from either server, and writes them to
// Troupe. Independent of comparing them. Users are copied with their hashes, never passwords.
#pragma once

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::importing {

/// Without the default one.
inventory read_namespaces(const server& from);
inventory read_accounts(const server& from);

// These add, change or remove.
void write_namespace(const server& troupe, const difference& d, const record& r);
void write_account(const server& troupe, const difference& d, const record& r);

}  // namespace troupe::apps::importing
