// naming_requests: handles gRPC requests about services: ephemeral and persistent instances, lists
// and subscriptions. Independent of how requests arrive.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "http/wire/on_strand.hpp"
#include "http/wire/server_options.hpp"
#include "nacos/grpc/requests/request_kinds.hpp"
#include "nacos/grpc/requests/service_subscribers.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::grpc {

/// `steady_ms` is the clock that drives `subscribers`.
void add_naming_requests(request_kinds& kinds, const http::view_ptr& view,
                         const http::naming_services& services,
                         const std::shared_ptr<service_subscribers>& subscribers,
                         const http::server_options& options,
                         std::function<std::uint64_t()> steady_ms);

}  // namespace troupe::grpc
