// owned_lock: the rules for one lock that is held by a named owner: reentry, renewal and the queue
// of waiting owners. Independent of storage and connections. nacos/behaviour#locks.
//
// A released lock is reserved for the first waiting owner, which must acquire it in time. An
// expired hold or reservation frees the lock and clears its queue. Waiting clients are then
// notified and queue again, so any number of dead clients delay the others only once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/state/locks/lock_messages.hpp"

namespace troupe::processors::locks {

// Used in apply: changing them needs a feature level.
constexpr std::uint64_t reserved_ms = 2'000;
/// Further owners are not queued, and compete for the lock once it is free.
constexpr std::size_t queued_owners_max = 256;

struct queued_owner {
  std::string_view owner;
  std::uint64_t until_ms = 0;
};

/// Strings point into the stored record or the last command.
struct owned_lock {
  std::uint64_t until_ms = 0;
  std::string_view owner;  ///< empty: free
  std::uint32_t holds = 0;
  std::uint64_t fence = 0;
  std::vector<queued_owner> queue;  ///< oldest first

  [[nodiscard]] bool is_reserved() const { return !owner.empty() && holds == 0; }
  [[nodiscard]] availability availability_at(std::uint64_t now_ms) const;
  /// Increments `last_fence` if the lock gets a new holder.
  owned_reply perform(const owned_command& c, std::uint64_t& last_fence);

 private:
  owned_reply take(const owned_command& c, std::uint64_t& last_fence);
  std::uint32_t enqueue(const owned_command& c);
  void pass_on(std::uint64_t now_ms);
};

/// The record does not include `until_ms`.
std::string encode(const owned_lock& lock);
/// An unreadable record yields a lock without an owner.
owned_lock decode_owned_lock(std::uint64_t until_ms, std::string_view record);

}  // namespace troupe::processors::locks
