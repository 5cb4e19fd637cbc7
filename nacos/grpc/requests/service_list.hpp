// service_list: a list of a service's hosts as answers and pushes over gRPC show it. Knows nothing
// of who gets it. nacos-interfaces#lists.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "nacos/naming/service.hpp"

namespace troupe::grpc {

struct service_list {
  std::string json;
  /// Of what clients see of the hosts: the same number, the same list. Never 0.
  std::uint64_t digest = 0;
};

struct list_wanted {
  std::string_view clusters;  ///< a comma list, echoed byte for byte; empty: all
  bool healthy_only = false;
  std::uint64_t cache_ms = 10'000;
};

/// `shown` may be null: nobody knows the service. `reference_ms`: see catalogue::find_stamped.
service_list list_of(const naming::service_key& key, const naming::service* shown,
                     std::uint64_t reference_ms, const list_wanted& wanted);

}  // namespace troupe::grpc
