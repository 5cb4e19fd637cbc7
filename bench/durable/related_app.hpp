// related_app: chains like those of `requester`, among actors that share a shard. Independent of
// how they are loaded.
#pragma once

#include <cstdint>
#include <string>

#include "bench/durable/bench_app.hpp"

namespace troupe::bench {

/// The number of different first parts of the keys.
inline constexpr std::uint64_t tenant_count = 1'000;

struct tenant_counter {
  std::uint64_t total = 0;
  TROUPE_FIELDS(tenant_counter, total)
  TROUPE_SHARD_SEPARATOR("/")
  using api = list<increment>;

  std::uint64_t on(context& /*c*/, increment m) { return total += m.by; }
};

/// Its key is TENANT/NUMBER, and `plan.actors` counts the counters of that tenant.
struct tenant_requester {
  chain_plan plan;
  std::uint64_t responses = 0;
  TROUPE_FIELDS(tenant_requester, plan, responses)
  TROUPE_SHARD_SEPARATOR("/")
  using api = list<chain_plan, show>;
  using internal = list<response_of<std::uint64_t>>;

  void on(context& c, chain_plan m) {
    plan = m;
    request_next(c);
  }
  void on(context& c, const response_of<std::uint64_t>& response) {
    if (!response) return;
    ++responses;
    request_next(c);
  }
  [[nodiscard]] std::uint64_t on(const context& /*c*/, show /*m*/) const { return responses; }
  void request_next(context& c) const {
    if (responses == plan.steps) return;
    const auto tenant = c.key().substr(0, c.key().find('/') + 1);
    c.request<tenant_counter>(tenant + std::to_string(c.random() % plan.actors), increment{1});
  }
};

}  // namespace troupe::bench
