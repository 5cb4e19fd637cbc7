// app_plan: which apps the directory should create, and which versions it should activate, given
// what the nodes declare. Independent of node reports, clocks and the choice of voters.
//
// An app gets the highest version that its *hosts* share. If only some of them declare it, it is
// created after a wait, which starts again whenever another node declares it:
//
//   placement  hosts                             the app is created
//   disabled   the cluster's voters              3 election timeouts after a majority has
//   running    the nodes that are up and not     30 election timeouts after a majority of
//              draining                          --replicas has
//   paused     none                              not until placement resumes
//
// A node that declares another shard count gets no replica, and the planner logs that. A program
// with shards_max declares the count that the app has, if it allows it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/placement/directory/commands.hpp"

namespace troupe::placement {

struct app_creation {
  app_record app;
  std::size_t hosts = 0;  ///< the nodes that could hold it and declare it
  /// False: enough nodes declare it, but others may be about to. The caller waits a while for them.
  bool is_complete = false;
};

enum class app_problem_kind : std::uint8_t {
  too_few_hosts,  ///< `node` is one that does not declare it
  no_common_version,
  name_in_use,
  placement_paused,
  shard_count_differs,  ///< on `node`; the only kind that an existing app can have
};

struct app_problem {
  std::string app;
  app_problem_kind kind = app_problem_kind::too_few_hosts;
  node_id node;
  std::uint32_t shard_count = 0;  ///< of the app, or what most nodes declare
  friend bool operator==(const app_problem&, const app_problem&) = default;
};

struct app_plan {
  std::vector<app_creation> creations;
  std::vector<activate_version> activations;
  std::vector<app_problem> problems;
};

/// Takes time proportional to apps times nodes. Empty until the directory records its own group.
app_plan plan_apps(const directory& state);

/// The fewest nodes on which an app can be created: a majority of a shard's usual voters.
std::size_t hosts_needed(const directory& state, const std::string& app);

/// The voters of new shards while placement is disabled: those of the directory's group.
node_list default_voters(const directory& state);

}  // namespace troupe::placement
