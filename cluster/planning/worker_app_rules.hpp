// worker_app_rules: whether a registration creates a worker app, and which worker apps a node runs.
// Pure: independent of when the directory is read. See docs/internals/membership.md#apps.
//
// A node that runs worker apps can take any of their shards. Schemas and versions are in the
// shards, so the directory's version is always 1. A replica runs only for an app with its own
// registration. After a removal, a worker that starts without a registration creates an empty app
// with new IDs. A node that is cut off from the directory keeps serving the old app until it
// reaches it again.
//
// Worker apps and programs share their names. A name that any node declares cannot be registered,
// even if that node is down. A program that later adds the name gets an error if its node already
// has the worker app. Otherwise the node is not ready, and exits with code 3 once a linearizable
// read confirms the conflict.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "persistence/replica_record.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

struct worker_app_request {
  std::string name;
  std::uint32_t shard_count = 1;  ///< 0 for a group for each tenant
  /// The result of this worker's earlier registration, or 0. It keeps a worker that is still
  /// running from undoing a removal.
  std::uint64_t registration = 0;
  bool is_restored = false;  ///< see placement::create_app
};

/// Error: invalid_argument.
error check_worker_app(const worker_app_request& wanted);

/// The app's registration, or 0 if it is to be created. Errors: refused, unknown_group (removed).
raft::expected<std::uint64_t, error> find_registration(const placement::directory& state,
                                                       const worker_app_request& wanted);

/// `reports` are needed only with placement enabled. Error: no_leader (too few nodes can take it).
raft::expected<placement::create_app, error> plan_worker_app(
    const placement::directory& state, const placement::cluster_reports& reports,
    const worker_app_request& wanted, std::uint64_t now_ms,
    const std::function<raft::group_id()>& new_id);

/// Those of the directory, and those of `stored` replicas that it does not know: after a restart a
/// node's view may be older than its replicas.
std::map<std::string, placement::app_record> worker_apps_to_run(
    const placement::directory& state,
    const std::map<raft::group_id, persistence::replica_record>& stored);

/// For a program that adds an app or a group with the name of a worker app.
std::string describe_name_conflict(const std::string& name);

}  // namespace troupe::groups
