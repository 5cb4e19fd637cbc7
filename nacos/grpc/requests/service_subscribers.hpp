// service_subscribers: who is told over his connection when a service changes, and what he was told
// last. nacos-interfaces#lists. Told the time; knows nothing of sockets and of how clients
// subscribe.
//
// What a subscriber gets is the list as it is when it is sent, and only where it differs from what
// he was pushed last. One push is unanswered at a time; what changes meanwhile follows the answer.
// A list that only got shorter waits `merged_ms`: who changes an instance's metadata deregisters it
// first, and callers must not see it missing.
//
// From any thread, but for work(): one at a time. Bound: subscriptions_max pairs of client and
// service.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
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
    std::uint64_t repeated_ms = 6'000;  ///< after a push that nobody answers
  };

  /// `now_ms` since the epoch, to stamp lists with.
  service_subscribers(std::shared_ptr<const naming::catalogue> services,
                      std::shared_ptr<const naming::switch_board> switches,
                      std::function<std::uint64_t()> now_ms, options limits);
  service_subscribers(std::shared_ptr<const naming::catalogue> services,
                      std::shared_ptr<const naming::switch_board> switches,
                      std::function<std::uint64_t()> now_ms)
      : service_subscribers(std::move(services), std::move(switches), std::move(now_ms),
                            options()) {}

  /// Remembers him, and returns the list to answer with: no change falls between. Nothing is pushed
  /// for this subscription before answered(); `merged_ms` later the list is, in any case: clients
  /// that subscribe again after they have connected anew do not look at the answer. Nothing when
  /// there are too many.
  std::optional<service_list> subscribe(const session_ptr& who, const naming::service_key& key,
                                        const std::string& clusters);
  void answered(const session_ptr& who, const naming::service_key& key, const std::string& clusters,
                std::uint64_t time_ms);
  void unsubscribe(const session_ptr& who, const naming::service_key& key,
                   const std::string& clusters);
  void forget(const session_ptr& who);
  /// The client has answered a push; false when it was none of these.
  bool acknowledged(const session_ptr& who, std::uint64_t request, std::uint64_t time_ms);

  /// Returns at once; whether anybody is to be told by work().
  bool changed(const naming::service_key& key);
  /// Whether work() has something to do at this time.
  [[nodiscard]] bool has_work(std::uint64_t time_ms) const;
  /// Pushes what is to be pushed. `time_ms` from any beginning.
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
    std::uint64_t awaits = 0;  ///< the push that is not answered
    std::uint64_t pushed_ms = 0;
    bool answering = true;  ///< the subscription itself is not answered yet
    bool behind = false;    ///< something changed since
  };
  using subscription_ptr = std::shared_ptr<subscription>;
  struct client {
    std::map<std::pair<naming::service_key, std::string>, subscription_ptr> subscriptions;
    std::unordered_map<std::uint64_t, subscription_ptr> awaited;  ///< by request
  };
  struct watched {
    std::unordered_set<subscription_ptr> by;
    naming::service_ptr seen;  ///< as it was pushed or subscribed last
  };
  struct unanswered {
    std::weak_ptr<subscription> of;
    std::uint64_t request = 0;
  };
  struct push {
    session_ptr to;
    std::uint64_t request = 0;
    std::shared_ptr<const service_list> list;
  };
  using lists = std::map<std::string, std::shared_ptr<const service_list>>;  ///< by clusters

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
  std::map<naming::service_key, watched> services_;
  std::map<naming::service_key, std::uint64_t> due_;
  std::multimap<std::uint64_t, unanswered> repeats_;
  std::size_t size_ = 0;
  naming::push_counts counts_;      ///< without the last two
  std::atomic<bool> noted_{false};  ///< changed_ holds something
};

}  // namespace troupe::grpc
