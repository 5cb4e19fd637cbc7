// config_requests: handles gRPC requests to read, publish, remove and listen to configurations.
// Independent of how requests arrive.
#pragma once

#include <memory>

#include "nacos/config/config_centre.hpp"
#include "nacos/grpc/requests/config_watchers.hpp"
#include "nacos/grpc/requests/request_kinds.hpp"

namespace troupe::grpc {

void add_config_requests(request_kinds& kinds, const http::config_centre_ptr& centre,
                         const std::shared_ptr<config_watchers>& watchers);

}  // namespace troupe::grpc
