// call_batch: runs the calls of one request independently, and streams their results as they
// complete (docs/reference/http.md#batches). Each call is an exchange of its own, so it takes the
// same path as a single request, and the metrics count it under this route. Independent of what a
// call does.
//
// No call runs if the request has an Idempotency-Key, exceeds a limit or has no valid credentials.
// Over HTTP/1.0, a response in several parts ends with the connection. A result above 1 KiB that
// does not fit the client memory becomes outcome_unknown for a command, and overloaded for a query.
// A node that stops gracefully sends the remaining results, and ends each stream with
// shutting_down. Each page of a stream follows a check of the token and the permission.
//
// Limits: batch_calls_max. Unsent results and streams count in the client memory budget. A stream
// reads its next page only once the last one is written.
#pragma once

#include <cstddef>
#include <functional>

#include "http/wire/exchange.hpp"
#include "http/wire/request_notes.hpp"

namespace troupe::http {

inline constexpr std::size_t batch_calls_max = 1'024;

/// Both arguments are the same call.
using call_runner = std::function<void(const exchange_ptr& call, counts_twice& counted)>;

/// POST /actors/v1. `run` gets each call on the connection's strand, with the batch's user,
/// headers and parameters: as a POST, or a watch as a GET. It must check the user's permission.
void serve_batch(const exchange_ptr& whole, call_runner run);

}  // namespace troupe::http
