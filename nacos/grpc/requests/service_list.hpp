// service_list: the JSON list of a service's hosts in gRPC responses and pushes. Independent of its
// recipients. nacos/behaviour#lists.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "nacos/naming/service_info.hpp"

namespace troupe::grpc {

struct service_list {
  std::string json;
  /// A hash of the hosts as clients see them; equal for equal lists. Never 0.
  std::uint64_t digest = 0;
};

struct list_wanted {
  std::string_view clusters;  ///< comma-separated, echoed unchanged; empty: all
  bool healthy_only = false;
  std::uint64_t cache_ms = 10'000;
};

/// `shown` is null for an unknown service. `reference_ms`: see catalogue::find_stamped.
service_list list_of(const naming::service_key& key, const naming::service* shown,
                     std::uint64_t reference_ms, const list_wanted& wanted);
/// The JSON alone, for hosts that have already been selected and rendered.
std::string list_json(const naming::service_key& key, const naming::rendered_hosts& hosts,
                      std::uint64_t reference_ms, const list_wanted& wanted);

}  // namespace troupe::grpc
