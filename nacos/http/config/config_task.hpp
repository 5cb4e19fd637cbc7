// config_task: classifies a configuration API request by its path and parameters. Routing and
// access control both use this classification. Independent of the user.
#pragma once

#include <cstdint>

#include "nacos/http/config/config_parameters.hpp"

namespace troupe::http {

enum class config_task : std::uint8_t {
  one,         ///< the named configuration or pattern
  await,       ///< the configurations in Listening-Configs
  by_address,  ///< the configurations that an address listens to
  list,        ///< all configurations of a namespace
  remove_ids,  ///< by ID, in any namespace
  clone,       ///< reads by ID, and writes into a namespace
  import,      ///< writes the contents of an archive into a namespace
  export_all,  ///< the matching configurations of a namespace
};

config_task task_of(const request& r, const config_parameters& p);
/// Whether the names in the request may be patterns.
bool is_search(const request& r, const config_parameters& p);

}  // namespace troupe::http
