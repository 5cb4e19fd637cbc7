// peer_liveness: which peers respond to sync requests, what they last reported, and when each is
// due for the next request. The caller supplies the time. Independent of instances.
//
// Link pings (actors/links/peer_dialer.hpp) show only that a connection is alive. A peer counts as
// live here once it responds to sync requests, and its response lists the owners that it can reach.
// A link that works in only one direction therefore counts as down on both sides.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "nacos/naming/copies/copy_messages.hpp"

namespace troupe::naming {

class peer_liveness {
 public:
  /// A response takes at most a second. A peer that is this late may still be alive, but other
  /// nodes have newer information about it.
  static constexpr std::uint64_t late_after_ms = 3'000;

  /// Sets the current list of peers.
  void set_peers(const std::vector<raft::node_id>& others);

  [[nodiscard]] bool is_due(raft::node_id node, std::uint64_t now_ms, bool is_urgent) const;
  /// The time until the peer may be asked again; 0 if it may be asked now.
  [[nodiscard]] std::uint64_t pause_left_ms(raft::node_id node, std::uint64_t now_ms) const;
  [[nodiscard]] std::vector<raft::node_id> all() const;
  void asked(raft::node_id node, std::uint64_t now_ms);
  void answered(raft::node_id node, const sync_response& response, std::uint64_t now_ms);
  /// `has_no_copies`: the peer runs a version without this protocol.
  void failed(raft::node_id node, bool has_no_copies, std::uint64_t now_ms);

  /// The owner in the peer's last response; nothing if it never responded.
  [[nodiscard]] std::optional<instance_owner> owner_at(raft::node_id node) const;
  [[nodiscard]] bool reaches(const instance_owner& who, std::uint64_t now_ms,
                             std::uint64_t within_ms = silent_after_ms) const;
  /// True if this node and its responsive peers are a majority.
  [[nodiscard]] bool reaches_majority(std::uint64_t now_ms, std::uint64_t within_ms) const;
  [[nodiscard]] std::vector<owner_status> heard(std::uint64_t now_ms) const;
  /// The peers that clients may be redirected to.
  [[nodiscard]] std::vector<raft::node_id> ready(std::uint64_t now_ms) const;
  /// True if the peer is unreachable or runs a version without this protocol.
  [[nodiscard]] bool is_unavailable(raft::node_id node) const;
  /// The owners that the peer reaches or remembers; empty if the peer itself is late.
  [[nodiscard]] std::span<const owner_status> known_to(raft::node_id node,
                                                       std::uint64_t now_ms) const;
  /// The peer to ask about an owner that this node cannot reach: the first one that reaches it,
  /// otherwise the one that remembers the latest revision.
  [[nodiscard]] raft::node_id best_source(const instance_owner& who, std::uint64_t now_ms) const;

 private:
  struct other {
    std::uint32_t unanswered = 0;
    std::uint64_t asked_ms = 0;
    std::uint64_t next_ms = 0;  ///< earliest time of the next request
    std::uint64_t answered_ms = 0;
    bool has_answered = false;
    bool has_failed = false;  ///< on the last attempt
    bool has_copies = false;
    sync_response response;  ///< without the updates
  };

  [[nodiscard]] bool is_heard(const other& o, std::uint64_t now_ms, std::uint64_t within_ms) const {
    return o.has_answered && now_ms - o.answered_ms < within_ms;
  }

  std::map<raft::node_id, other> others_;
};

}  // namespace troupe::naming
