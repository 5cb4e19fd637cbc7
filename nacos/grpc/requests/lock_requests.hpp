// lock_requests: handles requests to acquire, renew and release locks. nacos/behaviour#locks.
// Independent of how requests arrive.
#pragma once

#include <cstdint>
#include <functional>

#include "http/wire/on_strand.hpp"
#include "nacos/grpc/requests/request_kinds.hpp"
#include "raft/types.hpp"

namespace troupe::grpc {

/// `now_ms` returns the cluster time. Returns a function that notifies the waiting clients whose
/// locks are available. It is thread-safe, does not block, and must be called periodically.
std::function<void()> add_lock_requests(request_kinds& kinds, const http::view_ptr& view,
                                        raft::node_id node, std::function<std::uint64_t()> now_ms);

}  // namespace troupe::grpc
