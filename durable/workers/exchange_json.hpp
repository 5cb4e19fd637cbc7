// exchange_json: the JSON of a worker's exchange (docs/specification/worker-protocol.md#exchanges).
// A turn's ID holds all that its results need, so any node can read them. Independent of HTTP.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/json.hpp"
#include "durable/workers/relay.hpp"

namespace troupe::durable {

inline constexpr std::size_t exchange_body_bytes_max = std::size_t{16} << 20U;

struct parsed_exchange {
  worker_exchange request{};  ///< without `app`, the rest has not been read
  std::vector<std::string> problems{};
  std::string registration{};  ///< its name
};

/// Accepts any bytes. `find` returns null for an unknown registration. A bad result becomes a
/// failed one and a problem. Errors: invalid_argument, too_large.
raft::expected<parsed_exchange, error> parse_exchange(
    std::string_view json, const std::function<registration_ptr(const std::string&)>& find,
    fidelity detail = fidelity::plain);

/// 0 if it is not the ID of a turn.
std::uint64_t lease_in(const std::string& id);

struct written_exchange {
  std::string json{};
  /// The turns that are not in `json`: they did not fit, or fail because they have no JSON form.
  std::vector<worker_results> left_out{};
};

written_exchange write_exchange(const registration& app, const exchange_reply& reply,
                                const std::vector<std::string>& problems,
                                fidelity detail = fidelity::plain);

}  // namespace troupe::durable
