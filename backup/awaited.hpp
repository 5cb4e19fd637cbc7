// awaited: lets a thread that may block wait for the result of a callback, which may outlive it.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <utility>

#include "troupe/error.hpp"

namespace troupe::groups {

template <class T>
class awaited {
 public:
  /// Call the result at most once.
  [[nodiscard]] std::function<void(T)> taker() const {
    return [promise = promise_](T value) { promise->set_value(std::move(value)); };
  }
  /// Returns `otherwise` ten seconds after this object was created, or after `limit`.
  T wait(T otherwise, std::chrono::milliseconds limit = std::chrono::seconds{10}) {
    auto future = promise_->get_future();
    return future.wait_until(created_ + limit) == std::future_status::ready ? future.get()
                                                                            : std::move(otherwise);
  }

 private:
  std::shared_ptr<std::promise<T>> promise_ = std::make_shared<std::promise<T>>();
  std::chrono::steady_clock::time_point created_ = std::chrono::steady_clock::now();
};

inline error no_response() {
  return {error_code::read_timed_out, "no response", {}};
}

}  // namespace troupe::groups
