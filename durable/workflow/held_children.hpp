// held_children: the completed children that a strict run may still have to undo, and in which
// nothing runs any more. Each has a row until the run releases it, so that it can expire.
// Independent of the run's language. From level 7.
//
//   bound   the steps of one journal, plus those of earlier ones that are being released
#pragma once

#include <functional>
#include <string_view>

#include "durable/workflow/earlier_children.hpp"
#include "durable/workflow/journal.hpp"

namespace troupe::durable {

/// `of` is the header of the journal that has the child's step.
void hold_child(context_backend& backend, const journal_header& of, const child_link& child);
/// For a child that is asked to undo itself, and so needs no other message.
void forget_child(context_backend& backend, const journal_header& of, std::string_view id);
[[nodiscard]] bool has_held_children(const context_backend& backend);
/// Calls `release` for one batch, but not for the children of `kept`, which may be null. Returns
/// whether more may remain.
bool release_children(context_backend& backend, const journal_header* kept,
                      const std::function<void(const child_link&)>& release);

}  // namespace troupe::durable
