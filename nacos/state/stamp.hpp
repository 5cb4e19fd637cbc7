// stamp: what the proposer of a command writes into it, so that apply needs neither clock nor
// chance: when, which request, from which node. nacos/behaviour#stamps. Knows nothing of commands.
#pragma once

#include <cstdint>

#include "processors/payload.hpp"
#include "raft/types.hpp"

namespace troupe::processors {

/// Beyond any calendar, and exact as a number in JSON.
constexpr std::uint64_t stamp_ms_max = std::uint64_t{1} << 53U;

struct stamp {
  std::uint64_t proposer_ms = 0;  ///< since the epoch
  std::uint64_t request_id = 0;   ///< unique on its node
  raft::node_id node;
  friend bool operator==(const stamp&, const stamp&) = default;
};

// In the log: an array of three, never change.
void fields(auto& f, is<stamp> auto& m) {
  f.tuple("stamp", 3);
  f("proposer_ms", m.proposer_ms, as::at_most{stamp_ms_max});
  f("request id", m.request_id);
  f("node id", m.node);
}

inline void write_stamp(payload_writer& w, const stamp& s) {
  w("stamp", s);
}

inline stamp read_stamp(payload_reader& r) {
  return r.read<stamp>();
}

}  // namespace troupe::processors
