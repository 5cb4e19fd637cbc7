// prepared_state: the message by which a node gives its own replica the state from a backup, as if
// a leader had sent a snapshot.
//
// Only a group's sole voter may accept it. Its log defines what is committed, so no node can hold
// anything that contradicts the new state, or elect a leader that does; the new index is beyond
// every earlier entry. The other replicas then receive it like any snapshot.
#pragma once

#include <utility>

#include "codec/group_level.hpp"
#include "raft/core.hpp"
#include "raft/message.hpp"

namespace troupe::groups {

/// What a prepared state presumes of the replica. It travels in the term field, because this
/// message never leaves the node.
struct state_premise {
  codec::group_level level = codec::group_level::level_0;
  /// The log ended here when the group was found to be empty. None if its data may be discarded.
  raft::log_index empty_at{};

  static constexpr std::uint64_t levels = 256;

  [[nodiscard]] raft::term packed() const {
    return raft::term{(empty_at.value() * levels) + static_cast<std::uint64_t>(level)};
  }
  static state_premise in(raft::term packed) {
    return {static_cast<codec::group_level>(packed.value() % levels),
            raft::log_index{packed.value() / levels}};
  }
};

/// The files are needed as long as `snapshot.source` is held.
inline raft::message prepared_state(raft::node_id self, state_premise premise,
                                    raft::install_snapshot snapshot) {
  return {self, self, premise.packed(), std::move(snapshot)};
}

/// Null if the message comes from another replica.
inline const raft::install_snapshot* prepared_in(const raft::message& m) {
  return m.from == m.to ? std::get_if<raft::install_snapshot>(&m.body) : nullptr;
}

/// `level` is the group's.
inline bool may_take(const raft::message& m, const raft::core_status& now,
                     codec::group_level level) {
  const auto& point = std::get<raft::install_snapshot>(m.body).point;
  const bool is_alone = now.soft.role == raft::role::leader &&
                        now.peers.voters == std::vector{now.self} && !now.peers.is_joint() &&
                        now.peers_committed && now.peers_applied;
  const auto premise = state_premise::in(m.term);
  const bool is_still_empty = premise.empty_at.is_none() || now.last <= premise.empty_at;
  const bool is_as_prepared = now.peers == point.peers && premise.level == level &&
                              now.hard.term <= point.term && now.last < point.index;
  return is_alone && is_as_prepared && is_still_empty;
}

}  // namespace troupe::groups
