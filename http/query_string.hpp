// query_string: parses `timeout_ms` and `consistency` for every route that calls a group.
// docs/reference/http.md. Independent of the request's purpose.
#pragma once

#include <chrono>
#include <string>

#include "http/wire/exchange.hpp"
#include "raft/expected.hpp"
#include "troupe/group.hpp"

namespace troupe::http {

/// A parsed part of a request, or the response if it is malformed.
template <class T>
using or_refusal = raft::expected<T, response>;

raft::unexpected<response> malformed_part(std::string message);

/// The longest that a request waits for a change, whatever it asks for. Proxies commonly give up
/// after 60 s.
inline constexpr std::chrono::milliseconds wait_max{50'000};

struct query_string {
  parameters values;
  std::chrono::milliseconds timeout{};
};

or_refusal<query_string> read_query(const request& r, std::chrono::milliseconds timeout_default);
or_refusal<query_options> read_options(const query_string& q);

}  // namespace troupe::http
