// group_level: the feature level that all members of a group support. Each new entry format, Raft
// message or rule for applying a command belongs to a level, and is used once the group's log
// records that all members support it. Independent of how the level is raised.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::codec {

/// Each level includes the earlier ones. Values are in logs and on the wire: never renumber.
enum class group_level : std::uint32_t {
  level_0 = 0,  ///< has no entry; codec/feature.hpp describes the others
  level_1 = 1,
  level_2 = 2,
  level_3 = 3,
  level_4 = 4,
  level_5 = 5,
  level_6 = 6,
  level_7 = 7,
  level_8 = 8,
};

constexpr group_level newest_group_level = group_level::level_8;
/// The level of the previous release. A running cluster has at least this one, so only the code
/// that interprets stored entries and rows asks for a feature up to it. Each release raises it.
constexpr group_level oldest_live_level = group_level::level_7;

/// The data of a `level` entry, and of the record in a group's state.
struct agreement {
  group_level level = group_level::level_0;
  std::uint64_t lineage = 0;  ///< codec/lineage.hpp; the first nonzero value is permanent
  friend bool operator==(const agreement&, const agreement&) = default;
};

std::string encode_agreement(const agreement& a);
raft::expected<agreement, decode_error> decode_agreement(std::string_view record);

}  // namespace troupe::codec
