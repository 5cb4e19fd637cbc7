// processor_control: what a replica does about its processor's versions and faults. As the leader
// it activates versions and hands over while it is faulty, and it carries out an operator's
// decisions. docs/how-to/upgrade-a-processor.md.
#pragma once

#include <cstdint>
#include <utility>

#include "groups/member/level_agreement.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class processor_control {
 public:
  /// The parts of the loaded member that holds it. Only `entry` may be null.
  struct replica {
    const node_parts& node;
    const group_spec& spec;
    const level_agreement& level;
    raft::core& core;
    actors::apply_monitor& monitor;
    actors::fsm_caller_actor fsm_caller;
    group_entry* entry;
  };
  explicit processor_control(replica parts) : of_(std::move(parts)) {}

  /// For the leader, after every input. True if it has begun to transfer leadership.
  bool lead(const actors::replica_facts& facts, bool is_faulty, clock::time_point now);
  /// For a replica that is stuck: abandons a handler that an operator has already set aside, as
  /// happens if the replica reaches the entry before it reads the decision.
  void leave_spared_handler(const actors::replica_facts& facts);
  /// True: the member has to start again.
  bool carry_out(control_request&& r);

 private:
  void activate_version(std::uint32_t version);
  raft::expected<raft::proposed, raft::refusal> propose(const codec::control& c);
  void commit(control_request&& r);
  codec::halt_reply halt(const codec::control& at);
  void set_aside(control_request&& r);
  bool keep_replica(actors::promise& done);

  replica of_;
  std::pair<raft::term, std::uint32_t> activating_;  ///< the version last proposed, and its term
  clock::time_point next_hand_over_{};               ///< of a faulty replica, at the earliest
  /// The term in which the replicas were asked to halt, until the decision is applied or has
  /// failed.
  std::weak_ptr<const raft::term> halt_round_;
};

}  // namespace troupe::groups
