// pending_calls: the requests that a CAF handle (troupe/caf.hpp) has passed on, until their results
// are back on the handle's thread. Independent of what was requested.
//
// A completion runs on a node's thread, which the handle's actor system does not wait for. So it
// must own no reference to the handle: dropping the last one would end the actor on that thread,
// while the program may already be destroying the system.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <tuple>
#include <utility>
#include <vector>

#include "actors/caf.hpp"

namespace troupe {

/// Internal: sent to a handle when one or more of its requests have completed.
struct call_finished {
  std::function<void()> respond;
};

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::call_finished)

namespace troupe {

/// Internal. Only the handle's behavior may own it, because CAF destroys that when the actor exits.
class pending_calls {
 public:
  explicit pending_calls(caf::abstract_actor& handle) { inbox_->handle = &handle; }
  pending_calls(const pending_calls&) = delete;
  pending_calls& operator=(const pending_calls&) = delete;
  ~pending_calls() {
    {
      const std::lock_guard lock(inbox_->guard);
      inbox_->handle = nullptr;
    }
    std::ignore = inbox_->take();
  }

  /// Returns a completion for any thread. The handle then gets a call_finished that calls
  /// `respond(result)`. The caller must keep the handle alive until then.
  template <class Respond>
  auto add(Respond respond) {
    return [to = inbox_, respond](auto value) {
      to->put([respond, value = std::move(value)]() mutable { respond(std::move(value)); });
    };
  }

  /// The same with `respond(promise, result)`. The promise keeps the handle alive.
  template <class Respond>
  auto add(caf::response_promise promise, Respond respond) {
    promises_.emplace(++last_, std::move(promise));
    return add([this, number = last_, respond](auto value) {
      respond(promises_.extract(number).mapped(), std::move(value));
    });
  }

 private:
  /// A batch completes many requests at once, so they share one message to the handle.
  struct inbox {
    void put(std::function<void()> respond) {
      const std::lock_guard lock(guard);
      if (handle == nullptr) return;
      finished.push_back(std::move(respond));
      if (finished.size() > 1) return;
      const auto respond_to_all = [this] {
        for (const auto& one : take()) one();
      };
      actors::put_into_mailbox(*handle, caf::message_priority::normal,
                               call_finished{respond_to_all});
    }
    std::vector<std::function<void()>> take() {
      const std::lock_guard lock(guard);
      return std::exchange(finished, {});
    }

    std::mutex guard;
    caf::abstract_actor* handle = nullptr;  ///< null once it has exited
    std::vector<std::function<void()>> finished;
  };

  std::shared_ptr<inbox> inbox_ = std::make_shared<inbox>();
  std::map<std::uint64_t, caf::response_promise> promises_;
  std::uint64_t last_ = 0;
};

}  // namespace troupe
