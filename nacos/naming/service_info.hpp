// service_info: what clients are told of a service: which of its hosts, and the JSON of lists and
// pushes, fields in Nacos's order (nacos/behaviour#lists, #protection, #clients). Knows nothing of
// who asked and of how the answer travels.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/naming/service.hpp"

namespace troupe::naming {

struct selection {
  std::vector<host_ptr> hosts;
  /// So few are healthy that all are shown as healthy: spread over all of them the load may be
  /// borne, on the few it is not.
  bool protects = false;
};

/// Enabled hosts of `clusters` (empty: of all), all or the healthy ones. `s` may be null: nobody
/// knows the service.
selection select(const service* s, const std::vector<std::string>& clusters, bool healthy_only);

struct rendered_hosts {
  std::string json = "[]";
  bool protects = false;       ///< see selection
  std::uint64_t revision = 0;  ///< of the service; 0 for an unknown one
};

/// The hosts that select() chooses, as a JSON array.
rendered_hosts render_hosts(const service* s, const std::vector<std::string>& clusters,
                            bool healthy_only);

struct info_frame {
  std::string_view clusters;        ///< as asked, echoed byte for byte: npm keys its cache on it
  std::uint64_t cache_ms = 10'000;  ///< clients ask again after so long
  std::uint64_t reference_ms = 0;   ///< see catalogue::reference_time
};

/// The whole object.
std::string service_info(const service_key& key, const selection& chosen, const info_frame& frame);
std::string service_info(const service_key& key, const rendered_hosts& hosts,
                         const info_frame& frame);
/// One host; `shown_healthy` as protection asks for it.
void append_host(std::string& out, const service_key& key, const host& h, bool shown_healthy);

}  // namespace troupe::naming
