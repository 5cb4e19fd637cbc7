#include "actors/links/memory_budget.hpp"

#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/links/holder_table.hpp"

namespace troupe::actors {

struct memory_budget::tenants {
  using notice = std::function<void(shortage)>;

  /// Chooses connections of `tenant` that together hold `bytes`, as far as it has any to close.
  std::vector<notice> choose(tenant_key tenant, std::uint64_t bytes) {
    constexpr std::size_t notices_max = 64;
    std::vector<notice> notices;
    std::vector<const resource_holder*> chosen;
    for (std::uint64_t freed = 0; freed < bytes && notices.size() < notices_max;) {
      auto* const holder = table.cheapest(tenant, connection_activity::attached);
      if (holder == nullptr || std::ranges::contains(chosen, holder)) break;
      holder->since = resource_holder::clock::now();  // so that another is next
      freed += holder->memory_bytes;
      chosen.push_back(holder);
      notices.push_back(holder->give_way);
    }
    return notices;
  }

  std::mutex mutex;
  holder_table table;
};

memory_budget::memory_budget(std::uint64_t bytes_max)
    : bytes_max_(bytes_max), tenants_(std::make_unique<tenants>()) {}

memory_budget::memory_budget(std::uint64_t bytes_max, of_one_client /*tag*/)
    : bytes_max_(bytes_max) {}

memory_budget::~memory_budget() = default;

bool memory_budget::try_add(std::uint64_t bytes, bool is_small) {
  const auto limit = limit_for(is_small);
  auto used = used_bytes_.load(std::memory_order_relaxed);
  do {
    // hold() may have pushed the usage beyond the limit.
    if (used > limit || bytes > limit - used) return false;
  } while (!used_bytes_.compare_exchange_weak(used, used + bytes, std::memory_order_relaxed));
  return true;
}

bool memory_budget::try_overdraw(const resource_holder* asking, std::uint64_t bytes,
                                 bool is_small) {
  if (!tenants_ || asking == nullptr) return false;
  std::unique_lock lock(tenants_->mutex);
  const auto tenant = asking->tenant();
  const auto larger = tenants_->table.gives_way_to(tenant, bytes);
  if (!larger) return false;
  const auto notices = tenants_->choose(*larger, bytes);
  // The responses to writes may have overdrawn the budget by any amount, and cannot be dropped.
  const auto held = std::max<std::uint64_t>(tenants_->table.held_by(tenant), asking->memory_bytes);
  const bool is_granted =
      held + bytes <= small_bytes_max || used_bytes_ <= limit_for(is_small) + (bytes_max_ / 8);
  if (is_granted) used_bytes_ += bytes;
  lock.unlock();
  for (const auto& tell : notices) tell(shortage::memory);
  return is_granted;
}

void memory_budget::relist(resource_holder& holder) {
  if (!tenants_) return;
  // Far from the limit, claims need no lock. So little memory cannot distort the shares.
  if (!holder.is_memory_listed && (holder.memory_bytes == 0 || used_bytes_ < bytes_max_ / 8)) {
    return;
  }
  const std::lock_guard lock(tenants_->mutex);
  // Before the bytes are read, so that a thread which changes them later comes here too.
  holder.is_memory_listed = true;
  const auto bytes = holder.memory_bytes.load();
  tenants_->table.set(holder, holder.tenant(), bytes);
  if (bytes == 0) holder.is_memory_listed = false;
}

memory_claim::memory_claim(memory_claim&& other) noexcept
    // NOLINTNEXTLINE(performance-move-constructor-init): `other` may claim again from its source
    : from_(other.from_), bytes_(std::exchange(other.bytes_, 0)) {}

memory_claim& memory_claim::operator=(memory_claim&& other) noexcept {
  if (this == &other) return *this;
  hold(0);
  from_ = other.from_;
  bytes_ = std::exchange(other.bytes_, 0);
  return *this;
}

bool memory_claim::grow_to(std::uint64_t bytes) {
  auto* const budget = from_.budget;
  if (budget == nullptr || bytes <= bytes_) return true;
  if (bytes > budget->claim_bytes_max()) return false;
  const auto more = bytes - bytes_;
  const bool is_small = bytes <= memory_budget::small_bytes_max;
  if (!budget->try_add(more, is_small) &&
      !budget->try_overdraw(from_.holder.get(), more, is_small)) {
    return false;
  }
  note(bytes);
  return true;
}

void memory_claim::hold(std::uint64_t bytes) {
  if (from_.budget == nullptr || bytes == bytes_) return;
  // Modulo 2^64, so this also handles a decrease.
  from_.budget->used_bytes_.fetch_add(bytes - bytes_, std::memory_order_relaxed);
  note(bytes);
}

void memory_claim::note(std::uint64_t bytes) {
  const auto change = bytes - bytes_;
  bytes_ = bytes;
  if (!from_.holder) return;
  from_.holder->memory_bytes += change;
  from_.budget->relist(*from_.holder);
}

}  // namespace troupe::actors
