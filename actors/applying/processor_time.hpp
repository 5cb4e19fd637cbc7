// processor_time: gives a processor its commands and, if it is `timed`, its expiries, and asks it
// for the next one. Every host of a processor object calls it through this. Not thread-safe.
// Independent of clocks, and of who proposes an expiry.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "actors/apply_hold.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

class processor_time {
 public:
  /// Between two expiries, so that one which leaves work behind cannot fill the log.
  static constexpr std::chrono::milliseconds pause{10};
  static constexpr std::chrono::milliseconds pause_after_exception{1'000};

  explicit processor_time(processor& served)
      : served_(&served), timed_(dynamic_cast<timed*>(&served)) {}

  [[nodiscard]] bool is_timed() const { return timed_ != nullptr; }

  /// The state may now be a restored one, whose time is before the last expiry.
  void loaded() { expired_at_ = {}; }

  reply apply(const command& entry, state_batch& batch) {
    if (!entry.is_expiry) {
      expired_at_ = std::min(expired_at_, entry.time);  // an operator may have reset the time
      return served_->apply(entry, batch);
    }
    if (timed_ == nullptr) throw incompatible_program("the processor is not troupe::timed");
    expired_at_ = entry.time;
    pause_ = pause_after_exception;
    timed_->expire(entry, batch);
    pause_ = pause;
    return reply::ok();
  }

  /// Only if is_timed(). If the processor throws, `due` is the time for another attempt.
  void find_due(const state_view& view, std::optional<time_point>& due) const {
    due = expired_at_ + pause_after_exception;
    const auto wanted = timed_->next_due(view);
    if (!view.read_status().ok()) return;
    due = wanted ? std::optional(std::max(*wanted, expired_at_ + pause_)) : std::nullopt;
  }

 private:
  processor* served_;
  timed* timed_;
  time_point expired_at_{};
  std::chrono::milliseconds pause_{};
};

}  // namespace troupe::actors
