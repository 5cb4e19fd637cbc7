// planner: decides which replicas and leaders move next. A pure function that keeps nothing between
// calls: moves in progress are in the directory. Independent of clocks and of how moves are made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/planner/plan.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "raft/expected.hpp"

namespace troupe::placement {

/// Takes time proportional to groups times nodes at worst. `now_ms` is the directory's log time.
plan make_plan(const directory& state, const cluster_reports& reports, std::uint64_t now_ms);

using voter_lists = raft::expected<std::vector<node_list>, wait_reason>;

/// The initial voters of `count` new groups of an app or a kind. If too few nodes can host it, a
/// majority of the usual number is enough. `reports` are needed only while placement is enabled.
voter_lists place_new_groups(const directory& state, const cluster_reports& reports,
                             const app_record& app, std::size_t count, std::uint64_t now_ms);

}  // namespace troupe::placement
