// sync_rounds: tracks which peers have sent every change that they had at a given moment. A caller
// takes a ticket, and only the response to a request that was sent after that counts for it. Each
// peer has one such request in flight, which all earlier tickets share. The caller supplies the
// time. Independent of instances and links.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/types.hpp"

namespace troupe::naming {

class sync_rounds {
 public:
  /// How long a ticket waits. A peer that has been this slow delays no further ticket.
  static constexpr std::uint64_t timeout_ms = 1'000;

  struct ticket {
    std::uint64_t number = 0;
    std::uint64_t taken_ms = 0;
  };
  struct outcome {
    std::vector<raft::node_id> missed;  ///< the peers whose changes may be missing
    /// False if one of them is only slow. The others are down or partitioned.
    bool is_complete = true;
  };

  void set_peers(const std::vector<raft::node_id>& others);
  ticket begin(std::uint64_t now_ms) { return {++last_ticket_, now_ms}; }
  /// Nothing while the ticket has to wait. Tickets finish in the order in which they were taken.
  [[nodiscard]] std::optional<outcome> outcome_of(const ticket& t, std::uint64_t now_ms) const;

  /// True if the peer needs a request that it responds to immediately.
  [[nodiscard]] bool is_due(raft::node_id node) const;
  /// Such a request was sent.
  void asked(raft::node_id node, std::uint64_t now_ms);
  /// Any request ended. `has_all`: neither it nor its response left anything for a further one.
  void answered(raft::node_id node, bool was_immediate, bool has_all);
  void failed(raft::node_id node, bool was_immediate);

 private:
  struct peer {
    std::uint64_t synced = 0;     ///< the last ticket that it has served
    std::optional<ticket> asked;  ///< the last ticket, and the time, when the request was sent
    bool is_down = false;         ///< its last request failed
  };

  std::uint64_t last_ticket_ = 0;
  std::map<raft::node_id, peer> peers_;
};

}  // namespace troupe::naming
