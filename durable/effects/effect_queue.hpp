// effect_queue: the order in which the waiting effects of one type start. Independent of what they
// contain, and of clocks.
//
// Actor types take turns, as do the tenants of a type and the actors of a tenant. So one tenant's
// backlog delays another tenant's effect by one attempt. Retries that are due take turns in the
// same way, and alternate with first attempts.
//
//   bound   the shard's limit on pending effects; under 600 bytes each
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "durable/effects/round_robin.hpp"

namespace troupe::durable {

/// Hashes of an actor's type, tenant and key.
using effect_owner = std::array<std::uint64_t, 3>;

class effect_queue {
 public:
  /// Both do nothing if the effect is already queued.
  void add(std::uint64_t id, const effect_owner& owner);
  void add_retry(std::uint64_t id, std::uint64_t due_ms, const effect_owner& owner);
  /// Makes the retries due that were added with never_ms.
  void release_held();
  /// The effect must be queued.
  effect_owner remove(std::uint64_t id);
  /// Removes and returns the next effect. Needs ready() > 0.
  std::pair<std::uint64_t, effect_owner> pop(std::uint64_t now_ms);

  [[nodiscard]] std::size_t size() const { return places_.size(); }
  /// How many effects could start now, counted up to `at_most`.
  [[nodiscard]] std::size_t ready(std::uint64_t now_ms, std::size_t at_most) const;
  /// When the first retry that is not due yet will be; never_ms if there is none.
  [[nodiscard]] std::uint64_t next_retry_ms(std::uint64_t now_ms) const;
  /// 0 unless the effect waits for a retry.
  [[nodiscard]] std::uint64_t retry_ms(std::uint64_t id) const;
  /// Ascending, from `from` to before `to`.
  [[nodiscard]] std::vector<std::uint64_t> ids_in(std::uint64_t from, std::uint64_t to) const;

 private:
  struct place {
    effect_owner owner{};
    bool is_retry = false;
    std::uint64_t due_ms = 0;
    round_robin<3>::position position{};  ///< unless it is in retries_
  };

  std::map<std::uint64_t, place> places_;  ///< by ID
  // Each effect is in one of these three.
  round_robin<3> first_attempts_;
  round_robin<3> due_retries_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> retries_;  ///< due time and ID
  bool is_turn_of_retries_ = false;
};

}  // namespace troupe::durable
