// retries: decides whether, when and for how long a request to a shard is attempted again.
// Independent of what the request is.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "actors/deadline.hpp"
#include "actors/links/backoff.hpp"
#include "durable/api/scheduler.hpp"
#include "troupe/error.hpp"

namespace troupe::durable {

/// Whether the error may end with a failover. `shutting_down` comes from the caller's own node or
/// client, and a full shard needs the caller to slow down.
constexpr bool is_transient(error_code code) {
  return code == error_code::outcome_unknown ||
         (is_retriable(code) && !is_full(code) && code != error_code::shutting_down);
}

class retries {
 public:
  retries(std::shared_ptr<scheduler> timing, std::chrono::milliseconds timeout)
      : timing_(std::move(timing)), deadline_(timing_->now() + bounded(timeout)) {}

  [[nodiscard]] std::chrono::milliseconds now() const { return timing_->now(); }
  [[nodiscard]] std::chrono::milliseconds left() const { return bounded(deadline_ - now()); }

  /// Short at first, so that a lost attempt is noticed soon. It doubles whenever an attempt uses it
  /// up, so that a slow request can still finish.
  [[nodiscard]] std::chrono::milliseconds begin_attempt() {
    attempt_start_ = now();
    return std::clamp(left(), std::chrono::milliseconds{1}, attempt_timeout_);
  }

  /// Schedules `attempt` after a pause. Returns false instead if the deadline would pass first.
  bool schedule(std::function<void()> attempt) {
    if (now() - attempt_start_ >= attempt_timeout_) {
      attempt_timeout_ = bounded(2 * attempt_timeout_);
    }
    const auto pause = pauses_.next();
    if (left() <= pause) return false;
    timing_->after(pause, std::move(attempt));
    return true;
  }

 private:
  std::shared_ptr<scheduler> timing_;
  std::chrono::milliseconds deadline_;
  std::chrono::milliseconds attempt_start_{0};
  std::chrono::milliseconds attempt_timeout_{2'000};
  actors::backoff pauses_{{std::chrono::milliseconds{20}, std::chrono::milliseconds{320}}};
};

}  // namespace troupe::durable
