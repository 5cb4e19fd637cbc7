#include "durable/workers/sharing/worker_share.hpp"

#include <algorithm>

namespace troupe::durable {
namespace {

constexpr std::uint64_t share_growth = 3;
/// Commits and batching delay any work, so this much is no sign of a queue.
constexpr std::uint64_t queueing_noise_ms = 100;
/// One slow piece of work, even of hours, holds new work back for at most this long.
constexpr std::uint64_t doubling_delay_ms_max = 5'000;

}  // namespace

void worker_share::delay_doubling(std::uint64_t by_ms, std::uint64_t now_ms) {
  doubles_at_ms_ = std::max(doubles_at_ms_, now_ms + std::max(by_ms, doubling_ms));
}

worker_share::ticket worker_share::begin(std::uint64_t result_ms, std::uint64_t timed_out_ms,
                                         std::uint64_t now_ms) {
  if (load_ < size_ / 2) delay_doubling(result_ms, now_ms);
  if (timed_out_ms != 0) delay_doubling(timed_out_ms * 3 / 4, now_ms);
  began_sum_ms_ += now_ms;
  return {now_ms, ++load_, timed_out_ms};
}

void worker_share::end(const ticket& work, work_outcome how, std::uint64_t now_ms) {
  const auto took_ms = std::max(now_ms, work.began_ms + 1) - work.began_ms;
  if (how == work_outcome::timed_out) {
    size_ = std::clamp(work.load / 2, size_min, size_);
    delay_doubling(std::min(took_ms, doubling_delay_ms_max), now_ms);
  } else if (how == work_outcome::completed && work.timed_out_ms != 0) {
    complete_retry(work, took_ms);
  } else if (how == work_outcome::completed) {
    complete(work, took_ms, now_ms);
  }
  began_sum_ms_ -= work.began_ms;
  --load_;
}

void worker_share::complete(const ticket& work, std::uint64_t took_ms, std::uint64_t now_ms) {
  // Durations may vary for other reasons, but work that has overtaken the rest was not behind it.
  const bool has_overtaken = work.began_ms > (began_sum_ms_ / load_) + queueing_noise_ms;
  const auto step_ms = std::max(took_ms / work.steps, std::uint64_t{1});
  // If the work itself has become slower, the share falls to its minimum, where that shows.
  const bool is_baseline = work.load <= size_min;
  const bool was_behind_retry = work.began_ms < retried_ms_;
  if ((is_baseline && !was_behind_retry) || (!has_overtaken && step_ms < unqueued_ms_)) {
    unqueued_ms_ = step_ms;
  }
  const auto served_ms =
      has_overtaken ? step_ms : std::min(step_ms, std::max(unqueued_ms_, queueing_noise_ms));
  const bool has_queued = step_ms > served_ms * 4 / 3;
  // By Little's law, the worker does load * served_ms / step_ms at once. Growth leaves this work
  // out, because ending alone shows no such ability.
  size_ = has_queued ? std::max({size_ - 1, size_min, work.load * served_ms / step_ms})
                     : std::max(size_, share_growth * (work.load - 1) * served_ms / step_ms);
  // A baseline cannot show a queue, so the results after it must have time to arrive.
  if (has_queued || is_baseline) {
    delay_doubling(std::min(2 * took_ms, doubling_delay_ms_max), now_ms);
  }
}

void worker_share::complete_retry(const ticket& work, std::uint64_t took_ms) {
  unqueued_ms_ = std::min(unqueued_ms_, took_ms);
  // At this load, even a worker that does one thing at a time needs about 2/3 of the timeout.
  auto fitting = (work.load * work.timed_out_ms * 2 / 3 / took_ms) + 1;
  // Work may also need most of its timeout at any load.
  if (took_ms <= unqueued_ms_ * 9 / 8) fitting = std::max(fitting, 2 * work.load);
  size_ = std::max(size_, std::min(fitting, share_growth * work.load));
}

void worker_share::advance(std::uint64_t now_ms) {
  if (load_ < size_ || now_ms < doubles_at_ms_) return;
  size_ *= 2;
  delay_doubling(0, now_ms);
}

}  // namespace troupe::durable
