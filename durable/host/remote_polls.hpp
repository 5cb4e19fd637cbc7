// remote_polls: the waiting polls that this node has sent to shards on other nodes, so that their
// callers can end them early. Independent of how they are sent. Thread-safe.
//
//   bound   a poll counts against the app's poll_places until the other node has responded
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <set>

#include "durable/host/waiting_polls.hpp"

namespace troupe::durable {

/// Create it with std::make_shared.
class remote_polls : public std::enable_shared_from_this<remote_polls> {
 public:
  explicit remote_polls(std::shared_ptr<poll_places> places) : places_(std::move(places)) {}

  /// Calls `send` unless the poll is rejected. See waiting_polls::add() for the result.
  std::function<void()> add(const poll_query& query, const std::function<void(completion)>& send,
                            completion done);
  /// Completes each poll without an update. Later ones fail with shutting_down.
  void release();

 private:
  struct poll;
  using poll_ptr = std::shared_ptr<poll>;
  void finish(const poll_ptr& p, result outcome);

  const std::shared_ptr<poll_places> places_;
  std::mutex mutex_;
  std::set<poll_ptr> waiting_;
  bool is_released_ = false;
};

}  // namespace troupe::durable
