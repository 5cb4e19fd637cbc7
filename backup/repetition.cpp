#include "backup/repetition.hpp"

#include <thread>

namespace troupe::groups {

bool may_pass(const error& why) {
  return why.code == error_code::outcome_unknown ||
         (is_retriable(why.code) && why.code != error_code::shutting_down);
}

error repeat_for(std::chrono::milliseconds timeout, const std::function<error()>& attempt) {
  const auto begun = std::chrono::steady_clock::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
    auto why = attempt();
    const auto waited = std::chrono::steady_clock::now() - begun;
    if (!may_pass(why) || std::chrono::ceil<decltype(timeout)>(waited) > timeout) return why;
  }
}

}  // namespace troupe::groups
