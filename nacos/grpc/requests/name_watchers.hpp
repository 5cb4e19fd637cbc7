// name_watchers: who is told over his connection which services, or configurations, there are under
// a pattern, and when one comes or goes. nacos-interfaces#names-under-a-pattern. Not what they
// hold. Told the time; knows nothing of sockets and of how clients ask.
//
// A client has one push unanswered for each pattern; what comes and goes meanwhile follows, unless
// it has changed back. The first names go in portions, with a mark behind the last one, for which
// clients wait without limit.
//
// From any thread, but for work(): one at a time. Bounds: patterns_max patterns on the node,
// names_max names of each that a client is told, watches_max pairs of client and pattern.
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

#include "nacos/grpc/requests/name_pattern.hpp"
#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

/// Services or configurations: what they are, and how clients are told.
struct watched_names {
  std::string_view module;
  std::string_view sync_type;    ///< of the push that has several names
  std::string_view change_type;  ///< of the push that has one
  std::string_view key;          ///< the member that is the name
  std::string_view change_member;
  std::string_view added;
  std::string_view removed;
  std::size_t portion = 10;

  /// The name as clients know it.
  std::function<std::string(const resource_name&)> text;
  std::function<bool(const resource_name&)> exists;
  /// Visits all of one namespace, until it hears false. May take long.
  using visitor = std::function<bool(const resource_name&)>;
  std::function<void(const std::string& namespace_id, const visitor&)> each;
};

class name_watchers {
 public:
  struct options {
    std::size_t patterns_max = 20;
    std::size_t names_max = 500;
    std::size_t watches_max = 20'000;
    std::uint64_t repeated_ms = 6'000;  ///< after a push that nobody answers
  };
  enum class outcome : std::uint8_t {
    watching,
    unreadable,         ///< the pattern is none
    too_many_patterns,  ///< nothing is watched
    too_many_names,     ///< as many as there may be are told
  };

  name_watchers(watched_names of, options limits) : of_(std::move(of)), options_(limits) {}
  explicit name_watchers(watched_names of) : name_watchers(std::move(of), options()) {}

  /// `known` is what the client has already. Looks at all there are.
  outcome watch(const session_ptr& who, const std::string& pattern, bool is_first,
                const std::vector<std::string>& known);
  void ignore(const session_ptr& who, const std::string& pattern);
  void forget(const session_ptr& who);
  /// The client has answered a push; false when it was none of these.
  bool acknowledged(const session_ptr& who, std::uint64_t request);

  /// One may have come or gone. Returns at once; whether anybody watches anything.
  bool changed(const resource_name& n);
  [[nodiscard]] bool has_work(std::uint64_t time_ms) const;
  /// Pushes what is to be pushed. `time_ms` from any beginning.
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
    watch_of(session_ptr by, std::string as_written, name_pattern read)
        : who(std::move(by)), text(std::move(as_written)), pattern(std::move(read)) {}

    const session_ptr who;
    const std::string text;
    const name_pattern pattern;
    std::vector<std::uint64_t> told;      ///< digests of what the client knows, sorted
    std::map<std::string, bool> pending;  ///< names, and whether they are there
    std::size_t portions = 0;             ///< of the first names; 0: those are told
    std::size_t portion = 0;              ///< the last of them that was pushed
    bool is_listing = false;  ///< its names are being looked up: no change goes before them
    bool is_first = false;    ///< clients wait for the mark behind them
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
  std::map<std::string, std::size_t> patterns_;  ///< how many watch each
  std::map<names, bool> changed_;
  std::atomic<std::size_t> size_{0};
};

}  // namespace troupe::grpc
