// time_stamp: what a leader puts in front of a command in an entry of type `timed`: the time, the
// caller, and whether it is a channel command. Independent of where these come from.
// time_stamp.cpp has the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "raft/bytes.hpp"

namespace troupe::codec {

/// Values are in logs and on the wire: never renumber.
enum class stamped_kind : std::uint8_t {
  command = 1,
  session_command = 2,  ///< a session header follows
  expiry = 3,           ///< nothing follows
  channel = 4,          ///< a channel_command follows; needs feature::channels
};

struct stamped_command {
  stamped_kind kind = stamped_kind::command;
  std::uint64_t time_ms = 0;  ///< cluster time, since 1970; 0 if the group is not timed
  raft::bytes command{};      ///< lies in the decoded buffer
  /// The client's account. Only for the first two kinds, and it needs feature::channels.
  std::string_view caller{};
  /// Only for `channel`. A shard keeps its own time, so this one does not advance the group's.
  bool is_for_shard = false;
};

constexpr std::size_t caller_bytes_max = 0xffff;

raft::bytes encode_stamped(const stamped_command& stamped);
/// Nullopt if it is malformed.
std::optional<stamped_command> decode_stamped(const raft::bytes& data);

}  // namespace troupe::codec
