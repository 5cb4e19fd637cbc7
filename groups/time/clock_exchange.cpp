#include "groups/time/clock_exchange.hpp"

#include <chrono>
#include <utility>

#include "actors/system_clock.hpp"
#include "groups/requests/clock_service.hpp"

namespace troupe::groups {

local_time read_local_time() {
  const auto steady = std::chrono::steady_clock::now().time_since_epoch();
  return {system_now_ms(), static_cast<std::uint64_t>(steady / std::chrono::milliseconds{1})};
}

void share_cluster_time(neighbours& nodes, std::shared_ptr<clock_samples> samples) {
  serve_clock(nodes, [samples = std::move(samples)] {
    return samples->cluster_time_ms(read_local_time());
  });
}

void sample_clocks(const neighbours& nodes, const std::shared_ptr<clock_samples>& samples) {
  const std::chrono::milliseconds timeout{clock_samples::round_trip_ms_max};
  const auto sent_ms = read_local_time().monotonic_ms;
  for (const auto& other : nodes.others()) {
    const auto peer = other.node;
    nodes.ask(peer, clock_part, {}, timeout, [samples, peer, sent_ms](const result& reply) {
      const auto [wall_ms, cluster_ms] = clocks_in(reply);
      if (wall_ms == 0) return;
      samples->add(peer, wall_ms, sent_ms, read_local_time().monotonic_ms, cluster_ms);
    });
  }
}

}  // namespace troupe::groups
