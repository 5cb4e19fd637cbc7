// request_codec: msgpack forms of what clients, and nodes that forward for clients, ask of a node,
// and of the replies. Knows nothing of who answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "codec/hello.hpp"
#include "codec/trace_context.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::codec {

/// Values are on the wire: never renumber.
enum class request_kind : std::uint8_t {
  propose = 1,          ///< data = command
  query = 2,            ///< linearizable; data = the processor's request
  query_local = 3,      ///< the asked node's own view
  transfer = 4,         ///< data = peer text; hands leadership of the group over
  members = 5,          ///< no group; reply data = encoded member_list
  change = 6,           ///< data = encoded membership_request
  propose_session = 8,  ///< data = session header and command (codec/session_codec.hpp)
  snapshot = 7,         ///< from nodes only; data = part of a snapshot (codec/snapshot_codec.hpp)
  service = 0,          ///< from nodes only; see request::service. On the wire it is a query_local
};

enum class service_kind : std::uint8_t {
  none,
  barrier,  ///< the read index of `group`; no data
  control,  ///< data = encoded group_control, whose id is all that another node gets of the group
  part,     ///< no group; data = whatever the component request::part takes
};

/// The request::part that ends a wait. Its data is the decimal ID of an earlier request on the same
/// connection. It needs feature::cancelled_waits.
inline constexpr std::string_view cancel_part = "#cancel";

inline constexpr std::size_t request_caller_bytes_max = 1'024;

/// On the wire, the fields from `after` to `is_for_channels` are spelled within `group`.
struct request {
  std::uint64_t id = 0;  ///< chosen by the sender; unique among its unanswered requests
  request_kind kind = request_kind::propose;
  std::string group;
  std::uint32_t timeout_ms = 0;  ///< what is left of the caller's time, > 0
  bool forwarded = false;        ///< sent by a node on behalf of a client: never forwarded again
  std::optional<raft::term> expected_term;
  raft::bytes data;
  std::optional<raft::log_index> after{};  ///< see query_options::after
  /// Only for a kind's group, whose name can be used again. None: whichever group has the name.
  raft::group_id group_id{};
  std::optional<trace_context> trace{};  ///< of a command, from nodes only
  service_kind service = service_kind::none;
  std::string part{};  ///< starts with '#'; see groups/tables/neighbours.hpp
  /// From nodes only: `data` is a list of channel commands (command_list.hpp), or a channel query.
  bool is_for_channels = false;
  /// Of a command, from nodes only: the client's account. It needs feature::channels.
  std::string caller{};
  friend bool operator==(const request&, const request&) = default;
};

constexpr bool is_command(const request& r) {
  return r.kind == request_kind::propose || r.kind == request_kind::propose_session;
}
/// Whether a lost request has an unknown outcome. A transfer is over when another node leads, so it
/// is as safe to repeat as a query.
constexpr bool changes_state(const request& r) {
  return is_command(r) || r.kind == request_kind::change;
}
/// Whether a client must not send it.
bool is_for_nodes(const request& r);

/// Sets `group` and `group_id` from a name or an exact name (codec/group_name.hpp).
void address_to(request& r, std::string_view group);
/// The reverse of address_to().
std::string exact_name_of(const request& r);

struct request_reply {
  std::uint64_t id = 0;
  error_code code = error_code::ok;
  std::string message;  ///< empty when ok
  std::string leader;   ///< peer address, with not_leader, when known
  raft::log_index index;
  raft::term term;
  raft::bytes data;
  error_reason reason = error_reason::unspecified;  ///< sent in place of `data`
  /// With a retriable code: the kind's group that has not applied the request, if the node knows
  /// it. Only set by decoding, because on the wire it is the quoted_group() in `message`.
  std::string group{};
  raft::group_id group_id{};
  friend bool operator==(const request_reply&, const request_reply&) = default;
};

struct member_address {
  raft::node_id id;
  std::string address;  ///< host:port
  friend bool operator==(const member_address&, const member_address&) = default;
};

/// Appended to `out`; a requests (replies) frame body is any number of these one after the other.
void append_request(const request& r, std::string& out);
void append_reply(const request_reply& r, std::string& out);
/// `data` fields point into `body`'s buffer.
raft::expected<std::vector<request>, decode_error> decode_requests(const raft::bytes& body);
raft::expected<std::vector<request_reply>, decode_error> decode_replies(const raft::bytes& body);

/// The answer to request_kind::members.
std::string encode_members(const std::vector<member_address>& members);

}  // namespace troupe::codec
