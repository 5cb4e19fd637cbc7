// world: a cluster in virtual time that runs the real directory, planner, reconcile step and
// replica rule. Raft is modelled: a group is one log with a leader, and a replica is the index that
// it holds. Independent of Catch; tests/simulation/ checks Raft itself.
//
// It injects crashes, full disks, stale directories, lost reports and random proposals. It checks
// that a group has one initial configuration, that no replica is deleted without a newer order,
// that moves stay within the limits, and that the placement converges and then rests. Planted bugs
// show that these checks can fail. The program cluster_placement_tests runs 40 seeds and the
// scenarios, and with "[long]" 960 more seeds. "25 nodes*" prints moves, planner time and
// background messages.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/placement/reconcile.hpp"
#include "cluster/placement/replica_rule.hpp"
#include "tests/cluster/placement/fixture.hpp"
#include "tests/cluster/placement/simulation/auditor.hpp"
#include "tests/simulation/chance.hpp"

namespace troupe::placement::testing {

/// Mistakes that the code around the pure functions could make.
enum class planted_bug : std::uint8_t {
  none,
  forgets_creation,        ///< a replica does not record the generation that created it
  starts_from_desired,     ///< a new replica takes the desired voters for the initial ones
  ignores_tombstone,       ///< a node creates a replica as if it had never had one
  deletes_unknown,         ///< a node deletes a replica instead of reporting it
  loses_move_counts,       ///< the directory does not store the nodes' move counts
  reports_converged_once,  ///< a leader does not repeat a report that was lost
  reports_growth_as_size,  ///< leaders report the bytes written recently
};

struct world_options {
  std::string zones;  ///< one letter per node
  std::size_t shards = 0;
  std::uint64_t seed = 1;
  std::uint32_t replicas = 3;
  /// Steps take several rounds, nodes see old directories, and reports get lost. Otherwise a move
  /// finishes within one round.
  bool is_rough = true;
  planted_bug bug = planted_bug::none;
  std::size_t tenants = 0;  ///< groups of the kind `shop`
};

struct model_node {
  bool is_up = true;
  bool is_disk_full = false;
  std::uint64_t used_bytes = 0;
};

struct model_replica {
  stored_replica stored;
  raft::log_index created_at;  ///< the end of the directory's log at that time
  std::uint64_t match = 0;     ///< 0: it is empty
  std::uint32_t copy_steps = 0;
};

/// A configuration entry.
struct model_entry {
  raft::configuration peers;
  generation recorded;
  raft::log_position position;
};

struct model_group {
  group_id id;
  std::uint64_t bytes = 0;
  node_id leader;
  raft::term term;
  std::uint64_t last = 0;
  std::uint64_t commit = 0;
  model_entry latest;
  model_entry committed;
  generation reported;  ///< the last one sent as converged
  std::map<node_id, model_replica> replicas;
  std::map<node_id, raft::configuration> started_from;  ///< the replicas that did not start empty
  std::vector<group_record> history;  ///< every version of its record, for stale views
};

class world {
 public:
  /// Creates the directory, `kv` and the shards. Their replicas start in the first rounds.
  explicit world(world_options options);

  // ---- operators and faults (world.cpp) ---------------------------------------------------------

  /// False if the command is rejected or the directory has no leader.
  bool submit(const command& asked);
  node_id add_node(char zone);
  void set_up(node_id node, bool is_up);
  void set_disk_full(node_id node, bool is_full);
  /// Proposes a move or a cancellation, without regard for any rule.
  void propose_at_random();
  /// A restore on this node holds about half of the groups, or ends its hold.
  void hold_at_random(node_id node);
  /// Proposes again a command that was accepted earlier.
  void replay_old_command();
  /// Each node that is up acts on every version of its groups' records.
  void replay_old_directories();

  // ---- time (world.cpp, settling.cpp) -----------------------------------------------------------

  /// A round is 5 s: the groups work, the nodes report, and the planner runs once.
  void run(std::uint64_t rounds = 1);
  void skip(std::uint64_t span_ms) { log_.now_ms += span_ms; }
  /// Runs until nothing is left to do, and checks that the placement has converged.
  void settle(std::uint64_t rounds_max = 2'000);
  /// Checks that nothing moves for longer than the cooldown, while shard sizes fluctuate.
  void rest(std::uint32_t noise_percent = 2);
  /// Changes the reported size of each shard, around its true size.
  void fluctuate(std::uint32_t noise_percent);

  // ---- results ----------------------------------------------------------------------------------

  [[nodiscard]] const directory& state() const { return log_.state; }
  [[nodiscard]] const cluster_reports& reports() const { return reports_; }
  [[nodiscard]] std::uint64_t now_ms() const { return log_.now_ms; }
  [[nodiscard]] const std::map<node_id, model_node>& nodes() const { return nodes_; }
  [[nodiscard]] const std::map<group_id, model_group>& groups() const { return groups_; }
  [[nodiscard]] node_id leader_of(group_id group) const { return groups_.at(group).leader; }

  simulation::chance random;
  violation found = violation::none;  ///< the first
  std::uint64_t moves = 0;
  std::uint64_t cancellations = 0;
  std::uint64_t transfers = 0;
  std::uint64_t waits_for_holds = 0;
  std::uint64_t plans = 0;
  std::uint64_t entries = 0;  ///< of the directory's log, which reach every node
  std::uint64_t targets_examined_max = 0;
  double planner_seconds = 0;  ///< of CPU; for information only
  /// Called when a leader has taken a step.
  std::function<void(group_id, step_kind)> on_step;

 private:
  // world.cpp
  void create_apps();
  void add_group(group_id id);
  void accepted(const command& asked, const entry_stamp& entry, const node_list& before);
  void record_changed(group_id id);
  void wake_all();
  void report_nodes();
  void run_planner();
  void violate(violation what);
  [[nodiscard]] bool has_directory() const;

  // groups.cpp; each step returns whether there may be more to do
  bool step(model_group& group);
  bool elect(model_group& group);
  bool replicate(model_group& group);
  bool lead(model_group& group);
  void append(model_group& group, const raft::configuration& peers, generation recorded);
  void transfer(const leader_transfer& asked);
  void report_group(const model_group& group);
  [[nodiscard]] node_list members_with(const model_group& group, const raft::configuration& peers,
                                       std::uint64_t match_min) const;

  // replicas.cpp
  bool step_replicas(model_group& group);
  bool step_replica(model_group& group, node_id node, const group_record* stale);
  void create_replica(model_group& group, node_id node);
  void audit_start(model_group& group, node_id node, const raft::configuration& initial);
  void audit_deletion(const model_group& group, node_id node);
  const group_record* stale_record(const model_group& group);

  // settling.cpp
  [[nodiscard]] bool is_waiting() const;
  [[nodiscard]] bool has_converged(const model_group& group) const;

  world_options options_;
  fixture log_{"", false};
  auditor auditor_;
  std::map<node_id, model_node> nodes_;
  std::map<group_id, model_group> groups_;
  std::set<group_id> busy_;  ///< the groups that may have something to do
  cluster_reports reports_;
  node_id planner_;
  plan last_plan_;
  std::vector<command> old_commands_;
};

}  // namespace troupe::placement::testing
