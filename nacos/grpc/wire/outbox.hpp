// outbox: what any thread has for a client, until the client's strand takes it. Knows nothing of
// sockets. Bound: that of the memory that outgoing messages claim.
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
    call_id answers;  ///< 0: it is a push
    outgoing said;
  };

  /// True: the strand has to be woken.
  [[nodiscard]] bool put(item one) {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(one));
    return !std::exchange(is_taken_care_of_, true);
  }
  /// From now on nobody is woken, until nothing was left to take.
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
