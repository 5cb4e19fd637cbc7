// memory_budget: the total memory used by all clients' requests and responses, its limit, and how
// tenants share it. Only counts bytes; independent of their content.
//
// Thread-safe and non-blocking. Small claims may use the whole budget, larger ones must leave 1/8
// free, so a few large or slow requests cannot lock out small ones.
//
// A claim that does not fit is still granted if another tenant holds more, and that tenant's
// connections are told to free as much. Until they have, or their writes have ended, the budget is
// overdrawn: by at most 1/8 and one claim, plus one small claim for each tenant. That tenant loses
// unfinished uploads, unread responses to reads, and native connections that have stalled for a
// second. Writes and gRPC clients keep their memory. Traffic between nodes does not count.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::actors {

struct resource_holder;

class memory_budget {
 public:
  /// The largest claim that counts as small.
  static constexpr std::uint64_t small_bytes_max = 64U << 10U;

  struct of_one_client {};

  explicit memory_budget(std::uint64_t bytes_max);
  /// Knows no tenants, and is never overdrawn.
  memory_budget(std::uint64_t bytes_max, of_one_client /*tag*/);
  ~memory_budget();
  memory_budget(const memory_budget&) = delete;
  memory_budget& operator=(const memory_budget&) = delete;

  [[nodiscard]] std::uint64_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] std::uint64_t used_bytes() const { return used_bytes_.load(); }
  /// A larger claim is never granted, however little is in use.
  [[nodiscard]] std::uint64_t claim_bytes_max() const {
    return std::max(large_bytes_max(), std::min(small_bytes_max, bytes_max_));
  }

 private:
  friend class memory_claim;
  friend class client_slot;
  struct tenants;

  [[nodiscard]] std::uint64_t large_bytes_max() const { return bytes_max_ - bytes_max_ / 8; }
  [[nodiscard]] std::uint64_t limit_for(bool is_small) const {
    return is_small ? bytes_max_ : large_bytes_max();
  }
  bool try_add(std::uint64_t bytes, bool is_small);
  bool try_overdraw(const resource_holder* asking, std::uint64_t bytes, bool is_small);
  /// After the holder's bytes or its tenant have changed.
  void relist(resource_holder& holder);

  const std::uint64_t bytes_max_;
  std::atomic<std::uint64_t> used_bytes_{0};
  const std::unique_ptr<tenants> tenants_;
};

/// A budget, and the connection that claims from it.
struct memory_source {
  // NOLINTNEXTLINE(google-explicit-constructor): a budget alone is a source without a tenant
  memory_source(memory_budget* of = nullptr, std::shared_ptr<resource_holder> by = {})
      : budget(of), holder(std::move(by)) {}

  memory_budget* budget;                    ///< null: nothing is counted
  std::shared_ptr<resource_holder> holder;  ///< null: the claims are never asked to give way
};

/// The share of the budget that one request, connection or response holds until it is destroyed.
/// The budget must outlive it. Not thread-safe.
class memory_claim {
 public:
  /// Without a budget: every request is granted and nothing is counted.
  memory_claim() = default;
  explicit memory_claim(memory_source from) : from_(std::move(from)) {}
  memory_claim(memory_claim&& other) noexcept;
  memory_claim& operator=(memory_claim&& other) noexcept;
  ~memory_claim() { hold(0); }

  /// Requests `bytes` in total. False if the budget is exhausted; the claim is then unchanged.
  [[nodiscard]] bool grow_to(std::uint64_t bytes);
  /// Counts memory that is already allocated, even beyond the limit.
  void hold(std::uint64_t bytes);
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  /// After the budget has counted them.
  void note(std::uint64_t bytes);

  memory_source from_;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::actors
