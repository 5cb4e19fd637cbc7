#include "actors/links/memory_budget.hpp"

#include <utility>

namespace troupe::actors {

bool memory_budget::try_add(std::uint64_t bytes, bool is_small) {
  const auto limit = is_small ? bytes_max_ : large_bytes_max();
  auto used = used_bytes_.load(std::memory_order_relaxed);
  do {
    // hold() may have pushed the usage beyond the limit.
    if (used > limit || bytes > limit - used) return false;
  } while (!used_bytes_.compare_exchange_weak(used, used + bytes, std::memory_order_relaxed));
  return true;
}

memory_claim::memory_claim(memory_claim&& other) noexcept
    : of_(other.of_), bytes_(std::exchange(other.bytes_, 0)) {}

memory_claim& memory_claim::operator=(memory_claim&& other) noexcept {
  if (this == &other) return *this;
  hold(0);
  of_ = other.of_;
  bytes_ = std::exchange(other.bytes_, 0);
  return *this;
}

bool memory_claim::grow_to(std::uint64_t bytes) {
  if (of_ == nullptr || bytes <= bytes_) return true;
  if (!of_->try_add(bytes - bytes_, bytes <= memory_budget::small_bytes_max)) return false;
  bytes_ = bytes;
  return true;
}

void memory_claim::hold(std::uint64_t bytes) {
  if (of_ == nullptr || bytes == bytes_) return;
  // Modulo 2^64, so this also handles a decrease.
  of_->used_bytes_.fetch_add(bytes - bytes_, std::memory_order_relaxed);
  bytes_ = bytes;
}

}  // namespace troupe::actors
