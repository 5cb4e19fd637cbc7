// replica_parts: what every part of a replica (member.hpp) works with: the Raft core, the node's
// shared actors and tables, and the replica's own actors. Only the group actor's thread uses it.
// Independent of those parts.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/applying/monitored_state.hpp"
#include "groups/member/closure.hpp"
#include "groups/messages.hpp"
#include "groups/tables/services.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

/// What a replica needs of the group actor that holds it.
struct role_host {
  caf::actor_system* system = nullptr;
  group_actor self;
  std::function<void(const caf::actor&)> link;
  std::function<void(const caf::actor&)> unlink;
};

struct replica_parts {
  const services node;
  const group_spec spec;
  const role_host host;

  // The rest is set once the replica has loaded.

  /// Empty again from the moment that a snapshot starts to replace the replica's state.
  std::optional<raft::core> core{};
  group_entry_ptr entry{};  ///< null only in tests that run a replica without a registry
  std::shared_ptr<actors::apply_monitor> monitor{};
  std::shared_ptr<const actors::monitored_state> data{};
  actors::fsm_caller_actor fsm_caller{};
  raft::log_index applied{};  ///< the last entry that the processor's state contains
  groups::closure closure{};  ///< kept up to date by membership_changes

  [[nodiscard]] const node_facts& facts() const { return *node.facts; }
  [[nodiscard]] bool leads() const { return core->soft().role == raft::role::leader; }
  [[nodiscard]] bool is_closed() const { return closure.is_closed(core->peers()); }
  /// The nodes whose clocks give the group's time. The voters that a restore has demoted still
  /// count: otherwise one wrong clock could end all the restored leases.
  [[nodiscard]] std::vector<raft::node_id> clock_voters(const raft::configuration& peers) const {
    if (peers.learners.empty() && !peers.is_joint()) return peers.voters;
    const auto demoted = entry ? entry->demoted_voters() : std::vector<raft::node_id>{};
    auto nodes = peers.members();
    std::erase_if(nodes, [&](raft::node_id id) {
      return !peers.is_voter(id) && !closure.has_demoted(id) &&
             !std::ranges::binary_search(demoted, id);
    });
    return nodes;
  }

  /// Links a child actor to the group actor, so that each exits with the other.
  template <class Handle>
  void adopt(const char* role, const Handle& child) const {
    const auto untyped = caf::actor_cast<caf::actor>(child);
    host.link(untyped);
    node.roles->add(role, untyped);
  }
  /// Stops a child actor without stopping the group actor.
  template <class Handle>
  void release(const Handle& child) const {
    host.unlink(caf::actor_cast<caf::actor>(child));
    actors::stop(child);
  }

  /// Has the FSM caller complete `done` once the entry that was appended `at` is applied.
  void complete_when_applied(const raft::proposed& at, clock::time_point deadline,
                             promise_ptr done) const {
    done->if_dropped(lost_after_append());
    actors::expect_applied expected{at.first, at.term, {}};
    expected.proposals.push_back({deadline, std::move(done)});
    actors::send(fsm_caller, std::move(expected));
  }

  /// The result of a request whose entry is in the log when the replica restarts: another leader
  /// may still commit that entry. It is never freed, so that its copies share no reference count.
  static const actors::shared_error& lost_after_append() {
    static const auto* const lost = new actors::shared_error(
        actors::shared_error(),
        new const error{error_code::outcome_unknown, "the member was restarted", {}});
    return *lost;
  }
};

}  // namespace troupe::groups
