// fair_shares: how much each tenant holds of a limited resource, and which tenant gives way once
// the limit is reached: the one that holds the most. Below the limit no tenant is held back, so a
// lone tenant can use everything. Independent of the resource, its unit and its limit, and of how
// a tenant gives way. Pure. Not thread-safe.
//
//   bound   one entry for each tenant that holds something; each call takes O(log tenants)
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace troupe::actors {

/// A `Tenant` is any ordered value, such as a group's name, an account or an address.
template <class Tenant>
class fair_shares {
 public:
  /// Changes nothing if it throws.
  void add(const Tenant& tenant, std::size_t amount = 1) {
    if (amount == 0) return;
    if (const auto found = held_.find(tenant); found != held_.end()) {
      resize(found, found->second + amount);
    } else {
      // Allocates the second entry first, so that a failure leaves neither.
      size_order entry{{amount, tenant}};
      held_.emplace(tenant, amount);
      by_size_.merge(entry);
    }
    total_ += amount;
  }

  /// `amount` is at most held_by(tenant). Does not allocate.
  void remove(const Tenant& tenant, std::size_t amount = 1) {
    if (amount == 0) return;
    const auto found = held_.find(tenant);
    resize(found, found->second - amount);
    total_ -= amount;
  }

  [[nodiscard]] std::size_t held_by(const Tenant& tenant) const {
    const auto found = held_.find(tenant);
    return found == held_.end() ? 0 : found->second;
  }

  [[nodiscard]] std::size_t total() const { return total_; }
  [[nodiscard]] std::size_t tenant_count() const { return held_.size(); }

  /// The tenant that holds the most, or nothing if none holds anything.
  [[nodiscard]] std::optional<Tenant> largest() const {
    if (by_size_.empty()) return std::nullopt;
    return by_size_.rbegin()->second;
  }

  /// For a request of `amount` that does not fit: the other tenant that must give up something.
  /// Nothing if `asking` would then hold at least as much as any other, so that the request itself
  /// is rejected. Two tenants thus never just change places.
  [[nodiscard]] std::optional<Tenant> gives_way_to(const Tenant& asking,
                                                   std::size_t amount = 1) const {
    if (by_size_.empty() || by_size_.rbegin()->first <= held_by(asking) + amount) {
      return std::nullopt;
    }
    return by_size_.rbegin()->second;
  }

 private:
  struct smaller_first {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const {
      return a.first != b.first ? a.first < b.first : a.second < b.second;
    }
  };
  using size_order = std::set<std::pair<std::size_t, Tenant>, smaller_first>;

  void resize(std::map<Tenant, std::size_t>::iterator at, std::size_t amount) {
    auto entry = by_size_.extract(
        by_size_.find(std::pair<std::size_t, const Tenant&>(at->second, at->first)));
    if (amount == 0) {
      held_.erase(at);
      return;
    }
    at->second = entry.value().first = amount;
    by_size_.insert(std::move(entry));
  }

  std::map<Tenant, std::size_t> held_;
  size_order by_size_;
  std::size_t total_ = 0;
};

}  // namespace troupe::actors
