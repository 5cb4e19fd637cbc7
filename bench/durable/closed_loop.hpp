// closed_loop: chooses each client's next key, checks the responses and measures them. Independent
// of the transport.
//
// Every key belongs to one client, and a client has one request in flight. So a counter must rise
// by exactly 1 from one response to the next, and the version of a key-value pair must rise.
// If there is only one key, the clients share its counter, and together must see each value once.
// A workflow gets a new key for each run, also as its input, and must return it plus its steps.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "bench/durable/scenarios.hpp"
#include "bench/latency_histogram.hpp"

namespace troupe::bench {

/// Thread-safe. The clock starts when it is constructed, after the warm-up if there is one.
class closed_loop {
 public:
  explicit closed_loop(const call_settings& settings);

  /// The key of the client's next request; nullopt when the client is done.
  std::optional<std::uint64_t> begin(std::size_t client);
  /// `number` is the counter, version or result in the response.
  void complete(std::size_t client, std::uint64_t number);
  /// Ends all clients.
  void fail(const std::string& why);
  /// After all clients are done. Throws the first failure.
  [[nodiscard]] measurements finish() const;

 private:
  using clock = std::chrono::steady_clock;

  struct client_state {
    std::uint64_t requests = 0;
    std::uint64_t key = 0;
    clock::time_point sent;
  };

  const call_settings& settings_;
  const bool is_put_;
  const bool starts_runs_;
  const bool shares_counter_;
  const std::uint64_t first_visit_;  ///< random, so that short runs do not repeat the same keys
  mutable std::mutex mutex_;
  std::uint64_t next_run_;  ///< starts at the time in microseconds, above those of earlier loops
  std::vector<client_state> clients_;
  std::vector<std::uint64_t> numbers_;  ///< the last response by key; 0: none yet
  std::vector<std::uint64_t> shared_values_;
  std::uint64_t responses_ = 0;
  latency_histogram latencies_;
  std::string failure_;
  const clock::time_point started_ =
      clock::now() +
      std::chrono::round<clock::duration>(std::chrono::duration<double>(settings_.warmup_seconds));
  clock::time_point completed_ = started_;
};

}  // namespace troupe::bench
