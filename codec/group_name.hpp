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

constexpr std::size_t group_key_bytes_max = 128;

/// Like a group's name, but not "cluster", which would give a group the directory's name.
bool is_valid_kind(std::string_view kind);

/// `KIND` if the name is `KIND:KEY`, with a key of 1 to 128 letters, digits, '.', '_' or '-'.
/// Otherwise empty. The name of a shard has this form too.
std::string_view kind_named_by(std::string_view name);

/// The error message for a request that names a kind where it needs a group.
std::string describe_bare_kind(const std::string& kind);

/// `NAME@ID`. The name of a kind's group can be used again after a removal, so nodes and clients
/// address a command by this exact name once they know which group it is for.
std::string exact_group_name(std::string_view name, raft::group_id id);

struct name_and_id {
  std::string_view name;
  raft::group_id id;  ///< none: the text was no exact name, and `name` is all of it
};
name_and_id split_exact_name(std::string_view text);

/// How the message of a retriable error names the group of a command that was not applied. Clients
/// depend on it: see docs/specification/wire-format.md.
std::string quoted_group(std::string_view exact_name);
/// The exact name of the group `name` that `message` quotes; empty if there is none.
std::string_view exact_name_quoted_in(std::string_view message, std::string_view name);

/// XXH64 with seed 0 of the name; never 0, and 1 for the directory. On disk: do not change. The
/// registry rejects a second name with the same id. Placed groups get random ids instead.
raft::group_id group_id_of(std::string_view name);

}  // namespace troupe::codec
