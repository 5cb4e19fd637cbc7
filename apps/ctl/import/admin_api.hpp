// admin_api: translates the import's reads from the v1 API to the admin API of Nacos 3, and the
// responses back, so that the rest of the import knows one API. Independent of connections.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "apps/ctl/nacos_requests.hpp"

namespace troupe::apps::importing {

struct admin_read {
  std::string path;  ///< relative to the context path
  parameters wanted;
  /// Makes the v1 response from the "data" of the response.
  nlohmann::json (*to_v1)(nlohmann::json data);
};

/// `path` must be one that the import reads.
admin_read admin_read_of(const std::string& path, const parameters& wanted);

}  // namespace troupe::apps::importing
