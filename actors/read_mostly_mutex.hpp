// read_mostly_mutex: a shared mutex for tables that every request reads and few change. A reader
// locks only its thread's stripe, so readers do not contend; a writer locks all stripes.
// Independent of the protected data.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <mutex>

namespace troupe::actors {

constexpr std::size_t stripe_count = 16;
/// Stripes are aligned to this, so that threads do not write to the same cache line.
constexpr std::size_t cache_line_bytes = 64;

/// Below stripe_count, and fixed for the calling thread. Threads take the stripes in turn.
inline std::size_t thread_stripe() {
  static std::atomic<std::size_t> threads{0};
  thread_local const auto stripe = threads++ % stripe_count;
  return stripe;
}

/// Not recursive, also for readers.
class read_mostly_mutex {
 public:
  void lock() {
    for (auto& each : stripes_) each.mutex.lock();
  }
  void unlock() {
    for (auto& each : stripes_) each.mutex.unlock();
  }
  void lock_shared() { stripes_[thread_stripe()].mutex.lock(); }
  void unlock_shared() { stripes_[thread_stripe()].mutex.unlock(); }

 private:
  struct alignas(cache_line_bytes) stripe {
    std::mutex mutex;
  };
  std::array<stripe, stripe_count> stripes_;
};

}  // namespace troupe::actors
