// process_choice: which process this node accepts as each other node, when a cloned data directory
// runs beside its original. A pure state machine: independent of actors, clocks, locks and links.
//
// A process is identified by the address in its hello. A node first *claims* a process, then asks
// its reachable peers for their claims, and accepts Raft messages from the process only if no peer
// claims another. As each node claims before it asks, at least one of two competing nodes sees the
// other's claim. If they still differ, e.g. after a partition, the lower node id prevails.
//
// A node waits up to one election timeout for a connected peer, and a fifth of that for one that
// has not completed a handshake. A process that is already accepted wins, and the other is rejected
// while it runs. A node checks again after each restart, disconnection or election timeout without
// traffic.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "codec/founding.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

class process_choice {
 public:
  /// In any unit; it never decreases.
  using time = std::uint64_t;

  /// A process that is unresponsive for `timeout` no longer keeps another out, and a peer that does
  /// not respond within it is not waited for. Peers must be asked at least twice per `timeout`.
  process_choice(raft::node_id self, time timeout) : self_(self), timeout_(timeout) {}

  /// A hello or any later frame has arrived from this process. Returns the address of the process
  /// that keeps it out, in which case its connection is to be closed; otherwise empty.
  std::string heard(raft::node_id node, const std::string& address, std::uint64_t incarnation,
                    time now);
  /// The connection to the node has closed: its process no longer keeps another out.
  void lost(raft::node_id node);

  /// Increases with each new claim. Peers are then to be asked again.
  [[nodiscard]] std::uint64_t round() const { return round_; }
  [[nodiscard]] std::vector<codec::process_claim> claims(time now) const;
  /// The process at `address` has reported its claims: in response to a question sent in
  /// `asked_in_round`, or unasked (0). Returns those that have overruled a claim of this node.
  std::vector<codec::process_claim> receive(raft::node_id from, const std::string& address,
                                            std::vector<codec::process_claim> claims,
                                            std::uint64_t asked_in_round, time now);
  /// Accepts each claimed process that has reported itself, once all of `reachable` have been
  /// consulted. Returns their nodes, whose messages may have been dropped until now.
  std::vector<raft::node_id> settle(const std::vector<raft::node_id>& reachable, time now);

  /// Whether Raft messages from this process may be delivered.
  [[nodiscard]] bool accepts(raft::node_id node, const std::string& address) const;

 private:
  struct claim {
    std::string address;
    std::uint64_t incarnation = 0;
    std::uint64_t round = 0;
    time made_at = 0;
    time heard_at = 0;
    bool is_connected = true;
    bool has_reported = false;
    bool is_accepted = false;
  };
  struct peer_claims {
    std::vector<codec::process_claim> claims;
    std::uint64_t answered_round = 0;
    time received_at = 0;
  };

  [[nodiscard]] bool is_live(const claim& own, time now) const;
  [[nodiscard]] std::string rival_at_peers(raft::node_id node, const std::string& address,
                                           time now) const;

  raft::node_id self_;
  time timeout_;
  std::uint64_t round_ = 0;
  std::map<raft::node_id, claim> claims_;
  std::map<raft::node_id, peer_claims> peers_;
};

}  // namespace troupe::groups
