// checks: the parts of a diagnosis, and what they share. Each is a pure function of an examination.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "apps/ctl/doctor/diagnosis.hpp"

namespace troupe::apps::doctor {

using findings = std::vector<finding>;
using node_set = std::set<std::uint64_t>;

class cluster_picture;

/// Members that are down, rejected, waiting or half added, and nodes that are not ready.
void check_membership(const examination& seen, const cluster_picture& cluster, findings& out);
/// The `problems` and versions that groups report, once per group.
void check_processors(const cluster_picture& cluster, findings& out);
/// Apps of durable actors that do not run, or whose time or queues need attention.
void check_apps(const cluster_picture& cluster, findings& out);
/// The directory, and groups that are not where they should be.
void check_placement(const examination& seen, const cluster_picture& cluster, findings& out);
/// Settings that differ although they must match.
void check_settings(const examination& seen, findings& out);

/// "node 2"
std::string node_name(std::uint64_t id);
/// "node 2", "nodes 2, 3"
std::string node_names(const node_set& ids);
/// "a, b, c and 5 more": a node may have thousands of groups.
std::string first_few(const std::vector<std::string>& names);
/// How a node gets an empty directory without losing the one that it has.
inline constexpr const char* restart_empty =
    "keep its data directory and restart it with a new --data-dir and --join";

}  // namespace troupe::apps::doctor
