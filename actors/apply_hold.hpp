// apply_hold: the entry that a node temporarily cannot apply to a group's state, and what it
// waits for. Outlives restarts of the replica. Independent of how the entry is retried.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "raft/types.hpp"

namespace troupe::actors {

/// Thrown by `apply` if this program must neither apply nor reject an entry, because other replicas
/// may do the opposite. The node holds the entry back, and reports what().
class incompatible_program final : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

struct held_entry {
  raft::log_index index;
  std::string lacks;  ///< for messages: "memory or open files"
  /// Whether a snapshot from a node that has applied the entry helps. False for a full disk.
  bool can_be_given = true;
};

/// Thread-safe.
class apply_hold {
 public:
  void begin(held_entry at) {
    const std::lock_guard guard(mutex_);
    at_ = std::move(at);
    is_set_ = true;
  }
  /// Reports that all entries up to `index` are applied. True if that ends the hold.
  bool pass(raft::log_index index) {
    if (!is_set_) return false;
    const std::lock_guard guard(mutex_);
    if (!at_ || index < at_->index) return false;
    at_.reset();
    is_set_ = false;
    return true;
  }
  [[nodiscard]] std::optional<held_entry> now() const {
    if (!is_set_) return std::nullopt;
    const std::lock_guard guard(mutex_);
    return at_;
  }

 private:
  std::atomic<bool> is_set_{false};
  mutable std::mutex mutex_;
  std::optional<held_entry> at_;
};

}  // namespace troupe::actors
