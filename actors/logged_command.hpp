// logged_command: a command as the log has it, on its way to apply_command(), which unwraps its
// `data` for the processor. Independent of what the command means.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "codec/group_level.hpp"
#include "raft/entry.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

struct logged_command : command {
  /// It takes no plain command alone, which would lose the other two fields.
  logged_command(command wrapped, raft::entry_type its_type,
                 codec::group_level its_level = codec::newest_group_level)
      : command(std::move(wrapped)), type(its_type), level(its_level) {}

  raft::entry_type type;     ///< session: `data` starts with a session header; timed: with the time
  codec::group_level level;  ///< see codec/applied_level.hpp
  /// Set if an operator has skipped it: the processor gets what this makes of the unwrapped data.
  std::shared_ptr<const std::function<raft::bytes(const raft::bytes&)>> mark_skipped;
};

}  // namespace troupe::actors
