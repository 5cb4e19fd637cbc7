// session_errors: the errors that tell a client what has become of a command, as opposed to one
// attempt to send it. Independent of how a session is kept or retried.
//
// Clients of 0.6.0 compare these texts: do not change them.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "codec/reply_reasons.hpp"
#include "troupe/error.hpp"

namespace troupe::codec {

/// Starts the message that goes with error_reason::reply_lost.
inline constexpr std::string_view applied_without_reply = "the command was applied";

/// The message that goes with error_reason::unknown_session.
inline std::string unknown_session_message(std::uint64_t client) {
  return "session " + std::to_string(client) + " is not known, or no longer";
}

inline constexpr std::string_view stored_code_start = "session: stored code ";

/// The message with which a stored rejection is repeated. Its code on the wire is always `refused`:
/// a code such as no_leader would pass for the failure of an attempt, and be retried on the way.
inline std::string stored_rejection_message(error_code code, error_reason reason,
                                            const std::string& message) {
  const bool is_ambiguous = reason == error_reason::access_denied ||
                            reason_in_message(code, message) == error_reason::access_denied ||
                            message.starts_with(stored_code_start);
  if (code == error_code::refused && !is_ambiguous) return message;
  return std::string(stored_code_start) + std::to_string(static_cast<std::uint16_t>(code)) + ": " +
         message;
}

/// The processor's own error, if `received` has the message of a stored rejection with a code.
inline std::optional<error> stored_rejection_in(const error& received) {
  std::string_view rest = received.message;
  if (received.code != error_code::refused || !rest.starts_with(stored_code_start)) {
    return std::nullopt;
  }
  rest.remove_prefix(stored_code_start.size());
  std::uint16_t code = 0;
  const auto [end, problem] = std::from_chars(rest.data(), rest.data() + rest.size(), code);
  rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
  if (problem != std::errc{} || !rest.starts_with(": ")) return std::nullopt;
  return error{static_cast<error_code>(code), std::string(rest.substr(2)), {}, received.reason};
}

}  // namespace troupe::codec
