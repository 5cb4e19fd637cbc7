// error: the ways a request to a group can fail. The codes are the same in C++, on the wire and in
// HTTP. Independent of how they are transported.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace troupe {

/// The values are part of the wire format: never renumber them.
enum class error_code : std::uint16_t {
  ok = 0,
  // The request was not applied, so it is safe to retry.
  no_leader = 1,       ///< the group currently has no leader
  not_leader = 2,      ///< the node is not the leader; error::leader has the leader's address
  overloaded = 3,      ///< a queue or byte limit was reached
  term_mismatch = 4,   ///< the leader's term is not propose_options::expected_term
  shutting_down = 5,   ///< the node or client is stopping
  unreachable = 6,     ///< the node that had to handle the request could not be reached
  read_timed_out = 7,  ///< a query did not complete in time
  disk_full = 8,       ///< the leader's disk or the group's quota is full; reads still work
  // The request may have been applied: retry only if it is idempotent, or use a session.
  outcome_unknown = 32,  ///< the request timed out, or the node that held it failed
  // Retrying the same request at once does not help.
  unknown_group = 64,     ///< no group has this name
  unknown_peer = 65,      ///< the node is not a member of the group
  unparsable_peer = 66,   ///< the text is neither a node ID nor a peer address
  invalid_argument = 67,  ///< the request is malformed; the message names the field and its limit
  too_large = 68,         ///< the request exceeds a byte limit, which the message names
  refused = 69,           ///< the processor rejected the request or threw an exception
  storage_failed = 70,    ///< the node cannot read or write its disk
  duplicate_group = 71,   ///< a processor with this group name is already registered
  wiped_node = 72,        ///< a node returned with its old ID but without its data
  change_pending = 73,    ///< another membership change is not committed yet; try again later
  not_caught_up = 74,     ///< the learner is too far behind to become a voter
  session_expired = 75,   ///< the session is unknown or has expired
  cursor_expired = 76,    ///< a watch cannot continue: events after its cursor are gone
};

/// The code as it appears in JSON and logs, such as "not_leader". Empty for an unknown value.
std::string_view name_of(error_code code);

/// True if the request was not applied and a later attempt may succeed.
constexpr bool is_retriable(error_code code) {
  return code >= error_code::no_leader && code <= error_code::disk_full &&
         code != error_code::term_mismatch;
}

/// True if the node is out of capacity. An immediate retry would add to the load, so Troupe does
/// not retry these errors itself: the caller should back off.
constexpr bool is_full(error_code code) {
  return code == error_code::overloaded || code == error_code::disk_full;
}

/// Distinguishes errors with one code. The values are stored and on the wire: never renumber them.
enum class error_reason : std::uint8_t {
  unspecified = 0,        ///< any other error
  rejected = 1,           ///< the handler rejected the request on purpose
  handler_failed = 2,     ///< the handler threw, broke a rule, or crashed its workers
  app_stopped = 3,        ///< the app is being restored, or has not been started since
  discarded = 4,          ///< an operator removed the call before it was handled
  run_not_found = 5,      ///< no run has this key
  run_exists = 6,         ///< a run with this key was started with another input
  run_finished = 7,       ///< the run takes no more commands
  run_failed = 8,         ///< the run whose result was requested has failed
  access_denied = 9,      ///< the node has checked the client's permission, and asked no group
  reply_lost = 10,        ///< the command was applied, but no retry can get its reply
  out_of_order = 11,      ///< an ordered session's command arrived before its predecessor
  unknown_session = 12,   ///< the group does not know the session, or no longer
  app_busy = 13,          ///< a pause or a limit of the app or the caller, and not of the node
  too_many_callers = 14,  ///< the shard cannot remember the calls of another client
  exists = 15,            ///< what the command creates exists already
  not_found = 16,         ///< what the command changes does not exist
  not_empty = 17,         ///< what the command removes still has contents
  conflict = 18,          ///< the request does not fit what is stored now
  unsupported = 19,       ///< the group's processor does not have this operation
  size_quota = 20,        ///< with disk_full: the group has reached the size of its quota
  rate_quota = 21,        ///< with overloaded: the group writes faster than its quota allows
  unchanged = 22,         ///< with read_timed_out: the state has not passed query_options::after
};

/// The reason as it appears in JSON, such as "app_stopped". Empty if it is unspecified or unknown.
std::string_view name_of(error_reason reason);

/// A function that returns an `error` reports success as error_code::ok.
struct error {
  error_code code = error_code::ok;
  std::string message;  ///< for people; programs should test `code` and `reason`
  std::string leader;   ///< the leader's peer address as host:port, if known
  error_reason reason = error_reason::unspecified;

  /// For `auto [code, message, leader] = failure;`, as are the specializations below.
  template <std::size_t Index, class Error>
    requires std::is_same_v<std::remove_cvref_t<Error>, error>
  friend constexpr auto&& get(Error&& from) {
    constexpr std::tuple members{&error::code, &error::message, &error::leader};
    return std::forward<Error>(from).*std::get<Index>(members);
  }
};

/// Reading the value of a failed result calls this. It throws an exception that names the error.
[[gnu::cold]] void report_missing_value(const error& why);

// These are templates so that a program's own operators take precedence.

/// Prints the name, or the number of an unknown code.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             error_code code) {
  const auto name = name_of(code);
  return name.empty() ? out << static_cast<int>(code) : out << name;
}

/// Prints the name, or the number of an unknown reason.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             error_reason reason) {
  const auto name = reason == error_reason::unspecified ? "unspecified" : name_of(reason);
  return name.empty() ? out << static_cast<int>(reason) : out << name;
}

/// Prints the code and the message, as in "refused: not enough bolts".
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const error& failure) {
  return out << failure.code << (failure.message.empty() ? "" : ": ") << failure.message;
}

}  // namespace troupe

template <>
struct std::tuple_size<troupe::error> : std::integral_constant<std::size_t, 3> {};
template <std::size_t Index>
struct std::tuple_element<Index, troupe::error>
    : std::conditional<Index == 0, troupe::error_code, std::string> {};
