// group_name: which names a group may have, and the id that stands for a name on the wire and on
// disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "raft/types.hpp"

namespace troupe::codec {

constexpr std::size_t group_name_bytes_max = 64;

/// A letter, then letters, digits, '_' or '-'; 1 to 64 bytes.
bool is_valid_group_name(std::string_view name);

/// The directory's group. No user's group can have this name.
inline constexpr std::string_view directory_group_name = "cluster:directory";
inline constexpr raft::group_id directory_group{1};

/// The group of one shard: `APP:SHARD`, or `APP` if the app has only one.
std::string shard_group_name(std::string_view app, std::uint32_t shard, std::uint32_t shard_count);

/// A part of a server, which only other nodes may ask. Names of groups cannot begin so.
inline bool names_a_part(std::string_view group) {
  return !group.empty() && group.front() == '#';
}

/// XXH64 with seed 0 of the name; never 0, and 1 for the directory. On disk: do not change. The
/// registry rejects a second name with the same id. The directory assigns the ids of shards.
raft::group_id group_id_of(std::string_view name);

}  // namespace troupe::codec
