// lock_waiters: this node's clients that wait for a lock, and their notifications. The lock group
// decides who is next. Independent of how it is queried. nacos/behaviour#locks.
//
// Thread-safe. Limit: waiters_max; further waits are rejected.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "nacos/grpc/requests/session.hpp"
#include "nacos/state/locks/lock_messages.hpp"

namespace troupe::grpc {

class lock_waiters {
 public:
  using lock_name = processors::locks::owned_name;

  static constexpr std::size_t waiters_max = 20'000;
  /// A Java client loses a notification that arrives just before it starts to wait.
  static constexpr std::uint64_t repeated_after_ms = 300;

  /// Replaces an earlier wait of this owner. Returns false at the limit.
  bool add(const lock_name& lock, const std::string& owner, const session_ptr& who,
           std::uint64_t until_ms);
  void remove(const lock_name& lock, const std::string& owner);

  /// The locks to query next: at most queried_locks_max, in rotation. Drops their ended waits.
  std::vector<lock_name> next_locks(std::uint64_t now_ms);
  /// Notifies the clients that could acquire the lock.
  void notify(const lock_name& lock, const processors::locks::availability& state,
              std::uint64_t now_ms);

 private:
  struct waiter {
    std::weak_ptr<session> who;
    std::uint64_t until_ms = 0;
    std::uint64_t quiet_until_ms = 0;
  };

  std::mutex mutex_;
  std::map<lock_name, std::map<std::string, waiter, std::less<>>> locks_;  ///< by owner
  std::size_t size_ = 0;
  lock_name next_;  ///< where next_locks() continues
};

}  // namespace troupe::grpc
