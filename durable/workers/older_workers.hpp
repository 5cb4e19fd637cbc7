// older_workers: decides what a worker that is older than the app's newest version may see of a
// live run; see durable/workflow/held_runs.hpp. Independent of leases.
//
// A worker is too old if its version is below the run's, or if it lacks a field or enum value that
// is set in the input or a signal. After going back, the results of calls and children count too,
// as does a `json` value that does not fit the worker's JSON Schema (encoding/json_shapes.hpp).
#pragma once

#include <optional>

#include "durable/encoding/schema.hpp"
#include "durable/turns.hpp"
#include "durable/workers/registration.hpp"

namespace troupe::durable {

/// Whether `read` is the turn of a run that may be too new for a worker with this schema.
bool may_be_too_new(const schema& worker, const turn& read);

/// For such a turn. Nullopt if the run needs a later version.
///
/// An owner with attempts always gets its turn, or it could not report them. A record that it must
/// not see is replaced by `resume`, after which it lets its attempts end and releases the run.
std::optional<turn> turn_for_older_worker(const registration& app, turn read);

}  // namespace troupe::durable
