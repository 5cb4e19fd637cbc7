// earlier_steps: the steps that a C++ run has left pending at a restart. Their journal is gone, so
// each has a row until its response arrives, which lets a cancellation or termination still reach
// an effect. Below level 5 there are no rows. Independent of the workflow's code.
#pragma once

#include <cstdint>

#include "durable/workflow/run_store.hpp"

namespace troupe::durable {

/// Call it before the journal is replaced.
void keep_earlier_steps(run_store& store);
/// For a response without a step in the journal. Returns whether the step has only waited for
/// another run, so that its failure needs no report.
bool end_earlier_step(run_store& store, std::uint64_t id);
/// Ends the retries of the earlier effects if the run is cancelled or terminated. It handles one
/// batch, and returns whether more may remain.
bool stop_earlier_effects(run_store& store, bool is_cancelled);
[[nodiscard]] bool has_earlier_effects(const run_store& store);

}  // namespace troupe::durable
