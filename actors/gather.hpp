// gather: collects the answers to concurrent requests into one value. Each request's callback holds
// a copy, and the value is delivered when the last copy is destroyed. Nothing is counted, so a
// request that is dropped without an answer delays nobody. Independent of who is asked.
//
// Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "actors/callback.hpp"

namespace troupe::actors {

template <class Value>
class gather {
 public:
  /// `done` runs once, on the thread that destroys the last copy. That may be the caller's, so do
  /// not let a copy go out of scope under a lock that `done` takes.
  explicit gather(std::function<void(Value)> done, Value initial = {})
      : shared_(std::make_shared<shared>(std::move(done), std::move(initial))) {}

  /// Calls `change(Value&)` under a lock, and returns its result.
  template <class Change>
  auto update(const Change& change) const {
    const std::lock_guard lock(shared_->guard);
    return change(shared_->value);
  }

  /// The callback for one request. Its first call runs `add(Value&, arguments...)` under the lock
  /// and releases its copy, so a stored callback does not delay the value.
  template <class Add>
  [[nodiscard]] auto callback(Add add) const {
    return [held = std::make_shared<std::optional<gather>>(*this),
            add = std::move(add)](auto... answer) {
      const auto all = std::exchange(*held, std::nullopt);
      if (all) all->update([&](Value& value) { add(value, std::move(answer)...); });
    };
  }

 private:
  struct shared {
    shared(std::function<void(Value)> then, Value initial)
        : done(std::move(then)), value(std::move(initial)) {}
    shared(const shared&) = delete;
    shared& operator=(const shared&) = delete;
    ~shared() { call_back(done, std::move(value)); }

    std::function<void(Value)> done;
    std::mutex guard;
    Value value;
  };

  std::shared_ptr<shared> shared_;
};

}  // namespace troupe::actors
