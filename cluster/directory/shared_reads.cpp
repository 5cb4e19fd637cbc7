#include "cluster/directory/shared_reads.hpp"

#include <utility>

#include "actors/callback.hpp"

namespace troupe::groups {

void shared_reads::read(std::chrono::milliseconds timeout, completion done) {
  std::unique_lock lock(guard_);
  // Not past the gathered ones, so that a client's requests keep their order.
  if (alone_ < alone_max && gathered_.empty()) {
    ++alone_;
    lock.unlock();
    return read_(timeout, [self = shared_from_this(), done = std::move(done)](result outcome) {
      {
        const std::lock_guard counting(self->guard_);
        --self->alone_;
      }
      done(std::move(outcome));
    });
  }
  constexpr std::chrono::milliseconds step{100};
  const bool is_first = gathered_.empty();
  gathered_[timeout < 10 * step ? timeout : timeout - (timeout % step)].push_back(std::move(done));
  lock.unlock();
  if (is_first) later_([self = shared_from_this()] { self->read_gathered(); });
}

void shared_reads::read_gathered() {
  std::unique_lock lock(guard_);
  auto gathered = std::exchange(gathered_, {});
  lock.unlock();
  for (auto& [timeout, callers] : gathered) {
    read_(timeout, [all = std::move(callers)](const result& outcome) {
      for (const auto& done : all) actors::call_back(done, outcome);
    });
  }
}

}  // namespace troupe::groups
