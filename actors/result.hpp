// result: the promise to say exactly once how a request to a group ended. Knows nothing of CAF.
#pragma once

#include <chrono>
#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "actors/callback.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"
#include "troupe/group.hpp"

namespace troupe::actors {

using clock = std::chrono::steady_clock;

/// What callers hear of requests that were lost: made once for all requests of a kind, as most are
/// never lost.
using shared_error = std::shared_ptr<const error>;

/// A caller's completion on its way through the actors. When the last holder goes without an
/// answer, because an actor was killed with it in its mailbox, the caller is told `if_dropped`: no
/// caller waits for ever, and none is told "failed" for what may have happened.
class promise {
 public:
  promise(completion done, shared_error if_dropped)
      : done_(std::move(done)), if_dropped_(std::move(if_dropped)) {}
  promise(completion done, error if_dropped)
      : promise(std::move(done), std::make_shared<const error>(std::move(if_dropped))) {}
  promise(const promise&) = delete;
  promise& operator=(const promise&) = delete;
  virtual ~promise() { drop(); }

  /// What the caller hears if nobody answers; changes when a request becomes irrevocable.
  void if_dropped(shared_error e) { if_dropped_ = std::move(e); }

  /// The first call counts, on any thread.
  void answer(result r) {
    if (const auto done = close()) call_back(done, std::move(r));
  }
  /// In place of an answer: the receiver has not taken the request. `leader` is the node that it
  /// would ask, or none. A plain promise treats this like being dropped.
  virtual void decline(raft::node_id /*leader*/) { drop(); }
  /// Whether the caller of a query has stopped waiting, so that its holder may drop this promise.
  [[nodiscard]] virtual bool is_abandoned() const { return false; }
  /// For a holder that keeps it for long: `notify` is called once it is abandoned, on any thread.
  virtual void on_abandoned(const std::function<void()>& /*notify*/) {}
  void fail(error why) { answer(raft::unexpected(std::move(why))); }
  void fail(error_code code, std::string message, std::string leader = {}) {
    answer(raft::unexpected(error{code, std::move(message), std::move(leader)}));
  }

 protected:
  /// For a promise that began with a null `if_dropped`: a receiver has taken the request since.
  [[nodiscard]] bool is_irrevocable() const { return if_dropped_ != nullptr; }
  /// Returns the completion to the first caller, and null to all later ones.
  completion close() { return is_taken_.test_and_set() ? nullptr : std::exchange(done_, nullptr); }
  void drop() {
    if (done_) answer(raft::unexpected(error(*if_dropped_)));
  }

 private:
  completion done_;
  shared_error if_dropped_;
  std::atomic_flag is_taken_;
};

using promise_ptr = std::shared_ptr<promise>;

}  // namespace troupe::actors
