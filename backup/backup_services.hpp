// backup_services: the parts of one node that back up, restore and rescue, and serve other nodes
// that do. Independent of whether HTTP or the program asks.
#pragma once

#include <memory>

#include "backup/app_views.hpp"
#include "backup/cluster_rescue.hpp"
#include "backup/placed_restore.hpp"
#include "backup/restorer.hpp"

namespace troupe::groups {

class backup_services {
 public:
  /// The first call starts them, and resumes an unfinished restore. They hold `running` until the
  /// node stops, or node::internals::end_backups() is called. Null for a node that is stopping.
  static std::shared_ptr<backup_services> of(const std::shared_ptr<node>& running);

  explicit backup_services(const std::shared_ptr<node>& running);

  const std::shared_ptr<cluster_rescue> rescuer;
  const std::shared_ptr<durable::app_views> views;
  const std::shared_ptr<state_copies> states;
  const std::shared_ptr<placed_restore> placed;
  const std::shared_ptr<groups::restorer> restorer;
};

}  // namespace troupe::groups
