// config_watchers: who is told over his connection when a configuration changes. He is told that it
// did, not what it says: he compares again. nacos-interfaces#long-polls. Told the time; knows
// nothing of contents and sockets.
//
// One notification is unanswered at a time; what changes meanwhile follows the answer. Who does not
// answer is told repeats_max times more; he compares everything every few minutes.
//
// A client that answers and then does not compare is reminded. The Go client drops a notification
// that arrives while it handles another one, and would keep the old content for five minutes.
//
// From any thread, but for work(): one at a time. Bound: watches_max pairs of client and
// configuration.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "nacos/config/config_listeners.hpp"
#include "nacos/config/config_table.hpp"
#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

/// The namespace as a client wrote it: its answers and notifications repeat it, as it looks the
/// configuration up by that.
std::string tenant_as_sent(std::string_view key, http::tenant_form form);

class config_watchers {
 public:
  struct options {
    std::size_t watches_max = 2'000'000;
    std::uint64_t answer_wait_ms = 3'000;
    std::uint64_t pause_ms = 2'000;  ///< before the first repetition, twice that before the second…
    std::uint32_t repeats_max = 5;
    std::uint8_t reminders_max = 3;  ///< of one change, each pause_ms after the answer
  };

  config_watchers(std::shared_ptr<const http::config_table> table, options limits)
      : table_(std::move(table)), options_(limits) {}
  explicit config_watchers(std::shared_ptr<const http::config_table> table)
      : config_watchers(std::move(table), options()) {}

  /// Remembers him for each of these, and returns which of them stand otherwise for him than he
  /// believes: no change falls between. Nothing when there are too many.
  std::optional<std::vector<std::size_t>> listen(const session_ptr& who,
                                                 const std::vector<http::config_belief>& beliefs,
                                                 const processors::config::config_reader& as = {});
  void ignore(const session_ptr& who, const std::vector<http::config_belief>& beliefs);
  void forget(const session_ptr& who);
  /// The client has answered a notification; false when it was none of these.
  bool acknowledged(const session_ptr& who, std::uint64_t request, std::uint64_t time_ms);

  /// Returns at once. The table must show the change already.
  void changed(const http::config_table::changed_keys& keys);
  [[nodiscard]] bool has_work(std::uint64_t time_ms) const;
  /// Notifies whoever is to be notified. `time_ms` from any beginning.
  void work(std::uint64_t time_ms);

  [[nodiscard]] std::size_t size() const;
  /// Addresses of those who listen to it.
  [[nodiscard]] std::vector<std::string> listeners(const std::string& key) const;
  /// What those at this address listen to.
  [[nodiscard]] std::vector<std::string> listened_by(std::string_view ip) const;

 private:
  struct watch {
    std::uint64_t awaits = 0;  ///< the notification that is not answered
    std::uint32_t repeats = 0;
    bool behind = false;            ///< it changed since
    std::uint8_t reminders = 0;     ///< that are left; none once the client has compared
    std::uint64_t reminder_ms = 0;  ///< when the next one is due
  };
  /// One client may write a namespace in several ways.
  using listener = std::pair<session_ptr, http::tenant_form>;
  using by_key = std::unordered_map<std::string, std::map<listener, watch>>;
  using watched = std::pair<std::string, http::tenant_form>;
  struct client {
    std::set<watched> watches;
    std::unordered_map<std::uint64_t, watched> awaited;  ///< by request
  };
  struct unanswered {
    std::weak_ptr<session> of;
    std::uint64_t request = 0;
  };
  struct notification {
    session_ptr to;
    std::uint64_t request = 0;
    watched what;
  };

  // Under the lock:
  void drop(const session_ptr& who, client& of, const watched& what);
  void notify(const std::string& key, std::uint64_t time_ms, std::vector<notification>& out);
  void notify(const session_ptr& who, watch& w, const watched& what, std::uint64_t time_ms,
              std::vector<notification>& out);
  /// Null when the client is gone or does not listen to it any more.
  watch* find(const session_ptr& who, const watched& what);
  void remind(std::uint64_t time_ms, std::vector<notification>& out);
  void repeat(std::uint64_t time_ms, std::vector<notification>& out);

  const std::shared_ptr<const http::config_table> table_;
  const options options_;

  std::mutex news_mutex_;
  http::config_table::changed_keys news_;
  std::atomic<bool> noted_{false};  ///< news_ holds something

  mutable std::mutex mutex_;
  by_key watches_;
  std::unordered_map<const session*, client> clients_;
  std::multimap<std::uint64_t, unanswered> repeats_;
  std::vector<std::pair<std::weak_ptr<session>, watched>> behind_;  ///< who have answered since
  /// One for each answer of the last pause_ms.
  std::multimap<std::uint64_t, std::pair<std::weak_ptr<session>, watched>> reminders_;
  std::size_t size_ = 0;
};

}  // namespace troupe::grpc
