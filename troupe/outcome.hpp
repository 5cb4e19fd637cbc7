// outcome: the results of durable actors' handlers, as handlers return them and as callers and
// other actors receive them. Independent of how they are transported.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe {

/// A T or an error. Test it like a pointer, then read `*r`, `r->field` or `r.error()`.
template <class T>
using outcome = raft::expected<T, error>;

/// Return this from a handler whose result is an outcome<T>. It discards everything that the
/// handler did, and the caller gets error_code::refused with this message.
inline raft::unexpected<error> reject(std::string why) {
  return raft::unexpected(error{error_code::refused, std::move(why), {}});
}

/// Identifies a request or an effect within its app. It may be stored in a field.
using request_id = std::uint64_t;

/// The message that an actor receives for context::request() or context::effect(). T is the result
/// type of the handler that ran, without outcome<>; it may be void.
template <class T>
struct response_of : outcome<T> {
  using result_type = T;
  request_id id = 0;  ///< what request() or effect() returned
};

/// Wall-clock time in milliseconds.
using time_point = std::chrono::sys_time<std::chrono::milliseconds>;

/// The messages of an actor type: `using api = troupe::list<place, pay>;`.
template <class... Messages>
struct list {};

}  // namespace troupe
