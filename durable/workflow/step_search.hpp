// step_search: questions about a journal's steps, which load only as many of them as they must.
#pragma once

#include <cstddef>

#include "durable/workflow/journal.hpp"

namespace troupe::durable {

/// 0 if there is none.
step_number first_pending_step(journal& of, const auto& is_wanted) {
  constexpr std::size_t batch_steps = 256;
  const auto& pending = of.totals().pending;
  for (auto batch = pending.first(batch_steps); !batch.empty();
       batch = pending.first(batch_steps, batch.back() + 1)) {
    for (const auto number : batch) {
      if (is_wanted(of.step(number))) return number;
    }
  }
  return 0;
}

/// Whether the function has got no further than a shield, or has unfinished work in one. A journal
/// does not record where a shield ends, so that counts until the next step.
inline bool is_in_shield(journal& of) {
  const auto last = of.totals().steps;
  if (last != 0 && of.step(last).has(record_flag::shielded)) return true;
  return first_pending_step(of, [](const journal_step& one) {
           return one.has(record_flag::shielded) && one.request.kind != step_kind::sleep &&
                  one.request.kind != step_kind::signal;
         }) != 0;
}

}  // namespace troupe::durable
