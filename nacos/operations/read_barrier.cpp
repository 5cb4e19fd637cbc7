#include "nacos/operations/read_barrier.hpp"

#include <algorithm>
#include <iterator>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe::http {

namespace {

struct waiting_read {
  exchange_ptr call;
  read_barrier::continuation then;
  std::chrono::steady_clock::time_point since;
};

void resume_read(waiting_read read, bool passed, std::chrono::milliseconds waited = {}) {
  read.call->post([then = std::move(read.then), passed, waited] { then(passed, waited); });
}

}  // namespace

struct alignas(actors::cache_line_bytes) read_barrier::queue {
  explicit queue(check c) : start(std::move(c)) {}

  const check start;
  std::mutex mutex;
  std::vector<waiting_read> waiting;  ///< for the next check
  bool has_runner = false;
};

/// Runs checks, one at a time, until its queue is empty.
class read_barrier::runner : public std::enable_shared_from_this<runner> {
 public:
  explicit runner(std::shared_ptr<queue> of) : queue_(std::move(of)) {}
  runner(const runner&) = delete;
  runner& operator=(const runner&) = delete;
  /// If a step is dropped, as at shutdown, so are the reads: their exchanges respond with an error.
  ~runner() {
    if (!has_stopped_) take_waiting(true);
  }

  /// Posted, so that requests that have already been received join the check.
  void schedule(const exchange_ptr& on) {
    on->post([self = shared_from_this()] { self->start(); });
  }

 private:
  std::vector<waiting_read> take_waiting(bool stops) {
    const std::lock_guard lock(queue_->mutex);
    if (stops) stop();
    return std::exchange(queue_->waiting, {});
  }

  /// Under the queue's lock.
  void stop() {
    queue_->has_runner = false;
    has_stopped_ = true;
  }

  void start() {
    checked_ = take_waiting(false);
    started_ = std::chrono::steady_clock::now();
    queue_->start(
        [self = shared_from_this()](bool passed) { passed ? self->pass() : self->fail(); });
  }

  void pass() {
    auto reads = std::exchange(checked_, {});
    if (const auto next = next_or_stop()) schedule(next);
    for (auto& read : reads) resume_read(std::move(read), true);
  }

  void fail() {
    auto reads = std::exchange(checked_, {});
    std::ranges::move(take_waiting(true), std::back_inserter(reads));
    const auto now = std::chrono::steady_clock::now();
    for (auto& read : reads) {
      const auto waited = now - std::max(read.since, started_);
      resume_read(std::move(read), false,
                  std::chrono::duration_cast<std::chrono::milliseconds>(waited));
    }
  }

  exchange_ptr next_or_stop() {
    const std::lock_guard lock(queue_->mutex);
    if (!queue_->waiting.empty()) return queue_->waiting.front().call;
    stop();
    return nullptr;
  }

  const std::shared_ptr<queue> queue_;
  std::vector<waiting_read> checked_;  ///< the reads of the check in flight
  std::chrono::steady_clock::time_point started_;
  bool has_stopped_ = false;
};

read_barrier::read_barrier(const check& start, std::size_t waiting_max)
    : waiting_max_(waiting_max) {
  for (auto& each : queues_) each = std::make_shared<queue>(start);
}

void read_barrier::await(const exchange_ptr& call, continuation then) const {
  const auto& own = queues_[actors::thread_stripe()];
  std::unique_lock lock(own->mutex);
  if (own->waiting.size() >= waiting_max_) {
    lock.unlock();
    return resume_read({call, std::move(then), {}}, false);
  }
  own->waiting.push_back({call, std::move(then), std::chrono::steady_clock::now()});
  if (own->has_runner) return;
  const auto started = std::make_shared<runner>(own);
  own->has_runner = true;
  lock.unlock();
  started->schedule(call);
}

}  // namespace troupe::http
