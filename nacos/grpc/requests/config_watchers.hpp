// config_watchers: notifies gRPC clients when a configuration changes. A notification carries no
// content; the client compares digests again. nacos/behaviour#long-polls. The caller supplies the
// time. Independent of contents and sockets.
//
// At most one notification is unacknowledged; later changes follow the acknowledgement. An
// unacknowledged notification is repeated repeats_max times. Clients also compare everything every
// few minutes.
//
// A client that acknowledges but does not compare is reminded. The Go client drops a notification
// that arrives while it handles another one, and would keep the old content for five minutes.
//
// Thread-safe, but work() must not run concurrently with itself. Limit: watches_max pairs of client
// and configuration.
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

/// The namespace as the client wrote it. Responses and notifications repeat that spelling, because
/// the client uses it as a lookup key.
std::string tenant_as_sent(std::string_view key, http::tenant_form form);

class config_watchers {
 public:
  struct options {
    std::size_t watches_max = 2'000'000;
    std::uint64_t answer_wait_ms = 3'000;
    std::uint64_t pause_ms = 2'000;  ///< before the first repeat; doubled for the second
    std::uint32_t repeats_max = 5;
    std::uint8_t reminders_max = 3;  ///< per change, each pause_ms after the acknowledgement
  };

  config_watchers(std::shared_ptr<const http::config_table> table, options limits)
      : table_(std::move(table)), options_(limits) {}
  explicit config_watchers(std::shared_ptr<const http::config_table> table)
      : config_watchers(std::move(table), options()) {}

  /// Registers the client for these configurations and returns the indexes of those whose digest
  /// differs, without missing a concurrent change. Returns nothing if the limit is reached.
  std::optional<std::vector<std::size_t>> listen(const session_ptr& who,
                                                 const std::vector<http::config_belief>& beliefs,
                                                 const processors::config::config_reader& as = {});
  void ignore(const session_ptr& who, const std::vector<http::config_belief>& beliefs);
  void forget(const session_ptr& who);
  /// Handles an acknowledgement. Returns false if it is not for one of these notifications.
  bool acknowledged(const session_ptr& who, std::uint64_t request, std::uint64_t time_ms);

  /// Does not block. The table must already show the change.
  void changed(const http::config_table::changed_keys& keys);
  [[nodiscard]] bool has_work(std::uint64_t time_ms) const;
  /// Sends the notifications that are due. `time_ms` is monotonic, with any origin.
  void work(std::uint64_t time_ms);

  [[nodiscard]] std::size_t size() const;
  /// The addresses of the clients that listen to a configuration.
  [[nodiscard]] std::vector<std::string> listeners(const std::string& key) const;
  /// The configurations that the clients at this address listen to.
  [[nodiscard]] std::vector<std::string> listened_by(std::string_view ip) const;

 private:
  struct watch {
    std::uint64_t awaits = 0;  ///< the unacknowledged notification
    std::uint32_t repeats = 0;
    bool behind = false;            ///< changed again since then
    std::uint8_t reminders = 0;     ///< remaining; 0 once the client has compared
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
  /// Null if the client is gone or no longer listens to it.
  watch* find(const session_ptr& who, const watched& what);
  void remind(std::uint64_t time_ms, std::vector<notification>& out);
  void repeat(std::uint64_t time_ms, std::vector<notification>& out);

  const std::shared_ptr<const http::config_table> table_;
  const options options_;

  std::mutex changes_mutex_;
  http::config_table::changed_keys changes_;
  std::atomic<bool> noted_{false};  ///< changes_ is not empty

  mutable std::mutex mutex_;
  by_key watches_;
  std::unordered_map<const session*, client> clients_;
  std::multimap<std::uint64_t, unanswered> repeats_;
  std::vector<std::pair<std::weak_ptr<session>, watched>> behind_;  ///< acknowledged since
  /// One per acknowledgement within the last pause_ms.
  std::multimap<std::uint64_t, std::pair<std::weak_ptr<session>, watched>> reminders_;
  std::size_t size_ = 0;
};

}  // namespace troupe::grpc
