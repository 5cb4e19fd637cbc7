// assessment: what follows for one replica from the reports of its group's replicas: whether its
// data counts, who can replace it, whom it rebuilds, and which version may become active. Pure:
// independent of time and of how reports travel.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "actors/applying/apply_monitor.hpp"
#include "codec/replica_report.hpp"
#include "raft/configuration.hpp"

namespace troupe::groups {

struct reported_replica {
  raft::node_id node;
  const codec::replica_report* report;
};

struct replica_set {
  raft::configuration members;
  /// This node's replica first, then those of the members that respond.
  std::vector<reported_replica> replicas;
  /// Of a shard: the version that the directory has made active for its app, or 0 if some member
  /// has not registered it. It replaces the reports of members that are down.
  std::optional<std::uint32_t> app_version{};

  [[nodiscard]] const codec::replica_report& own() const { return *replicas.front().report; }
};

enum class digest_outcome : std::uint8_t {
  accepted,  ///< no difference is known, or a majority of the voters agrees with this replica
  outvoted,  ///< a majority of the voters agrees on other data
  open,      ///< replicas differ, and no majority is known yet
};

struct digest_result {
  digest_outcome outcome = digest_outcome::accepted;
  raft::log_index at{};                    ///< the replicas differ at this index or before it
  std::vector<raft::node_id> differing{};  ///< from this replica
};

/// `open_at`: an earlier difference that still needs a majority; none if there is no such.
/// Agreement counts only at or after the difference: all replicas agreed before it.
digest_result compare_digests(const replica_set& all, raft::log_index open_at);

/// An index up to which another replica wrote the same but replied otherwise; none if there is
/// none.
raft::log_index replies_differ_at(const replica_set& all);

/// An operator has chosen another replica, and this one has not been rebuilt since.
bool is_superseded(const replica_set& all);
/// This is the chosen replica, and all other members have been rebuilt.
bool is_keep_finished(const replica_set& all);

/// The replicas that need the state of a healthy one, if this node is the one to send it.
std::vector<raft::node_id> replicas_to_rebuild(const replica_set& all);

/// `pinned` is the group's pinned version, or 0.
actors::peer_advice advise(const replica_set& all, std::uint32_t pinned);

}  // namespace troupe::groups
