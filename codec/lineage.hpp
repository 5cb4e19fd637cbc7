// lineage: the cluster ID, a random number that a group commits once and never changes. Two
// clusters may have the same name and groups, but their IDs differ. Independent of its users.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

struct lineage {
  raft::group_id group;
  std::uint64_t number = 0;  ///< 0: the group has none yet

  [[nodiscard]] bool is_none() const { return number == 0; }
  friend bool operator==(const lineage&, const lineage&) = default;
};

/// The stored form; see docs/specification/disk-format.md.
std::string encode_lineage(const lineage& l);
raft::expected<lineage, decode_error> decode_lineage(std::string_view record);

}  // namespace troupe::codec
