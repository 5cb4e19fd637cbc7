// command_pause: while it exists, a replica appends no commands, as if its group were closed
// (closure.hpp). A restore needs that for the accounts of a group that it cannot close, such as one
// with a single voter. Independent of why. Thread-safe.
//
// It only keeps writers from delaying the restore: prepared_state.hpp protects their writes. So it
// is not stored, and one replica per process can be paused at a time.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "groups/tables/local_groups.hpp"

namespace troupe::groups {

class command_pause {
 public:
  /// Null: it pauses nothing.
  explicit command_pause(std::shared_ptr<const group_entry> replica)
      : replica_(std::move(replica)) {
    const group_entry* none = nullptr;
    paused().compare_exchange_strong(none, replica_.get());
  }
  ~command_pause() {
    const auto* own = replica_.get();
    paused().compare_exchange_strong(own, nullptr);
  }
  command_pause(const command_pause&) = delete;
  command_pause& operator=(const command_pause&) = delete;

  [[nodiscard]] static bool holds(const group_entry* replica) {
    return replica != nullptr && paused().load(std::memory_order_relaxed) == replica;
  }

 private:
  static std::atomic<const group_entry*>& paused() {
    static std::atomic<const group_entry*> replica{nullptr};
    return replica;
  }

  const std::shared_ptr<const group_entry> replica_;
};

}  // namespace troupe::groups
