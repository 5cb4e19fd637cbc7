// call: the options, cursors and subscriptions that troupe::ref takes and returns. Independent of
// actor types.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "troupe/fields.hpp"

namespace troupe {

struct call_options {
  /// Up to 256 bytes of UTF-8. A repeat of the command with this key returns the first response,
  /// even after the caller restarts; another command with it fails with invalid_argument. It is
  /// kept for app_options::idempotency_key_ttl. Queries ignore it.
  std::string idempotency_key{};
  std::chrono::milliseconds timeout{10'000};  ///< including retries
  /// A W3C header, which the command's effects get. If it is sampled, nodes log the handlers and
  /// effects; see docs/how-to/monitor.md#trace-a-request. Ignored if it is malformed, and by
  /// queries.
  std::string traceparent{};
};

/// A position in an app's events. Store `text` as it is; it is the same as over HTTP. An empty
/// cursor means the time at which the watch reaches the cluster.
struct cursor {
  std::string text;
  TROUPE_NAMED_FIELDS(cursor, "troupe_cursor", "text", text)
  friend bool operator==(const cursor&, const cursor&) = default;
};

/// A query's result, and the position at which it was read.
template <class T>
struct reading {
  T value;
  cursor at;
};

/// Keeps a watch running until it is cancelled or destroyed.
class subscription {
 public:
  /// Internal.
  class watch {
   public:
    virtual ~watch() = default;
    virtual void cancel() = 0;
  };

  subscription() = default;
  explicit subscription(std::shared_ptr<watch> running) : watch_(std::move(running)) {}
  subscription(subscription&&) noexcept = default;
  subscription& operator=(subscription other) noexcept {
    watch_.swap(other.watch_);
    return *this;
  }
  ~subscription() { cancel(); }

  /// Waits for a callback that is running on another thread; none starts afterwards. The callback
  /// may call it too.
  void cancel() {
    if (const auto running = std::exchange(watch_, nullptr)) running->cancel();
  }

 private:
  std::shared_ptr<watch> watch_;
};

}  // namespace troupe
