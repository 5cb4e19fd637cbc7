// stages: the parts of make_plan(), in order of priority. Each adds to the plan and books its moves
// in the table, so later stages see them. Independent of node health, which is settled before.
//
// Leaders are balanced among the voters with the highest election priority, which can undo an
// operator's transfer. If the load rests just below the threshold for balancing, a small change in
// size can still start one late move.
#pragma once

#include <cstdint>

#include "cluster/placement/planner/load_table.hpp"
#include "cluster/placement/planner/plan.hpp"

namespace troupe::placement {

/// Leader transfers from or to one node in one plan.
inline constexpr std::uint32_t transfers_per_node_max = 50;

// repairing.cpp

/// A move that cannot finish would occupy its nodes' limits forever.
void cancel_stuck_moves(load_table& table, plan& out);
/// Adds missing voters, then replaces replicas on lost nodes, on draining nodes, and misplaced
/// ones.
void plan_repairs(load_table& table, plan& out);

// balancing.cpp

/// Corrects the number of voters and their spread over zones.
void plan_layout(load_table& table, plan& out);
void plan_load(load_table& table, plan& out);

// leaders.cpp

void move_leaders_off_draining_nodes(load_table& table, plan& out);
/// Unless it `compares_counts`, a group only goes to a voter with a higher election priority.
void balance_leaders(load_table& table, plan& out, bool compares_counts);

}  // namespace troupe::placement
