// backup_saver: reads the groups of a running cluster, and sends them as the messages from which
// backup/rules/backup_assembly.hpp makes a file. Independent of HTTP and of files. See
// docs/internals/backup.md.
//
// Blocks. It holds the first parts of one batch of groups at a time, so a sink that blocks holds it
// back. If the cluster has channels, it also holds their rows while it checks them.
#pragma once

#include <functional>
#include <string_view>

#include "backup/app_views.hpp"
#include "backup/rules/backup_assembly.hpp"

namespace troupe::groups {

/// Its first error ends the backup.
using backup_sink = std::function<error(job_message kind, std::string_view body)>;

/// After code ok, the last message was `end`. Errors: the sink's; refused; storage_failed; a
/// retriable one, of which `unreachable` means that another node may be able to continue.
error save_backup(node& on, durable::app_views& views, backup_order order, const backup_sink& sink);

}  // namespace troupe::groups
