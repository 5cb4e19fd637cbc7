// unnamed_group: the placeholder name of a stored group whose real name is unknown, because the
// program that wrote it recorded only its id. Independent of storage.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "codec/group_name.hpp"

namespace troupe::codec {

/// In backups: do not change.
inline constexpr std::string_view unnamed_prefix = "unnamed-";

/// "unnamed-" and the id as 16 hexadecimal digits: a valid group name.
std::string unnamed_group(raft::group_id id);

/// The id of the group that a real name or a placeholder refers to.
inline raft::group_id stored_id_of(std::string_view name) {
  if (name.starts_with(unnamed_prefix)) {
    std::uint64_t id = 0;
    const auto digits = name.substr(unnamed_prefix.size());
    const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), id, 16);
    const bool is_id = read.ec == std::errc{} && id != 0;
    if (is_id && unnamed_group(raft::group_id{id}) == name) return raft::group_id{id};
  }
  return group_id_of(name);
}

}  // namespace troupe::codec
