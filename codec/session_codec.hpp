// session_codec: what stands in front of a command that is sent in a session (Thesis §6.3). Part of
// the entry, and so of the replicated state. Knows nothing of how a session is kept.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"

namespace troupe::codec {

struct session_header {
  /// The session's id. 0 registers one, whose id is the entry's index, plus `sequence` at level 6.
  std::uint64_t client = 0;
  std::uint64_t sequence = 0;  ///< from 1; each command of the session has its own
  std::uint64_t acked = 0;     ///< the client has the answers of all sequences below this one
  std::uint64_t stamp_ms = 0;  ///< since 1970, by the leader that proposed the entry
  std::uint64_t ttl_ms = 0;    ///< when registering; in a command, 0 or session_in_order
  friend bool operator==(const session_header&, const session_header&) = default;
};

/// In a command's `ttl_ms`: apply it only after its predecessor. Entries below level 5 ignore it.
inline constexpr std::uint64_t session_in_order = 1;
/// The message of the `overloaded` error for such a command that arrives too early. Clients of
/// 0.6.0 compare it: do not change.
inline constexpr std::string_view session_out_of_order = "session: out of order";

/// In a registration's `acked`: asks for a session with reply slots, which is always in order and
/// may have this many unacknowledged commands. A group that grants it replies with this number, in
/// 8 big-endian bytes. Entries below feature::reply_slots ignore it, and their reply is empty.
inline constexpr std::uint64_t session_slots_max = 1024;
/// While its long unacknowledged replies have this many bytes, such a session's next command is
/// treated as too early. 64 replies of the greatest size fit, as in a session without slots.
inline constexpr std::uint64_t session_slot_bytes_max = 4U << 20U;

struct session_command {
  session_header header;
  raft::bytes command;  ///< points into the decoded buffer
};

/// A version byte, the five numbers in big-endian order, the command. On disk: do not change.
std::string encode_session(const session_header& header, std::string_view command);
raft::expected<session_command, decode_error> decode_session(const raft::bytes& data);
/// The same command with another stamp, and if it is a registration, with `id_offset` as its
/// `sequence`. `data` must be one that decodes.
raft::bytes stamped(const raft::bytes& data, std::uint64_t stamp_ms, std::uint64_t id_offset = 0);

}  // namespace troupe::codec
