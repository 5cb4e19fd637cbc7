// group_problem: how the server interprets a replica's problems, whose types are in
// troupe/status.hpp. Independent of how faults are detected.
#pragma once

#include <string_view>

#include "troupe/status.hpp"

namespace troupe {

/// False if the replica serves as usual.
constexpr bool impairs_replica(problem_kind kind) {
  return kind != problem_kind::replies_differ && kind != problem_kind::faulty_query &&
         kind != problem_kind::data_differs;
}

/// The first sentence of a problem's message has this if the cause is a handler of an actor.
inline constexpr std::string_view handler_mark = " in handler ";

}  // namespace troupe
