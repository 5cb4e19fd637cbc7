// error: the ways a request to a group can fail. The codes are the same in C++, on the wire and in
// HTTP. Independent of how they are transported. The manual's tables are made from these comments.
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
  /// The group has no leader, or this node is not a member or does not run the app. If it persists,
  /// check the node's readiness.
  no_leader = 1,
  /// This node is not the leader. The error's `leader` has the leader's address.
  not_leader = 2,
  /// A limit is reached. Send fewer or smaller requests, and check the disk.
  overloaded = 3,
  /// The leader's term is not the expected one. Read again before retrying.
  term_mismatch = 4,
  /// The node or the client is stopping. Use another node.
  shutting_down = 5,
  /// The request could not be forwarded, or a query found no worker. Check the network between
  /// nodes, or the workers.
  unreachable = 6,
  /// A read missed its deadline, usually for lack of a leader or under overload. With `after`, the
  /// state may just not have changed.
  read_timed_out = 7,
  /// The leader's disk is full, or a voter's is nearly full and this group has grown most, or the
  /// group has reached its quota. Reads and deletions still work.
  disk_full = 8,

  // The request may have been applied: retry only if it is idempotent, or use a session.
  /// A write timed out, its node failed, or its response cannot be delivered. It may have been
  /// applied, or may still wait for a worker.
  outcome_unknown = 32,

  // Retrying the same request at once does not help.
  /// This node has no such group, or the cluster no such app. See `troupectl group list`.
  unknown_group = 64,
  /// The group has no such member. See `troupectl member list`.
  unknown_peer = 65,
  /// The text is neither a node ID nor a peer address.
  unparsable_peer = 66,
  /// The request is malformed. The message names the field and its limit.
  invalid_argument = 67,
  /// The request, or a query's response, exceeds the size in the message, so split it.
  too_large = 68,
  /// The processor or actor rejected the command or threw an exception, or the app is stopped; see
  /// the reason. A placement or membership change can also be refused.
  refused = 69,
  /// The node cannot read or write its disk. See its log.
  storage_failed = 70,
  /// Two processors have the same name, or a sign-up finds its name taken.
  duplicate_group = 71,
  /// A node returned with its old ID but without its data. Use `troupectl member replace`.
  wiped_node = 72,
  /// Another membership or leadership change, or a restore, is in progress. Try later.
  change_pending = 73,
  /// The learner is too far behind to vote. Try later.
  not_caught_up = 74,
  /// The group no longer knows the session. Open a new one.
  session_expired = 75,
  /// The events after a watch's cursor are no longer available. Read the actor again, and watch
  /// from the new cursor.
  cursor_expired = 76,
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
  unspecified = 0,  ///< any other error
  /// The handler rejected the request on purpose.
  rejected = 1,
  /// The handler threw an exception, broke a rule or crashed. Its changes are discarded. A repeat
  /// with the same idempotency key gets the same error. Only operators get the exception's text.
  handler_failed = 2,
  /// The app is being restored, or has not been started since. The code is `outcome_unknown` if the
  /// app has stored an earlier attempt of this call.
  app_stopped = 3,
  /// An operator purged the call, or deleted its actor, before it was handled.
  discarded = 4,
  /// No run has this key.
  run_not_found = 5,
  /// A run with this key was started with another input, is still being deleted, or has ended but
  /// still has a pending effect.
  run_exists = 6,
  /// The run has ended, and takes no more signals or commands.
  run_finished = 7,
  /// From a client's `result`: the run has failed, and the message is its error.
  run_failed = 8,
  /// A node has rejected a native client's credentials or permissions. No group has seen the
  /// request.
  access_denied = 9,
  /// With `outcome_unknown`: the command was applied, but its reply is too large to send or to
  /// keep.
  reply_lost = 10,
  /// A command of an ordered session has arrived before its predecessor, or before the group has
  /// room for its response. The session sends it again.
  out_of_order = 11,
  /// With `session_expired`: the group does not know the session. Without this reason, that code is
  /// the processor's own.
  unknown_session = 12,
  /// With `overloaded`: the cause is a pause, a limit of the app, or the caller's own waiting
  /// calls. Another node would not help.
  app_busy = 13,
  /// With `overloaded`: the shard cannot remember the calls of another client.
  too_many_callers = 14,
  /// A built-in processor cannot create something, such as a Nacos service, because it exists.
  exists = 15,
  /// What the command changes does not exist.
  not_found = 16,
  /// What the command removes still has contents.
  not_empty = 17,
  /// The request does not fit what is stored now. For example, a run's journal was replaced between
  /// two pages.
  conflict = 18,
  /// The processor does not have this operation, or the key-value store cannot read a record.
  unsupported = 19,
  /// With `disk_full`: the group has reached its size quota. With `overloaded`: the command timed
  /// out while it waited for earlier ones to show whether the group has.
  size_quota = 20,
  /// With `overloaded`: the group is over its write rate quota.
  rate_quota = 21,
  /// With `read_timed_out`: the state has not passed the index that a query has as `after`.
  unchanged = 22,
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
