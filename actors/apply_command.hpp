// apply_command: one command through whatever applies it: exceptions and refusals undone, commands
// of a session applied once (persistence/sessions.hpp), and messages between groups sent and
// received (channels/). Every processor, class or actor, applies through it, so that all replicas
// decide alike. Knows nothing of what commands mean.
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

/// Whether this entry of one command has a codec::channel_command.
bool is_channel_entry(const raft::entry& e);
/// For such an entry that an operator has skipped. A message in it counts as rejected with
/// `rejection`, or its sender would deliver it again. Any other command does nothing.
reply skip_channel_entry(const raft::entry& e, persistence::state_write& write,
                         const reply& rejection);

}  // namespace troupe::actors
