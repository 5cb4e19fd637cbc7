// damage_watch: reports corruption of stored data once, whichever reader finds it first.
// Independent of how it is handled.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "persistence/status.hpp"

namespace troupe::persistence {

/// Thread-safe.
class damage_watch {
 public:
  using told = std::function<void(const status& damage)>;

  /// `report` may be empty. Called from any thread.
  explicit damage_watch(told report) : report_(std::move(report)) {}

  /// Ignores other kinds of failure.
  void note(const status& failure) {
    const bool is_damage = failure.code() == status_code::corrupt;
    if (is_damage && report_ && !is_reported_.exchange(true)) report_(failure);
  }

 private:
  const told report_;
  std::atomic<bool> is_reported_{false};
};

}  // namespace troupe::persistence
