#include "nacos/module/membership_check.hpp"

#include <array>
#include <atomic>
#include <string_view>
#include <utility>

#include "nacos/state/persistent_instances.hpp"
#include "node/node_internals.hpp"
#include "processors/configuration.hpp"

namespace troupe::apps {
namespace {

struct checked_group {
  std::string_view name;
  /// Null until the group is added. The node's directory never removes or replaces an entry.
  std::atomic<const groups::group_entry*> entry{nullptr};
};

struct checked_groups {
  std::array<checked_group, 2> all{
      {{processors::persistent_instances::group_name}, {processors::configuration::group_name}}};
};

}  // namespace

std::function<bool(const std::string&)> membership_check(std::shared_ptr<node> running) {
  return [running = std::move(running),
          checked = std::make_shared<checked_groups>()](const std::string& group) {
    for (auto& each : checked->all) {
      if (each.name != group) continue;
      if (const auto* entry = each.entry.load()) return entry->takes_part();
      if (const auto found = running->inside().groups->find(group)) each.entry = found.get();
    }
    return running->takes_part_in(group);
  };
}

}  // namespace troupe::apps
