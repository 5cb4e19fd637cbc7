// group_problem: a fault of one replica that an operator should know about, as status, readiness,
// metrics and `troupectl doctor` show it. Independent of how faults are detected.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "raft/types.hpp"

namespace troupe {

enum class problem_kind : std::uint8_t {
  not_founded,          ///< a new group waits until every node has its processor
  conflict,             ///< a peer contradicted this replica's log; the replica has stopped
  diverged,             ///< this replica's data differs from the majority's; it will be rebuilt
  no_majority,          ///< replicas differ and no majority agrees; the group has stopped
  replies_differ,       ///< replicas store the same data but return different responses
  suspended,            ///< applying the entry at `index` crashed the process repeatedly, or hung
  stuck,                ///< the processor does not return or reply
  unsupported_version,  ///< the processor does not support the group's active version
  unregistered,         ///< the node stores the group, but the program has no processor for it
  faulty_query,         ///< an actor's query crashed or hung, so the node rejects its queries
  data_differs,         ///< replicas differ, and it is unknown which is wrong; all keep serving
};

/// In the order of problem_kind. They appear in JSON and as metric labels: never rename.
inline constexpr std::array<std::string_view, 11> problem_names{
    "not_founded",    "conflict",     "diverged",    "no_majority",
    "replies_differ", "suspended",    "stuck",       "unsupported_version",
    "unregistered",   "faulty_query", "data_differs"};

constexpr std::string_view name_of(problem_kind kind) {
  return problem_names.at(static_cast<std::size_t>(kind));
}

/// False if the replica serves as usual.
constexpr bool impairs_replica(problem_kind kind) {
  return kind != problem_kind::replies_differ && kind != problem_kind::faulty_query &&
         kind != problem_kind::data_differs;
}

/// The first sentence of a problem's message has this if the cause is a handler of an actor.
inline constexpr std::string_view handler_mark = " in handler ";

struct group_problem {
  problem_kind kind = problem_kind::conflict;
  std::string message;      ///< the condition and the fix, without the group's name
  raft::log_index index{};  ///< of the entry concerned; none if there is no such entry
  raft::term term{};        ///< of that entry, if known
  friend bool operator==(const group_problem&, const group_problem&) = default;
};

/// Processor versions of a group.
struct group_versions {
  std::uint32_t active = 1;   ///< commands are applied with this one
  std::uint32_t lowest = 1;   ///< that this node's processor supports
  std::uint32_t highest = 1;  ///< that this node's processor supports
  std::uint32_t pinned = 0;   ///< no version above it becomes active; 0: not pinned
};

}  // namespace troupe
