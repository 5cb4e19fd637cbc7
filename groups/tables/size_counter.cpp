#include "groups/tables/size_counter.hpp"

#include <utility>

namespace troupe::groups {

void size_counter::add(job wanted, bool is_urgent) {
  const std::scoped_lock lock(guard_);
  if (is_stopped_) return;
  (is_urgent ? urgent_ : background_).push_back(std::move(wanted));
  if (wake_) wake_();
}

void size_counter::connect(std::function<void()> wake) {
  const std::scoped_lock lock(guard_);
  wake_ = std::move(wake);
}

void size_counter::stop() {
  const std::scoped_lock lock(guard_);
  is_stopped_ = true;
  urgent_.clear();
  background_.clear();
}

size_counter::slice size_counter::count_next() {
  constexpr std::uint64_t slice_bytes = 1U << 20U;
  std::unique_lock lock(guard_);
  const bool is_urgent = !urgent_.empty();
  auto& queue = is_urgent ? urgent_ : background_;
  if (queue.empty()) return slice::none;
  const auto next = queue.front();  // it stays queued if the count throws
  lock.unlock();

  const auto state = next.state.lock();
  const bool has_more = state && state->count(slice_bytes);
  if (!has_more) next.done();

  lock.lock();
  if (!has_more || is_urgent) queue.pop_front();
  if (has_more && is_urgent) queue.push_back(next);
  return is_urgent ? slice::urgent : slice::background;
}

}  // namespace troupe::groups
