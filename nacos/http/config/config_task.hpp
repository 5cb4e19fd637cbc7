// config_task: what a request to the configuration API is about, by its path and parameters: the
// one decision that routes act by and that access is judged by. Knows nothing of who asks.
#pragma once

#include <cstdint>

#include "nacos/http/config/config_parameters.hpp"

namespace troupe::http {

enum class config_task : std::uint8_t {
  one,         ///< the configuration, or the pattern, that it names
  await,       ///< those that Listening-Configs lists
  by_address,  ///< what an address waits for
  list,        ///< all of a namespace
  remove_ids,  ///< by numbers, in whatever namespaces
  clone,       ///< the same, and writes into a namespace
  import,      ///< whatever an archive holds, into a namespace
  export_all,  ///< those that fit, of a namespace
};

config_task task_of(const request& r, const config_parameters& p);
/// Whether names in it may be patterns.
bool is_search(const request& r, const config_parameters& p);

}  // namespace troupe::http
