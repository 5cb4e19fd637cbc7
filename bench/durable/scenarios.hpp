// scenarios: the measurements of troupe-bench-actors. Each throws std::runtime_error if a request
// fails or a response is wrong. Independent of the command line.
#pragma once

#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "troupe/outcome.hpp"

namespace troupe::bench {

/// Results by name; the name includes the unit.
using measurements = std::map<std::string, double>;

struct call_settings {
  std::vector<std::string> endpoints;
  /// put: a key-value write. call: an increment. send: an increment that also sends a message,
  /// native only. restate: an increment of a Restate object, HTTP only.
  /// keyed: an increment with a new random idempotency key, HTTP only.
  /// row: an increment of a worker's actor that reads and writes a row, HTTP only.
  /// run: a new run of a workflow, until its result arrives, native only. sleep: the start of a run
  /// that sleeps. restate-run: like run, on Restate, HTTP only.
  /// put-large: a put of a 16-byte key and 256 random bytes, native only. large_string, large_map:
  /// an increment of that actor, HTTP only. chain: a new actor that sends `steps` requests, one
  /// after another, native only. related-chain: the same among actors that share a shard.
  /// messages, timers, effects: each client is a token that takes such steps inside the cluster,
  /// native only. watch, valkey, postgres: see the functions below.
  std::string operation = "call";
  std::size_t clients = 256;
  std::uint64_t keys = 100'000;  ///< at least `clients`, or 1 for a counter that they share
  std::size_t batch = 0;   ///< if not 0, so many clients share each request; call or valkey only
  bool has_lanes = false;  ///< for calls in batches
  double seconds = 5;
  /// Of a closed loop. If above 0, responses before and after `seconds` count only in `requests`.
  /// Valkey needs that: the last requests of a load may wait a second for their sync.
  double warmup_seconds = 0;
  bool fill = false;        ///< visit each key once instead; every other run needs that first
  std::uint32_t steps = 3;  ///< of a workflow

  [[nodiscard]] bool starts_runs() const {
    return operation == "run" || operation == "sleep" || operation == "restate-run" ||
           operation == "chain" || operation == "related-chain";
  }
};

struct fault_settings {
  std::string program;  ///< troupe-bench-actors-node
  int actors = 1'000;
  int seconds = 30;
  int failovers = 0;  ///< timers only
  std::uint64_t seed = 1;
};

template <class T>
T value_of(const outcome<T>& result) {
  if (!result) throw std::runtime_error(result.error().message);
  if constexpr (!std::is_void_v<T>) return *result;
}

measurements call_native(const call_settings& settings);
/// Uses the first endpoint.
measurements call_http(const call_settings& settings);
measurements call_in_batches(const call_settings& settings);
/// Increments counters in Valkey or PostgreSQL, at the first endpoint.
measurements call_database(const call_settings& settings);
/// Each client watches the same actor through server-sent events. The actor publishes its next
/// event when all have received the last. `requests` counts deliveries.
measurements watch_events(const call_settings& settings);
/// Ten timers and one watcher per actor, due evenly over the time.
measurements ring_timers(const fault_settings& settings);
measurements run_bank(const fault_settings& settings);

}  // namespace troupe::bench
