// call_lane: the lane with which an HTTP client makes the attempts of a command take effect once
// (docs/reference/http.md#lanes). Independent of how the command is sent.
//
// The client does not know an actor's shard. So it sends its position in every shard of the app,
// and the node chooses one. durable/call_lanes.hpp has the client's side of the rules.
//
// The node stores the lane under the first 16 bytes of the SHA-256 of SIZE:USERLANE, where SIZE is
// the length of the user's name.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"
#include "http/query_string.hpp"

namespace troupe::http {

/// Its value is [shard, shard count, position].
inline constexpr std::string_view position_header = "Troupe-Position";

/// By shard.
using shard_positions = std::shared_ptr<const std::vector<std::uint64_t>>;

/// Reads a JSON array.
or_refusal<shard_positions> parse_positions(std::string_view json);

struct call_lane {
  std::string_view name;
  std::uint64_t sequence = 0;
  shard_positions positions;  ///< not null
  std::string_view tenant{};  ///< whose positions those are

  /// Each tenant counts its own positions, so those of another prove nothing.
  [[nodiscard]] bool fits(std::string_view called) const {
    return called.empty() || called == tenant;
  }
  /// The stored lane is a hash that includes the user, so no account can name another's lane.
  /// The position is that of the actor's shard when the list was made, so it is the same in all
  /// attempts even if the shard count changes between them.
  [[nodiscard]] durable::call_id id_for(std::string_view user, const durable::schema& active,
                                        const durable::actor_address& actor) const;
};

std::string position_text(durable::shard_place shard, std::uint64_t position);

// The responses to an attempt that has not run, and that the client repeats in another way.
inline constexpr unsigned stale_position_status = 428;
inline constexpr unsigned no_lane_status = 501;
response stale_position_response(bool has_position);
response no_lane_response(std::string_view why);
/// A client that does not keep positions by tenant takes it for no_lane_response().
response tenant_lane_response(std::string_view tenant);

}  // namespace troupe::http
