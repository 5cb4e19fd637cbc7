// earlier_children: the children that a run has left unfinished at a restart. Their journal is
// gone, so each has a row until it ends, which lets a cancellation or termination still reach it.
// Below level 6 there are no rows. Independent of the run's language.
#pragma once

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

void keep_earlier_child(context_backend& backend, const child_link& child, bool may_be_cancelled);
/// For a child that has ended. Returns whether its parent has cancelled it, so that its failure
/// needs no report.
bool end_earlier_child(context_backend& backend, std::string_view id);
/// Calls `stop` for one batch of those that a termination, or else a cancellation, has yet to
/// reach. Returns whether more may remain.
bool stop_earlier_children(context_backend& backend, bool terminates,
                           const std::function<void(const child_link&)>& stop);
[[nodiscard]] bool has_earlier_children(const context_backend& backend);
void forget_earlier_children(context_backend& backend);

}  // namespace troupe::durable
