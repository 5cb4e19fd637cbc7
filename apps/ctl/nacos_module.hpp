// nacos_module: the commands that need the cluster's Nacos module, and their error on a cluster
// without it. Independent of what those commands do.
#pragma once

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

/// Adds config, service, instance, namespace and import.
void add_nacos_commands(CLI::App& app, command& selected);

/// Fails only if a node reports that it has no Nacos module.
outcome require_nacos(session& s);

/// Replaces a rejection with the error of require_nacos(), if there is one. Checking only after a
/// rejection saves successful commands a request.
failure explain_nacos_failure(session& s, const failure& failed);

}  // namespace troupe::apps
