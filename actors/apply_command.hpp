// apply_command: one command through whatever applies it: exceptions and refusals undone, commands
// of a session applied once (persistence/sessions.hpp). Every processor, class or actor, applies
// through it, so that all replicas decide alike. Knows nothing of what commands mean.
#pragma once

#include <functional>

#include "actors/logged_command.hpp"
#include "persistence/group_state.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

using command_applier = std::function<reply(const command&, persistence::state_batch&)>;

/// What `apply` throws becomes a refusal, the same on every node. Not so what tells only of this
/// node: std::bad_alloc, and std::system_error for want of memory or descriptors. Then the whole
/// batch can no longer be committed: commit() answers `lacking`, and the commands come again.
/// incompatible_program (apply_hold.hpp) does the same with `held`.
reply apply_command(const logged_command& c, persistence::state_write& write,
                    const command_applier& apply);

}  // namespace troupe::actors
