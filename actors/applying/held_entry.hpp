// held_entry: the entry that a node temporarily cannot apply to a group's state, what it waits for,
// and when it is tried again. The replica's apply_monitor keeps it across restarts of the replica.
// Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "actors/applying/fault_log.hpp"
#include "actors/result.hpp"

namespace troupe::actors {

struct held_entry {
  entry_id at{};                ///< the first entry of the batch that has failed
  raft::log_index batch_end{};  ///< entries up to here are tried one at a time
  std::string lacks{};          ///< for messages: "memory or open files"
  /// Whether a snapshot from a node that has applied the entry helps. False for a full disk.
  bool can_be_given = true;
  bool is_skippable = false;  ///< it is a command, and memory or open files were short
  std::uint32_t attempts = 1;
  clock::time_point since{};  ///< the start of the first attempt
  clock::time_point failed_at{};
  clock::time_point retry_at{};
  bool is_halted = false;      ///< by an operator who wants to skip it
  bool is_committing = false;  ///< an attempt has succeeded so far

  /// The first attempt may have been a batch in which another command was at fault, and a brief
  /// shortage may be another group's doing.
  [[nodiscard]] bool keeps_failing() const {
    return is_skippable && attempts > 1 && failed_at - since >= std::chrono::seconds{2};
  }

  /// An attempt that takes long may hold the memory that all other groups need for that long. So
  /// its share of the time halves with each failure, while a quick one is repeated every second.
  [[nodiscard]] clock::duration pause_after(clock::duration attempt_took) const {
    using namespace std::chrono_literals;
    const auto factor = 1 << std::min(attempts, 8U);
    const auto pause_min = std::min<clock::duration>(10ms * factor, 1s);
    if (!is_skippable) return pause_min;
    return std::clamp<clock::duration>(attempt_took * factor, pause_min, 5min);
  }
};

}  // namespace troupe::actors
