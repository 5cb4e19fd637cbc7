// fuzzy_watchers: pushes to gRPC clients the names (not the contents) of the services or
// configurations that match a pattern, and later additions and removals.
// nacos/behaviour#names-under-a-pattern. The caller supplies the time. Independent of sockets and
// request formats.
//
// A client has at most one unacknowledged push per pattern; later changes follow unless they were
// reverted. The initial names are sent in batches, followed by an end marker, for which clients
// wait without a timeout.
//
// Thread-safe, but work() must not run concurrently with itself. Limits: patterns_max patterns per
// node, names_max names per watch, watches_max pairs of client and pattern.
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
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/grpc/requests/fuzzy_pattern.hpp"
#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

/// Describes either services or configurations: how to list them and how to push them.
struct watched_names {
  std::string_view module;
  std::string_view sync_type;    ///< the type of a push with several names
  std::string_view change_type;  ///< the type of a push with one name
  std::string_view key;          ///< the JSON member that holds the name
  std::string_view change_member;
  std::string_view added;
  std::string_view removed;
  std::size_t batch_size = 10;

  /// The name in the clients' format.
  std::function<std::string(const resource_name&)> text;
  std::function<bool(const resource_name&)> exists;
  /// Visits every name in a namespace until the visitor returns false. May be slow.
  using visitor = std::function<bool(const resource_name&)>;
  std::function<void(const std::string& namespace_id, const visitor&)> each;
  /// What a watch in this namespace needs read permission for.
  http::resource (*resource)(std::string_view namespace_id) = nullptr;
};

class fuzzy_watchers {
 public:
  struct options {
    std::size_t patterns_max = 20;
    std::size_t names_max = 500;
    std::size_t watches_max = 20'000;
    std::uint64_t repeated_ms = 6'000;  ///< after an unacknowledged push
  };
  enum class outcome : std::uint8_t {
    watching,
    unreadable,         ///< the pattern is invalid
    too_many_patterns,  ///< nothing is watched
    too_many_names,     ///< only names_max names are pushed
  };

  fuzzy_watchers(watched_names of, options limits) : of_(std::move(of)), options_(limits) {}
  explicit fuzzy_watchers(watched_names of) : fuzzy_watchers(std::move(of), options()) {}

  /// `known` holds the names that the client already has. Scans the whole namespace.
  outcome watch(const session_ptr& who, const std::string& pattern, bool is_first,
                const std::vector<std::string>& known);
  void ignore(const session_ptr& who, const std::string& pattern);
  void forget(const session_ptr& who);
  /// Handles an acknowledgement. Returns false if it is not for one of these pushes.
  bool acknowledged(const session_ptr& who, std::uint64_t request);

  /// Notes a possible addition or removal without blocking. Returns whether any watch exists.
  bool changed(const resource_name& n);
  [[nodiscard]] bool has_work(std::uint64_t time_ms) const;
  /// Sends the pushes that are due. `time_ms` is monotonic, with any origin.
  void work(std::uint64_t time_ms);

 private:
  struct names {
    std::string namespace_id;
    std::string group;
    std::string name;
    friend auto operator<=>(const names&, const names&) = default;
    [[nodiscard]] resource_name view() const { return {namespace_id, group, name}; }
  };
  struct push {
    std::uint64_t request = 0;
    std::string_view type;
    json_members members;
  };
  struct watch_of {
    watch_of(session_ptr by, std::string as_written, fuzzy_pattern read)
        : who(std::move(by)), text(std::move(as_written)), pattern(std::move(read)) {}

    const session_ptr who;
    const std::string text;
    const fuzzy_pattern pattern;
    std::vector<std::uint64_t> sent;      ///< sorted hashes of the names that the client has
    std::map<std::string, bool> pending;  ///< names, and whether they exist
    std::size_t batches = 0;              ///< number of initial batches; 0 once all are sent
    std::size_t batch = 0;                ///< the last batch that was pushed
    bool is_listing = false;              ///< the initial names are being listed; changes wait
    bool is_first = false;                ///< the client waits for the end marker
    std::optional<push> unanswered;
    std::uint64_t pushed_ms = 0;
  };
  using watch_ptr = std::shared_ptr<watch_of>;
  using watch_key = std::pair<const session*, std::string>;

  // Under the lock:
  void note(watch_of& w, const std::string& name, bool is_there) const;
  [[nodiscard]] std::optional<push> next_push(watch_of& w) const;
  [[nodiscard]] push several(watch_of& w) const;
  [[nodiscard]] push one(watch_of& w, const std::string& name, bool is_there) const;

  const watched_names of_;
  const options options_;
  mutable std::mutex mutex_;
  std::map<watch_key, watch_ptr> watches_;
  std::map<std::string, std::size_t> patterns_;  ///< the number of watches per pattern
  std::map<names, bool> changed_;
  std::atomic<std::size_t> size_{0};
};

}  // namespace troupe::grpc
