// time_stamp: what the leader of a timed group puts in front of each command. Independent of where
// the time comes from. docs/specification/wire-format.md has the bytes.
#pragma once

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
};

struct stamped_command {
  stamped_kind kind = stamped_kind::command;
  std::uint64_t time_ms = 0;  ///< cluster time, since 1970
  raft::bytes command{};      ///< lies in the decoded buffer
};

raft::bytes encode_stamped(const stamped_command& stamped);
/// Nullopt if it is malformed.
std::optional<stamped_command> decode_stamped(const raft::bytes& data);

}  // namespace troupe::codec
