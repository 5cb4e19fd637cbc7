// earlier_children: the children that a run has left unfinished at a restart. Their journal is
// gone, so each has a row until it ends, which lets a cancellation or termination still reach it.
// A strict run also has a row for each completed child in which something still runs.
// Below level 6 there are no rows. Independent of the run's language.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "durable/app_definition.hpp"

namespace troupe::durable {

/// What a parent needs to stop a child.
struct child_link {
  std::string_view type;
  std::string_view key;
  std::string id;  ///< of the request that started it: a tag, or in C++ a number
};

/// Which children are stopped.
enum class child_reach : std::uint8_t {
  unshielded,   ///< by a cancellation
  uncancelled,  ///< by a strict run that is undone
  all,          ///< by a termination
};

void keep_earlier_child(context_backend& backend, const child_link& child, bool may_be_cancelled);
/// For a child that has ended. Returns whether its parent has cancelled it, so that its failure
/// needs no report.
bool end_earlier_child(context_backend& backend, std::string_view id);
/// Calls `stop` for one batch of those that it has yet to reach. Returns whether more may remain.
bool stop_earlier_children(context_backend& backend, child_reach reach,
                           const std::function<void(const child_link&)>& stop);
/// Notes that this child is about to be stopped. Returns false if it has no row, or was stopped.
bool mark_as_stopped(context_backend& backend, const child_link& child);
[[nodiscard]] bool has_earlier_children(const context_backend& backend);
[[nodiscard]] bool has_stopped_children(const context_backend& backend);
/// The "TYPE/KEY" of any of them; empty if there is none.
[[nodiscard]] std::string any_earlier_child(const context_backend& backend);
void forget_earlier_children(context_backend& backend);

}  // namespace troupe::durable
