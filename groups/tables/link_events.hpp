// link_events: what has happened to the node's links, for replicas to catch up on. It keeps only
// the latest event of each kind for each peer, so a replica that looks late has no more to do than
// one that looks at once. Independent of groups and actors. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <utility>

#include "raft/types.hpp"

namespace troupe::groups {

class link_events {
 public:
  /// Events are numbered from 1. A field is 0 if there has been no such event.
  struct link {
    bool is_connected = true;
    std::uint64_t changed_at = 0;  ///< it went up or down, or messages were lost
    std::uint64_t gone_at = 0;     ///< the peer's process seemed to have ended
  };
  struct view {
    std::uint64_t latest = 0;
    std::map<raft::node_id, link> links;
  };

  /// `observer` is called after each event, on the thread that reports it. Set it before the first.
  void on_event(std::function<void()> observer) { observer_ = std::move(observer); }

  void set_connected(raft::node_id peer, bool is_connected) {
    record(peer, [is_connected](link& l, std::uint64_t number) {
      l.is_connected = is_connected;
      l.changed_at = number;
    });
  }
  /// Messages of any group, to or from the peer, may have been dropped.
  void messages_lost(raft::node_id peer) {
    record(peer, [](link& l, std::uint64_t number) { l.changed_at = number; });
  }
  /// The connection has closed, or the peer no longer responds to pings.
  void gone(raft::node_id peer) {
    record(peer, [](link& l, std::uint64_t number) { l.gone_at = number; });
  }

  /// No link has changed, but something else that concerns every replica, such as the directory.
  void look_again() {
    record(raft::node_id{}, [](link&, std::uint64_t) {});
  }

  /// The number of the latest event. Takes no lock, because every step of a replica asks.
  [[nodiscard]] std::uint64_t latest() const { return latest_.load(); }
  [[nodiscard]] view current() const {
    const std::lock_guard lock(guard_);
    return {latest_.load(), links_};
  }

 private:
  template <class Change>
  void record(raft::node_id peer, const Change& change) {
    {
      const std::lock_guard lock(guard_);
      change(links_[peer], ++latest_);
    }
    if (observer_) observer_();
  }

  mutable std::mutex guard_;
  std::map<raft::node_id, link> links_;
  std::atomic<std::uint64_t> latest_{0};
  std::function<void()> observer_;
};

}  // namespace troupe::groups
