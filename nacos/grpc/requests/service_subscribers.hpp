// service_subscribers: pushes service changes to subscribed gRPC clients and tracks the last list
// that each received. nacos/behaviour#lists. The caller supplies the time. Independent of sockets
// and request formats.
//
// A push carries the current list, and is sent only if that differs from the subscriber's last one.
// At most one push is unacknowledged; later changes follow the acknowledgement. A list that only
// got shorter is delayed by `merged_ms`: a client that changes an instance's metadata deregisters
// it first, and callers must not see it missing.
//
// Thread-safe, but work() must not run concurrently with itself. Limit: subscriptions_max pairs of
// client and service.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "nacos/grpc/requests/service_list.hpp"
#include "nacos/grpc/requests/session.hpp"
#include "nacos/naming/catalogue.hpp"
#include "nacos/naming/changed_services.hpp"
#include "nacos/naming/push/subscriptions.hpp"
#include "nacos/naming/switch_board.hpp"

namespace troupe::grpc {

class service_subscribers {
 public:
  struct options {
    std::size_t subscriptions_max = 2'000'000;
    std::uint64_t merged_ms = 500;
    std::uint64_t repeated_ms = 6'000;  ///< after an unacknowledged push
  };

  /// `now_ms` returns the time since the epoch, for the timestamps of lists.
  service_subscribers(std::shared_ptr<const naming::catalogue> services,
                      std::shared_ptr<const naming::switch_board> switches,
                      std::function<std::uint64_t()> now_ms, options limits);
  service_subscribers(std::shared_ptr<const naming::catalogue> services,
                      std::shared_ptr<const naming::switch_board> switches,
                      std::function<std::uint64_t()> now_ms)
      : service_subscribers(std::move(services), std::move(switches), std::move(now_ms),
                            options()) {}

  /// Adds a subscription and returns the list for the response, without missing a concurrent
  /// change. Nothing is pushed before answered(). The list is always pushed `merged_ms` after that,
  /// because clients that resubscribe after a reconnect ignore the response. Returns nothing if the
  /// limit is reached.
  std::optional<service_list> subscribe(const session_ptr& who, const naming::service_key& key,
                                        const std::string& clusters);
  void answered(const session_ptr& who, const naming::service_key& key, const std::string& clusters,
                std::uint64_t time_ms);
  void unsubscribe(const session_ptr& who, const naming::service_key& key,
                   const std::string& clusters);
  void forget(const session_ptr& who);
  /// Handles an acknowledgement. Returns false if it is not for one of these pushes.
  bool acknowledged(const session_ptr& who, std::uint64_t request, std::uint64_t time_ms);

  /// Does not block. Returns whether work() may have something to push.
  bool changed(const naming::service_key& key);
  /// Whether work() has something to do at this time.
  [[nodiscard]] bool has_work(std::uint64_t time_ms) const;
  /// Sends the pushes that are due. `time_ms` is monotonic, with any origin.
  void work(std::uint64_t time_ms);

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::vector<naming::subscriber> subscribers(const naming::service_key& key) const;
  [[nodiscard]] std::vector<naming::service_key> subscribed_by(const session_ptr& who) const;
  [[nodiscard]] naming::push_counts counts() const;

 private:
  struct subscription {
    session_ptr to;
    naming::service_key service;
    std::string clusters;
    std::uint64_t shown = 0;   ///< digest of the list that the client has; 0: it needs one
    std::uint64_t awaits = 0;  ///< the unacknowledged push
    std::uint64_t pushed_ms = 0;
    bool answering = true;  ///< the subscribe request has no response yet
    bool behind = false;    ///< changed again since the push

    [[nodiscard]] bool is_busy() const { return answering || awaits != 0; }
  };
  using subscription_ptr = std::shared_ptr<subscription>;
  struct client {
    std::map<std::pair<naming::service_key, std::string>, subscription_ptr> subscriptions;
    std::unordered_map<std::uint64_t, subscription_ptr> awaited;  ///< by request
  };
  struct watched {
    std::unordered_set<subscription_ptr> by;
    naming::service_ptr seen;  ///< as of the last push or subscription
  };
  struct unanswered {
    std::weak_ptr<subscription> of;
    std::uint64_t request = 0;
    std::uint64_t due_ms = 0;
  };
  struct push_body {
    json_members members;
    std::uint64_t digest = 0;
  };
  using lists = std::map<std::string, push_body>;  ///< by clusters
  struct push {
    session_ptr to;
    std::uint64_t request = 0;
    const json_members* members = nullptr;  ///< points into `lists`
  };

  [[nodiscard]] service_list render(const naming::service_key& key,
                                    const naming::catalogue::stamped& found,
                                    const std::string& clusters) const;
  void look(const naming::service_key& key, std::uint64_t time_ms);
  void repeat(std::uint64_t time_ms);
  void push_all(const naming::service_key& key, std::uint64_t time_ms);
  // Under the lock:
  std::vector<push> pushes_of(const naming::service_key& key, const naming::service_ptr& shown,
                              const lists& rendered, std::uint64_t time_ms);
  void drop(client& of, const subscription_ptr& s);
  void due(const naming::service_key& key, std::uint64_t time_ms);

  const std::shared_ptr<const naming::catalogue> catalogue_;
  const std::shared_ptr<const naming::switch_board> switches_;
  const std::function<std::uint64_t()> now_ms_;
  const options options_;

  naming::changed_services changed_;
  mutable std::mutex mutex_;
  std::unordered_map<const session*, client> clients_;
  std::unordered_map<naming::service_key, watched, naming::service_key_hash> services_;
  std::map<naming::service_key, std::uint64_t> due_;
  std::deque<unanswered> repeats_;  ///< oldest first
  std::size_t size_ = 0;
  naming::push_counts counts_;      ///< except for its last two fields
  std::atomic<bool> noted_{false};  ///< changed_ is not empty
};

}  // namespace troupe::grpc
