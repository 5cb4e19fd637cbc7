// registration: one version of a worker app, as a worker describes it in JSON
// (docs/specification/worker-protocol.md#registration). Independent of what is stored and of HTTP.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"
#include "durable/workers/takes.hpp"

namespace troupe::durable {

inline constexpr std::size_t registration_bytes_max = std::size_t{2} << 20U;

struct registration {
  durable::schema schema{};
  std::string encoded_schema{};
  std::uint64_t schema_hash = 0;
  std::uint32_t shard_count = 1;         ///< 0 for a group for each tenant
  std::vector<type_timeout> timeouts{};  ///< those that differ from the default
  std::uint64_t hash = 0;                ///< of the schema, the timeouts and `json_schemas`
  /// JSON text that describes a value of the type `json`. The key is STRUCT/FIELD, TYPE.HANDLER for
  /// a result, or TYPE for an event.
  by_name<std::string> json_schemas{};
  /// Identifies the app until it is removed. After parsing: that of `previous`, or 0.
  std::uint64_t instance = 0;
  std::string json{};  ///< that it was parsed from, for other nodes
  bool has_live_runs = false;
  /// If it has: the same for a version that cannot have them.
  std::shared_ptr<registration> without_live_runs{};

  /// What the worker sends in its exchanges.
  [[nodiscard]] std::string name() const;
};

using registration_ptr = std::shared_ptr<const registration>;

/// The `instance` in a registration's name; 0 if it is no such name.
std::uint64_t instance_named(std::string_view name);

/// Accepts any bytes. Errors: invalid_argument, naming the member; too_large.
raft::expected<registration, error> parse_registration(const std::string& app,
                                                       std::string_view json);

}  // namespace troupe::durable
