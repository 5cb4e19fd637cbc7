// launcher: runs a local cluster until a signal arrives, and serves the commands that disturb it.
// Independent of what follows from a fault. It signals only the process groups that it started, and
// exits once all nodes have exited other than by "local kill".
#pragma once

#include "apps/ctl/local/node_processes.hpp"

namespace troupe::apps::local {

outcome run_launcher(const session& s, cluster_layout layout, const remembered_options& given);

struct readiness {
  std::string obstacle;     ///< empty if there is nothing to wait for
  bool is_removed = false;  ///< it was removed from the cluster, so it never becomes ready
};
readiness readiness_of(const session& s, const node_status& node);

}  // namespace troupe::apps::local
