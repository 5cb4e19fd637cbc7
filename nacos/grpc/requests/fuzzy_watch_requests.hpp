// fuzzy_watch_requests: handles requests to watch the services or configurations that match a
// pattern. nacos/behaviour#names-under-a-pattern. Independent of how requests arrive.
#pragma once

#include <memory>
#include <string_view>

#include "nacos/config/config_table.hpp"
#include "nacos/grpc/requests/fuzzy_watchers.hpp"
#include "nacos/grpc/requests/request_kinds.hpp"
#include "nacos/naming/catalogue.hpp"

namespace troupe::grpc {

watched_names watched_services(const std::shared_ptr<const naming::catalogue>& services);
watched_names watched_configurations(const std::shared_ptr<const http::config_table>& configs);

/// The name of a configuration, as views into its key; see http::config_key().
resource_name watched_name(std::string_view config_key);

void add_fuzzy_watch_requests(request_kinds& kinds, const std::shared_ptr<fuzzy_watchers>& services,
                              const std::shared_ptr<fuzzy_watchers>& configurations);

}  // namespace troupe::grpc
