// holder_table: which connections hold how much of a resource, for which tenant, and which of them
// gives way when the resource is exhausted. Applies fair_shares first to the accounts, and then to
// the subjects of one account. Independent of the resource, its limit and the protocol.
//
// Not thread-safe, but a holder's atomic fields may change at any time.
//
//   bound   one entry for each connection that holds something
#pragma once

#include <atomic>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "actors/fair_shares.hpp"

namespace troupe::actors {

/// A tenant, as far as a connection shows it. The fields are hashes, so that a request copies no
/// name. After a collision two tenants merely have one share.
struct tenant_key {
  std::uint64_t account = 0;  ///< 0: none, or not verified yet
  std::uint64_t subject = 0;  ///< a group, an app, or else the client's address

  /// For a queue that has only one level of tenants.
  [[nodiscard]] std::uint64_t flat() const { return account + subject; }
  friend auto operator<=>(const tenant_key&, const tenant_key&) = default;
};

/// 0 for an empty name.
[[nodiscard]] std::uint64_t tenant_hash(std::string_view name);

/// What a connection is doing, by increasing cost of closing it.
enum class connection_activity : std::uint8_t {
  idle,      ///< it has no request, or only a part of a request's head
  waiting,   ///< its request has changed nothing, and can be rejected
  attached,  ///< its client keeps state on it, such as a stream, and must set that up again
  writing,   ///< a write is in flight, so it closes only after the response
};

enum class shortage : std::uint8_t { slots, memory };

/// What other threads see of one connection.
struct resource_holder {
  using clock = std::chrono::steady_clock;

  void set_activity(connection_activity now) {
    since.store(clock::now(), std::memory_order_relaxed);
    activity = now;
  }
  [[nodiscard]] tenant_key tenant() const { return {account, subject}; }

  /// Called from any thread, and must not block. Set it before the first set_activity().
  std::function<void(shortage)> give_way;
  std::atomic<connection_activity> activity{connection_activity::writing};
  std::atomic<clock::time_point> since{};
  std::atomic<std::uint64_t> account{0};
  std::atomic<std::uint64_t> subject{0};
  std::atomic<std::uint64_t> memory_bytes{0};  ///< of all its claims
  std::atomic<bool> is_memory_listed{false};   ///< in the table of its memory_budget
};

class holder_table {
 public:
  /// Replaces what `holder` has held so far. 0 removes it, which must precede its destruction.
  void set(resource_holder& holder, tenant_key tenant, std::size_t amount);

  [[nodiscard]] std::size_t total() const { return accounts_.total(); }
  [[nodiscard]] std::size_t held_by(tenant_key tenant) const;
  /// The largest subject of the largest account.
  [[nodiscard]] std::optional<tenant_key> largest() const;
  /// As fair_shares::gives_way_to(): a tenant of a larger account, or else of the asker's own.
  [[nodiscard]] std::optional<tenant_key> gives_way_to(tenant_key asking, std::size_t amount) const;

  /// The tenant's connection that costs least to close, and among equals the one whose activity is
  /// oldest. Null if that costs more than `cost_max`. Looks at a bounded sample, unless the result
  /// would be worse than `waiting`.
  [[nodiscard]] resource_holder* cheapest(tenant_key tenant, connection_activity cost_max);

 private:
  using holder_list = std::list<resource_holder*>;
  struct holding {
    tenant_key tenant;
    std::size_t amount = 0;
    holder_list::iterator position;
  };

  void add(tenant_key tenant, std::size_t amount);
  void remove(tenant_key tenant, std::size_t amount);
  [[nodiscard]] std::optional<tenant_key> largest_of(std::optional<std::uint64_t> account) const;

  fair_shares<std::uint64_t> accounts_;
  std::map<std::uint64_t, fair_shares<std::uint64_t>> subjects_;  ///< by account
  std::map<tenant_key, holder_list> holders_;
  std::unordered_map<const resource_holder*, holding> holdings_;
};

}  // namespace troupe::actors
