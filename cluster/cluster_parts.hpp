// cluster_parts: the per-node objects of the engine, and those that only the cluster's actors
// share. Does not depend on any actor.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class app_table;
class cluster_directory;

struct cluster_parts : node_parts {
  std::shared_ptr<cluster_directory> cluster;
  std::shared_ptr<app_table> apps;
  /// See group_spec::is_stand_in.
  std::function<void(const std::string& group)> add_stand_in = [](const std::string&) {};
};

}  // namespace troupe::groups
