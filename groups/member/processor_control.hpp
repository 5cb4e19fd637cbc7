// processor_control: what a replica does about its processor's versions and faults. As the leader
// it activates versions and transfers leadership while it is faulty, and it carries out an
// operator's decisions. Independent of how faults are found.
// docs/how-to/upgrade.md#upgrade-a-processor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "groups/member/cluster_agreement.hpp"
#include "groups/member/replica_parts.hpp"
#include "groups/member/replica_status.hpp"

namespace troupe::groups {

/// The replica's processor is out of service, so no request may reach the core.
struct processor_outage {
  error why;
  bool is_brief = false;       ///< it ends by itself, so queries should wait rather than fail
  bool stops_group = false;    ///< no healthy replica leads or can take over, so proposals fail
  raft::node_id other_leader;  ///< where proposals go otherwise; none: they wait for a new leader
};

class processor_control {
 public:
  processor_control(replica_parts& replica, cluster_agreement& agreement, replica_status& status)
      : replica_(replica), agreement_(agreement), status_(status) {}

  /// Call it in every flush. It does nothing for a healthy processor without a new version.
  [[nodiscard]] std::optional<processor_outage> update(clock::time_point now);
  /// Has a new leader of a kind's group activate the kind's version, so that not even the first
  /// command is applied with an older one. The log must have the group's level entry by now.
  void follow_kind();
  /// True if the replica must restart.
  bool carry_out(control_request&& r);

 private:
  void leave_spared_handler(const actors::replica_facts& facts);
  void transfer_to_healthy(raft::node_id successor, clock::time_point now);
  void activate_version(std::uint32_t version);
  raft::expected<raft::proposed, raft::refusal> propose(const codec::control& c);
  void commit(control_request&& r);
  codec::halt_reply halt(const codec::control& at);
  void set_aside(control_request&& r);
  bool keep_replica(actors::promise& done);

  replica_parts& replica_;
  cluster_agreement& agreement_;
  replica_status& status_;

  std::pair<raft::term, std::uint32_t> activating_;  ///< the version last proposed, and its term
  raft::term followed_kind_in_;
  clock::time_point next_transfer_{};                ///< of a faulty replica, at the earliest
  /// The term in which the replicas were asked to halt, until the decision is applied or has
  /// failed.
  std::weak_ptr<const raft::term> halt_round_;
};

}  // namespace troupe::groups
