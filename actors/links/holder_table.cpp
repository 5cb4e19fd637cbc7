#include "actors/links/holder_table.hpp"

#include <utility>

namespace troupe::actors {

std::uint64_t tenant_hash(std::string_view name) {
  return name.empty() ? 0 : std::hash<std::string_view>{}(name);
}

void holder_table::set(resource_holder& holder, tenant_key tenant, std::size_t amount) {
  if (const auto found = holdings_.find(&holder); found != holdings_.end()) {
    auto& old = found->second;
    if (old.tenant == tenant && amount > 0) {
      amount > old.amount ? add(tenant, amount - old.amount) : remove(tenant, old.amount - amount);
      old.amount = amount;
      return;
    }
    remove(old.tenant, old.amount);
    const auto list = holders_.find(old.tenant);
    list->second.erase(old.position);
    if (list->second.empty()) holders_.erase(list);
    holdings_.erase(found);
  }
  if (amount == 0) return;
  holder_list entry{&holder};
  auto& list = holders_[tenant];
  add(tenant, amount);
  holdings_.emplace(&holder, holding{tenant, amount, entry.begin()});
  list.splice(list.end(), entry);
}

void holder_table::add(tenant_key tenant, std::size_t amount) {
  subjects_[tenant.account].add(tenant.subject, amount);
  accounts_.add(tenant.account, amount);
}

void holder_table::remove(tenant_key tenant, std::size_t amount) {
  accounts_.remove(tenant.account, amount);
  const auto subjects = subjects_.find(tenant.account);
  subjects->second.remove(tenant.subject, amount);
  if (subjects->second.total() == 0) subjects_.erase(subjects);
}

std::size_t holder_table::held_by(tenant_key tenant) const {
  const auto subjects = subjects_.find(tenant.account);
  return subjects == subjects_.end() ? 0 : subjects->second.held_by(tenant.subject);
}

std::optional<tenant_key> holder_table::largest_of(std::optional<std::uint64_t> account) const {
  if (!account) return std::nullopt;
  return tenant_key{*account, subjects_.at(*account).largest().value_or(0)};
}

std::optional<tenant_key> holder_table::largest() const {
  return largest_of(accounts_.largest());
}

std::optional<tenant_key> holder_table::gives_way_to(tenant_key asking, std::size_t amount) const {
  if (const auto other = largest_of(accounts_.gives_way_to(asking.account, amount))) return other;
  const auto own = subjects_.find(asking.account);
  if (own == subjects_.end()) return std::nullopt;
  const auto subject = own->second.gives_way_to(asking.subject, amount);
  if (!subject) return std::nullopt;
  return tenant_key{asking.account, *subject};
}

resource_holder* holder_table::cheapest(tenant_key tenant, connection_activity cost_max) {
  // A flood of connections must not cost a pass over all of them for each one.
  constexpr std::size_t sample_size = 64;
  const auto found = holders_.find(tenant);
  if (found == holders_.end()) return nullptr;
  auto& list = found->second;
  resource_holder* best = nullptr;
  std::pair best_cost{cost_max, resource_holder::clock::time_point::max()};
  auto next = list.begin();
  for (std::size_t seen = 0; next != list.end(); ++next, ++seen) {
    if (seen >= sample_size && best_cost.first <= connection_activity::waiting) break;
    const std::pair cost{(*next)->activity.load(), (*next)->since.load()};
    if (cost < best_cost) {
      best = *next;
      best_cost = cost;
    }
  }
  // The list starts with the oldest connections. If they do not suit, the next sample is another.
  if (best == nullptr) list.splice(list.end(), list, list.begin(), next);
  return best;
}

}  // namespace troupe::actors
