// read_barrier: lets concurrent reads share one check that this node has applied everything that
// was committed. A read joins only a check that starts after the read arrived, which keeps it
// linearizable (thesis §6.4). Independent of how the check is made and of what is read.
//
// Thread-safe. Each thread has its own queue, with one check in flight. Limit: `waiting_max` reads
// per queue; beyond it a read continues at once as if its check had failed.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>

#include "actors/read_mostly_mutex.hpp"
#include "http/wire/exchange.hpp"

namespace troupe::http {

class read_barrier {
 public:
  /// Starts a check, and calls `done` once, on any thread.
  using check = std::function<void(std::function<void(bool passed)> done)>;
  /// `waited` is the time that the read spent waiting for a check that failed; else 0.
  using continuation = std::function<void(bool passed, std::chrono::milliseconds waited)>;

  explicit read_barrier(const check& start, std::size_t waiting_max = 4'096);

  /// Continues on the strand of `call`. A failed check also fails the reads that wait for the next
  /// one, so that none waits for two timeouts.
  void await(const exchange_ptr& call, continuation then) const;

 private:
  struct queue;
  class runner;

  std::size_t waiting_max_;
  std::array<std::shared_ptr<queue>, actors::stripe_count> queues_;
};

}  // namespace troupe::http
