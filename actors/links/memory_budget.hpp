// memory_budget: the total memory used by all clients' requests and responses, and its limit. Only
// counts bytes; independent of their content.
//
// Thread-safe and non-blocking. Small claims may use the whole budget, larger ones must leave 1/8
// free, so a few large or slow requests cannot lock out small ones.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace troupe::actors {

class memory_budget {
 public:
  /// The largest claim that counts as small.
  static constexpr std::uint64_t small_bytes_max = 64U << 10U;

  explicit memory_budget(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  [[nodiscard]] std::uint64_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] std::uint64_t used_bytes() const { return used_bytes_.load(); }
  /// A larger claim is never granted, however little is in use.
  [[nodiscard]] std::uint64_t claim_bytes_max() const {
    return std::max(large_bytes_max(), std::min(small_bytes_max, bytes_max_));
  }

 private:
  friend class memory_claim;

  [[nodiscard]] std::uint64_t large_bytes_max() const { return bytes_max_ - bytes_max_ / 8; }
  bool try_add(std::uint64_t bytes, bool is_small);

  const std::uint64_t bytes_max_;
  std::atomic<std::uint64_t> used_bytes_{0};
};

/// The share of the budget that one request, connection or response holds until it is destroyed.
/// The budget must outlive it. Not thread-safe.
class memory_claim {
 public:
  /// Without a budget: every request is granted and nothing is counted.
  memory_claim() = default;
  explicit memory_claim(memory_budget* of) : of_(of) {}
  memory_claim(memory_claim&& other) noexcept;
  memory_claim& operator=(memory_claim&& other) noexcept;
  ~memory_claim() { hold(0); }

  /// Requests `bytes` in total. False if the budget is exhausted; the claim is then unchanged.
  [[nodiscard]] bool grow_to(std::uint64_t bytes);
  /// Counts memory that is already allocated, even beyond the limit.
  void hold(std::uint64_t bytes);
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  memory_budget* of_ = nullptr;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::actors
