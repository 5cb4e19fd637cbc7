// engine_choice: whether a version of a worker app gets live runs
// (docs/specification/worker-protocol.md#live-runs).
// Independent of how the stored schemas are read.
//
// A run that began on an SDK's own engine is an ordinary actor, and gets ordinary turns. Its steps
// are requests to the type NAME_step. To start a live child, it sends the request troupe_run_child
// with the input, whose response comes when the child ends. The message troupe_run_cancel with that
// request's tag cancels the child.
#pragma once

#include <cstdint>

#include "durable/protocol.hpp"
#include "durable/workers/registration.hpp"

namespace troupe::durable {

/// Whether it is above every stored version.
[[nodiscard]] bool is_new_version(std::uint32_t version, const versions_reply& all);

/// The engine belongs to a version, and every later version has it too.
[[nodiscard]] bool may_have_live_runs(std::uint32_t version, const versions_reply& all);

/// Whether it has workflows, but no live runs. The earlier engine only finishes the runs that it
/// has, so a new version with such a registration gets the error live_runs_required().
[[nodiscard]] bool needs_earlier_engine(const registration& app);
[[nodiscard]] error live_runs_required(const schema& described);

}  // namespace troupe::durable
