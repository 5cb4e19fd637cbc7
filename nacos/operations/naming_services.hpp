// naming_services: what the routes of the naming API stand on beside the groups. Knows nothing of
// who makes the parts; apps/ and the tests do.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "nacos/naming/catalogue.hpp"
#include "nacos/naming/connected_clients.hpp"
#include "nacos/naming/copies/shared_instances.hpp"
#include "nacos/naming/ephemeral_instances.hpp"
#include "nacos/naming/health_counts.hpp"
#include "nacos/naming/list_cache.hpp"
#include "nacos/naming/push/subscriptions.hpp"
#include "nacos/naming/switch_board.hpp"
#include "nacos/state/naming_switches.hpp"
#include "nacos/state/persistent_instances.hpp"
#include "nacos/state/service_metadata.hpp"

namespace troupe::http {

/// The Raft group of persistent instances, which decides about services, too.
inline constexpr std::string_view instances_group = processors::persistent_instances::group_name;
/// That of the settings of services and their clusters.
inline constexpr std::string_view settings_group = processors::service_metadata::group_name;
inline constexpr std::string_view switches_group = processors::naming_switches::group_name;

struct naming_services {
  /// What every read is answered from; never null.
  std::shared_ptr<naming::catalogue> catalogue;
  /// Shown in that catalogue; never null.
  std::shared_ptr<naming::ephemeral_instances> ephemeral;
  /// With the other nodes; null: this one is alone.
  std::shared_ptr<naming::shared_instances> shared;
  /// Null: nobody is pushed to over UDP, clients poll.
  std::shared_ptr<naming::subscriptions> subscriptions;
  /// Never null.
  std::shared_ptr<naming::switch_board> switches;
  /// Empty: nobody checks the health of instances here.
  std::function<naming::health_counts()> health;
  /// Null: no client keeps a connection.
  std::shared_ptr<connected_clients> clients;
  /// For the services of `catalogue`; never null.
  std::shared_ptr<naming::list_cache> lists = std::make_shared<naming::list_cache>();
};

/// As of naming::subscriptions, however clients hear of changes.
std::vector<naming::subscriber> subscribers_of(const naming_services& in,
                                               const naming::service_key& key);
std::vector<naming::service_key> subscribed_by(const naming_services& in, std::string_view client);
naming::push_counts pushes_of(const naming_services& in);

}  // namespace troupe::http
