// hosted_store: a key-value store that speaks the shard protocol beside its own plain commands, as
// its processor and the rest of its node see it. Independent of HTTP, of CAF and of the store's
// messages. Thread-safe and non-blocking.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "durable/protocol.hpp"
#include "troupe/group.hpp"
#include "troupe/processor.hpp"

namespace troupe {
class node;
}

namespace troupe::durable {

// A poll's actor has one of these types, and the watched key or prefix as its key.
inline constexpr std::string_view key_watch = "key";
inline constexpr std::string_view prefix_watch = "prefix";
/// The call that starts the recording of events, if it has not started, and returns the cursor.
inline constexpr std::string_view record_events_call = "record";

struct store_commit {
  shard_status status{};
  event_cursor cursor{};            ///< its epoch is 0 until the recording starts
  std::vector<std::string> keys{};  ///< those of the events that were recorded
  bool is_reloaded = false;
};

/// What the store's processor reports from its hooks.
class store_listener {
 public:
  virtual ~store_listener() = default;
  virtual void committed(const store_commit& commit) = 0;
  virtual void leadership_changed(bool is_leading) = 0;
};

/// See hosted_app. Requests are trusted.
class hosted_store {
 public:
  virtual ~hosted_store() = default;
  virtual void call(call_command command, const propose_options& options, completion done) = 0;
  /// The first poll starts the recording.
  virtual std::function<void()> watch(const std::string& account, const poll_query& query,
                                      const query_options& options, completion done) = 0;
  virtual void release_polls() = 0;
};

using store_maker = std::function<std::unique_ptr<processor>(store_listener&)>;
/// Like node::add().
error add_store(node& to, const std::string& group, const store_maker& make);
/// Null if the group is not such a store.
std::shared_ptr<hosted_store> find_store(node& on, const std::string& group);

}  // namespace troupe::durable
