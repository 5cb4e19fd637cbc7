// clock_service: every node gives its wall clock to the others, also if it runs nothing that needs
// cluster time (docs/internals/durable.md#clocks). Independent of what they derive from it.
#pragma once

#include <charconv>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "actors/system_clock.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// Responds with the wall clock in decimal ms, and after a space with any cluster time.
inline constexpr const char* clock_part = "#clock";

/// `cluster_ms` returns the node's cluster time, or 0 if it has none.
inline void serve_clock(neighbours& nodes, std::function<std::uint64_t()> cluster_ms = {}) {
  nodes.serve(clock_part, [known = std::move(cluster_ms)](const auto&, const completion& done) {
    auto text = std::to_string(system_now_ms());
    if (const auto ms = known ? known() : 0; ms != 0) text += ' ' + std::to_string(ms);
    done(response{raft::bytes(std::move(text)), {}, {}});
  });
}

/// Each is 0 if the node did not give it.
struct node_clocks {
  std::uint64_t wall_ms = 0;
  std::uint64_t cluster_ms = 0;
};

inline node_clocks clocks_in(const result& reply) {
  node_clocks read;
  if (!reply) return read;
  const auto text = reply->data.view();
  const auto* const end = text.data() + text.size();
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): `end` bounds it
  const auto* const next = std::from_chars(text.data(), end, read.wall_ms).ptr;
  if (next != end) std::from_chars(next + 1, end, read.cluster_ms);
  return read;
}

}  // namespace troupe::groups
