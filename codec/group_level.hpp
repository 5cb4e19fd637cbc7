// group_level: how far the members of a group have moved on from the first release, all together.
// A new form of an entry, a new message between members, a new rule for applying a command: each
// belongs to a level, and is used once the group's log says that all members know it. Knows nothing
// of who agrees, nor how.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::codec {

/// Each level allows what those before it do. Values are in logs and on the wire: never renumber.
enum class group_level : std::uint32_t {
  first = 0,   ///< as released first; no entry says so
  second = 1,  ///< see docs/wire-format.md
  third = 2,   ///< see docs/wire-format.md
};

constexpr group_level newest_group_level = group_level::third;

/// The data of a `level` entry, and of the record in a group's state.
struct agreement {
  group_level level = group_level::first;
  std::uint64_t lineage = 0;  ///< codec/lineage.hpp; the first one that is not 0 counts for good
  friend bool operator==(const agreement&, const agreement&) = default;
};

std::string encode_agreement(const agreement& a);
raft::expected<agreement, decode_error> decode_agreement(std::string_view record);

}  // namespace troupe::codec
