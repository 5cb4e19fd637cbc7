#include "node/call_queue.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "troupe/caf.hpp"

namespace troupe {

void call_queue::add(call next) {
  // The defaults of a group's own limits, which callers without a handle have.
  constexpr std::size_t calls_max = 65'536;
  constexpr std::size_t bytes_max = 256U << 20U;
  if (waiting_.size() >= calls_max || waiting_bytes_ >= bytes_max) {
    const auto why = "a handle queues at most " + std::to_string(calls_max) + " requests and " +
                     std::to_string(bytes_max) + " bytes";
    next.promise.deliver(to_caf_error({error_code::overloaded, why, {}}));
    return;
  }
  waiting_bytes_ += next.bytes;
  waiting_.push_back({std::move(next), time_.now()});
  advance();
}

void call_queue::finish(kind was, error_code code) {
  if (was == kind::query) --queries_;
  if (was != kind::command) return;
  --commands_;
  if (!is_retriable(code) && code != error_code::outcome_unknown) last_progress_ = time_.now();
}

void call_queue::advance() {
  while (!waiting_.empty() && may_start(waiting_.front().asked.is)) {
    auto [next, arrived] = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_bytes_ -= next.bytes;
    const auto waited = std::chrono::floor<std::chrono::milliseconds>(
        time_.now() - std::max(arrived, last_progress_));
    if (waited.count() > 0 && waited >= next.timeout) {
      const auto code =
          next.is == kind::command ? error_code::no_leader : error_code::read_timed_out;
      next.promise.deliver(
          to_caf_error({code, "the request timed out behind earlier ones of its handle", {}}));
      continue;
    }
    if (next.is == kind::command) ++commands_;
    if (next.is == kind::query) ++queries_;
    next.start(next.timeout - waited, std::move(next.promise));
  }
}

bool call_queue::may_start(kind next) const {
  return next == kind::command ? queries_ == 0 && has_room_(commands_) : commands_ == 0;
}

}  // namespace troupe
