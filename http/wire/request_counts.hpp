// request_counts: the number, outcome and latency of requests per route. Thread-safe. Independent
// of Prometheus.
//
// Limit: one tally per route of the server. No request creates one.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "actors/latency_histogram.hpp"

namespace troupe::http {

enum class request_outcome : std::uint8_t { ok, refused, denied, overloaded, unavailable, failed };
constexpr std::array request_outcome_names{"ok",         "refused",     "denied",
                                           "overloaded", "unavailable", "failed"};

constexpr request_outcome outcome_of_status(unsigned status) {
  if (status < 400) return request_outcome::ok;
  if (status == 401 || status == 403) return request_outcome::denied;
  if (status == 429) return request_outcome::overloaded;
  if (status == 503) return request_outcome::unavailable;
  return status < 500 || status == 501 ? request_outcome::refused : request_outcome::failed;
}

struct route_tally {
  using clock = std::chrono::steady_clock;

  route_tally(const char* over, std::string name) : protocol(over), route(std::move(name)) {}

  void add(request_outcome how, clock::time_point begun) {
    outcomes[static_cast<std::size_t>(how)].fetch_add(1, std::memory_order_relaxed);
    took.add(clock::now() - begun);
  }

  const char* const protocol;
  const std::string route;
  std::array<std::atomic<std::uint64_t>, request_outcome_names.size()> outcomes{};
  actors::latency_histogram took;
};

class request_counts {
 public:
  /// The tally lives as long as this object.
  route_tally& add_route(const char* protocol, std::string route) {
    const std::lock_guard lock(mutex_);
    return tallies_.emplace_back(protocol, std::move(route));
  }

  [[nodiscard]] std::vector<const route_tally*> routes() const {
    const std::lock_guard lock(mutex_);
    std::vector<const route_tally*> all;
    all.reserve(tallies_.size());
    for (const auto& tally : tallies_) all.push_back(&tally);
    return all;
  }

 private:
  mutable std::mutex mutex_;
  std::deque<route_tally> tallies_;
};

}  // namespace troupe::http
