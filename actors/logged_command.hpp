// logged_command: a command as the log has it, on its way to apply_command(), which unwraps its
// `data` for the processor. Independent of what the command means.
#pragma once

#include "codec/group_level.hpp"
#include "raft/entry.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

struct logged_command : command {
  /// session: `data` starts with a session header. timed: it starts with the time.
  raft::entry_type type = raft::entry_type::data;
  codec::group_level level = codec::newest_group_level;  ///< see codec/applied_level.hpp
};

}  // namespace troupe::actors
