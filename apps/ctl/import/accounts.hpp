// accounts: reads namespaces, users, roles and permissions from either server, and writes them to
// Troupe. Independent of comparing them. Users are copied with their hashes, never passwords.
#pragma once

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::importing {

/// Without the default one.
inventory read_namespaces(const server& from);
inventory read_accounts(const server& from);
/// Nacos stores an LDAP user with a well-known placeholder password. Such a user, and one whose
/// hash Nacos does not show, gets a note and no usable password, or keeps the one that was set in
/// Troupe.
void withhold_placeholder_passwords(inventory& nacos, const inventory& troupe);

// These add, change or remove.
void write_namespace(const server& troupe, const difference& d, const record& r);
void write_account(const server& troupe, const difference& d, const record& r);

}  // namespace troupe::apps::importing
