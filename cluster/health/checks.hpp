// checks: the parts of diagnose(), and the wording that they share. Only for this folder.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/cluster_picture.hpp"

namespace troupe::health {

using findings = std::vector<finding>;

/// Members that are down, rejected, waiting or half added, and nodes that are not ready.
void check_membership(const survey& seen, const cluster_picture& cluster, findings& out);
/// The problems and versions that replicas report, once per group.
void check_processors(const cluster_picture& cluster, findings& out);
/// Apps of durable actors that do not run, or whose time or queues need attention.
void check_apps(const cluster_picture& cluster, findings& out);
/// Channels between groups that make no progress, or have lost messages.
void check_channels(const cluster_picture& cluster, findings& out);
/// The directory, and groups that have no leader or are not where they should be.
void check_placement(const cluster_picture& cluster, findings& out);
/// Nodes that cannot write, and apps that cannot serve for lack of space.
void check_disks(const cluster_picture& cluster, findings& out);
/// Settings that differ although they must match, or that have no effect.
void check_settings(const survey& seen, findings& out);

/// "node 2"
std::string node_name(node_id id);
/// "node 2", "nodes 2, 3"
std::string node_names(const node_set& ids);
/// "a, b, c and 5 more": a node may have thousands of groups.
std::string first_few(const std::vector<std::string>& names);
bool mentions(const std::vector<std::string>& reasons, std::string_view text);
bool is_kind(const cluster_picture& cluster, const std::string& name);

/// How a node gets an empty directory without losing the one that it has.
inline constexpr const char* restart_empty =
    "keep its data directory and restart it with a new --data-dir and --join";

/// Unfinished workflow runs have `version`, and the programs of `nodes` no longer support it.
struct unsupported_runs {
  std::uint32_t version = 0;
  node_set nodes{};
};
/// By app; without the apps whose runs every node supports.
std::map<std::string, unsupported_runs> find_unsupported_runs(const cluster_picture& cluster);

}  // namespace troupe::health
