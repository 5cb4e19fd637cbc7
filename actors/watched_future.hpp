// watched_future: turns a request with a callback into one with a future. Independent of the
// request.
//
// Waiting for a future on the last free I/O thread would block the node forever. A std::future does
// not reveal that a thread waits, and a program may well drop it or pass it to another thread. So a
// future that an I/O thread creates is watched, and fails if the I/O threads stay blocked.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <type_traits>
#include <utility>

#include "raft/expected.hpp"
#include "troupe/error.hpp"

// Not troupe::actors: actor.hpp includes this header, and a program that says `using namespace
// troupe` may have an `actors` of its own.
namespace troupe {

/// Internal.
class watched_future {
 public:
  /// `start` gets the callback that fulfils the future. `Result` is an expected<T, error> or
  /// an error.
  template <class Result, class Start>
  static std::future<Result> of(const Start& start) {
    struct once {
      std::promise<Result> promise;
      std::atomic<bool> is_set{false};
    };
    const auto shared = std::make_shared<once>();
    auto future = shared->promise.get_future();
    const auto fulfil = [shared](Result r) {
      if (!shared->is_set.exchange(true)) shared->promise.set_value(std::move(r));
    };
    start(fulfil);
    if (is_on_io_thread()) {
      fail_if_blocked([fulfil](const error& why) {
        if constexpr (std::is_same_v<Result, error>) {
          fulfil(why);
        } else {
          fulfil(raft::unexpected(why));
        }
      });
    }
    return future;
  }

 private:
  static bool is_on_io_thread();
  /// Calls `fail` on another thread unless the I/O threads get to a new handler within 250 ms.
  static void fail_if_blocked(std::function<void(const error&)> fail);
};

}  // namespace troupe
