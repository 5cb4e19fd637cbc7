// store_requests: the transactions and watches of the key-value store (docs/reference/http.md).
// Independent of the routes of single keys.
#pragma once

#include <chrono>
#include <functional>

#include "http/query_string.hpp"
#include "http/wire/on_strand.hpp"
#include "processors/kv/messages.hpp"

namespace troupe::http {

class guard;

/// Proposes it under the request's Idempotency-Key. Calls `then` on the connection's strand, or
/// responds with the error.
void transact(const exchange_ptr& call, cluster_view& view,
              const processors::kv::transaction& wanted, std::chrono::milliseconds timeout,
              std::function<void(const processors::kv::transaction_result&)> then);

using page_or_error = outcome<processors::kv::page>;

/// Reads one key or one page. Calls `then` on the connection's strand, or responds with the error.
void read_range(const exchange_ptr& call, cluster_view& view, const processors::kv::range& wanted,
                const query_options& options, std::function<void(page_or_error)> then);

/// POST /kv/v1.
void post_transaction(const exchange_ptr& call, const view_ptr& view);
/// GET /kv/v1?watch=true.
void watch_keys(const exchange_ptr& call, cluster_view& view, const query_string& query,
                const guard& door);
/// POST /admin/v1/kv/forget-events.
void forget_key_events(const exchange_ptr& call, cluster_view& view);
/// For a graceful shutdown.
void release_key_watches(cluster_view& view);

}  // namespace troupe::http
