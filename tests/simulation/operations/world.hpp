// world: one seed of the operations simulation: a cluster, and an operator who makes mistakes and
// finally repairs them. Independent of the protocol simulation.
#pragma once

#include "tests/simulation/operations/cluster.hpp"
#include "tests/simulation/plan.hpp"

namespace troupe::simulation::operations {

class world {
 public:
  /// `kept` and `out` as for trace.
  world(std::uint64_t seed, const plan_changes& changes, std::size_t kept, std::FILE* out);

  /// Throws a violation.
  void run();
  [[nodiscard]] const trace& story() const { return story_; }
  [[nodiscard]] std::string describe() const { return cluster_.describe(); }

 private:
  enum class role : std::uint8_t { none, learner, voter };
  /// A membership change that waits at its leader for responses.
  struct pending_change {
    machine* leader = nullptr;
    raft::term term;
    raft::configuration_change change;
    raft::member_poll poll;
    std::uint64_t asked_at = 0;
  };

  // ---- world.cpp --------------------------------------------------------------------------
  void wait(std::uint32_t ticks);
  void ambush();
  machine& any_node();
  [[nodiscard]] std::vector<raft::node_id> all_ids() const;
  void join_sides();
  void repair();
  void replace_outdated_node();
  bool is_repaired();

  // ---- mistakes.cpp -----------------------------------------------------------------------
  void start_with_any_flags(machine& m);
  void begin_incomplete();
  void start_node();
  void restart_node();
  void stop_node();
  void partition();
  void want_other_role();
  void roll_out();
  void lose_disk();
  void lose_majority();
  void start_foreign_node();
  void run_clone();
  void send_stray_message();
  /// The voters, if every group has the same ones and each has applied its configuration.
  std::vector<raft::node_id> stable_voters();

  // ---- membership.cpp ---------------------------------------------------------------------
  void lose(machine& m);
  [[nodiscard]] bool can_lose(raft::node_id id);
  void release_lost_ids();
  raft::configuration_change next_change(const raft::configuration& peers);
  void change_members(std::uint32_t group);
  void rescue();

  trace story_;
  cluster cluster_;
  std::uint64_t mistakes_end_at_;
  std::map<raft::node_id, role> wanted_;
  std::vector<raft::node_id> lost_;  ///< wiped, and not yet removed from every group
  std::array<std::optional<pending_change>, group_count> pending_;
  bool needs_rescue_ = false;
  bool changes_members_ = true;
  bool is_repairing_ = false;
};

}  // namespace troupe::simulation::operations
