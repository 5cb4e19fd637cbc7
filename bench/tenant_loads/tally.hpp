// tally: the results of a tenant's requests, by series. Independent of the loads. Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "bench/latency_histogram.hpp"

namespace troupe::bench {

class tally {
 public:
  using clock = std::chrono::steady_clock;

  /// Ends the warm-up. Failures and `bytes` also count before it.
  void start();
  /// Later successes count only for `bytes`.
  void stop();

  /// A request that began at `began` has succeeded now, and has written `bytes`.
  void succeed(const std::string& series, clock::time_point began, std::size_t bytes = 0);
  /// Returns whether it is the series' first failure with this reason.
  bool fail(const std::string& series, const std::string& reason);

  /// An object with a member for each series. Call it after stop().
  [[nodiscard]] std::string as_json() const;

 private:
  struct counts {
    latency_histogram latencies{};
    std::uint64_t bytes = 0;
    std::uint64_t measured_bytes = 0;
    std::map<std::string, std::uint64_t> failures{};
  };

  mutable std::mutex mutex_;
  std::map<std::string, counts> series_;
  clock::time_point started_ = clock::time_point::max();
  clock::time_point stopped_ = clock::time_point::max();
};

}  // namespace troupe::bench
