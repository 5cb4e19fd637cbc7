// control: a decision about how a group applies its commands. It is the data of a `control` entry,
// and the request that an operator's node sends to the node that acts on it. Independent of
// authorisation. control.cpp has the bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

/// Values are in logs and on the wire: never renumber.
enum class control_kind : std::uint8_t {
  activate = 1,  ///< later commands are applied with version `number`
  pin = 2,       ///< no version above `number` becomes active; 0 removes the pin
  skip = 3,      ///< the command at index `number` and `term` is not applied
  keep = 4,      ///< the other replicas are rebuilt from node `number`; never in a log
  // Of the next four, only set_aside is ever in a log.
  /// The command at index `number` and `term` is applied with the actors of `handlers` paused.
  /// Without handlers it is an operator's request, in which index 0 means a stuck query.
  set_aside = 5,
  halt = 6,            ///< stop in the handler that hangs there, and respond with a halt_reply
  rebuild = 7,         ///< a replica that is suspended there is rebuilt from another one
  reject_queries = 8,  ///< of the actors of `handlers`
  /// Changes nothing: each replica hashes its state as it is at this entry.
  compare = 9,
  /// The next command of a timed group gets cluster time, even if that is earlier.
  reset_time = 10,
};

/// A handler of a durable actor. The texts are percent-encoded, so that no key can add a word or a
/// line to a message. Both are empty if there is no handler.
struct handler_name {
  std::string actor{};  ///< TYPE/KEY
  std::string handler{};
  friend bool operator==(const handler_name&, const handler_name&) = default;
};

struct control {
  control_kind kind = control_kind::activate;
  std::uint64_t number = 0;
  raft::term term{};
  // From set_aside on, and for a skip outside a log.
  std::vector<handler_name> handlers{};
  bool is_forced = false;  ///< a member that has not halted does not prevent the decision
  friend bool operator==(const control&, const control&) = default;
};

/// Values are on the wire: never renumber.
enum class halt_outcome : std::uint8_t {
  elsewhere = 0,  ///< it has neither applied the entry nor stopped at it
  halted = 1,
  applied = 2,
  applied_but_faulty = 3,  ///< no replica can be rebuilt from it
};

struct halt_reply {
  halt_outcome outcome = halt_outcome::elsewhere;
  handler_name handler{};  ///< in which it has halted
  friend bool operator==(const halt_reply&, const halt_reply&) = default;
};

struct group_control {
  raft::group_id group;
  control wanted;
  friend bool operator==(const group_control&, const group_control&) = default;
};

std::string encode_control(const control& c);
raft::expected<control, decode_error> decode_control(std::string_view record);
std::string encode_group_control(const group_control& c);
raft::expected<group_control, decode_error> decode_group_control(std::string_view record);
std::string encode_halt_reply(const halt_reply& r);
raft::expected<halt_reply, decode_error> decode_halt_reply(std::string_view record);

}  // namespace troupe::codec
