#include "backup/backup_services.hpp"

#include "backup/shard_marks.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

backup_services::backup_services(const std::shared_ptr<node>& running)
    : rescuer(std::make_shared<cluster_rescue>(running)),
      views(std::make_shared<durable::app_views>(running)),
      states(std::make_shared<state_copies>(running)),
      placed(std::make_shared<placed_restore>(running, states)),
      restorer(std::make_shared<groups::restorer>(
          running, states, "", placed, std::make_shared<durable::shard_marks>(running))) {}

std::shared_ptr<backup_services> backup_services::of(const std::shared_ptr<node>& running) {
  auto& parts = running->inside();
  const std::lock_guard lock(parts.backups_guard);
  if (const std::lock_guard calls(parts.calls_guard); parts.is_stop_called) return nullptr;
  if (parts.backups) return parts.backups;
  parts.backups = std::make_shared<backup_services>(running);
  parts.stop_backups = [&all = *parts.backups] {
    all.rescuer->stop();
    all.views->stop();
    all.placed->stop();
    all.restorer->stop();
  };
  return parts.backups;
}

}  // namespace troupe::groups
