// list_cache: the rendered hosts of recently listed services. An entry is valid for one revision of
// a service, which changes with its hosts, overlays and settings. Timestamps and switches are not
// part of it. Independent of transports.
//
// Thread-safe. Serves one catalogue. Limit: `bytes_max`, as in actors::striped_cache.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "actors/striped_cache.hpp"
#include "nacos/naming/service_info.hpp"

namespace troupe::naming {

class list_cache {
 public:
  explicit list_cache(std::size_t bytes_max = 32U << 20U) : cache_(bytes_max) {}

  /// The same as render_hosts(), and never null.
  [[nodiscard]] std::shared_ptr<const rendered_hosts> hosts_of(
      const service* s, const std::vector<std::string>& clusters, bool healthy_only);

 private:
  actors::striped_cache<rendered_hosts> cache_;
};

}  // namespace troupe::naming
