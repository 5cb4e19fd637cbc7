// outbox: queues messages from any thread until the client's strand takes them. Independent of
// sockets. Limit: the memory budget for outgoing messages.
#pragma once

#include <mutex>
#include <utility>
#include <vector>

#include "nacos/grpc/wire/h2_session.hpp"
#include "nacos/grpc/wire/outgoing.hpp"

namespace troupe::grpc {

class outbox {
 public:
  struct item {
    call_id answers;  ///< 0 for a push
    outgoing said;
  };

  /// Returns true if the strand must be woken.
  [[nodiscard]] bool put(item one) {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(one));
    return !std::exchange(is_taken_care_of_, true);
  }
  /// Suppresses wake-ups until the strand finds the queue empty.
  void take_care() {
    const std::lock_guard lock(mutex_);
    is_taken_care_of_ = true;
  }
  [[nodiscard]] std::vector<item> take() {
    const std::lock_guard lock(mutex_);
    if (waiting_.empty()) is_taken_care_of_ = false;
    return std::exchange(waiting_, {});
  }

 private:
  std::mutex mutex_;
  std::vector<item> waiting_;
  bool is_taken_care_of_ = false;
};

}  // namespace troupe::grpc
