// replica_check: proves that the replicas of every group are equal, while clients may be writing.
// Independent of the faults that came before.
#pragma once

#include <string>
#include <vector>

#include "apps/ctl/local/control.hpp"

namespace troupe::apps::local {

struct replica_check {
  int equal_groups = 0;
  std::vector<std::string> problems;  ///< includes the groups that could not be compared
};

replica_check check_replicas(const session& s, const cluster_status& nodes);

}  // namespace troupe::apps::local
