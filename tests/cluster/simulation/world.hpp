// world: the simulated nodes with the programs of these tests. Independent of what is done to the
// nodes and of what is checked.
#pragma once

#include <vector>

#include "apps/simulator/nodes/node_world.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "node/health_surveyor.hpp"

namespace troupe::simulated {

using registrations = std::set<std::uint64_t>;  ///< of worker apps

/// The election timeout. It is short, so that loops with fixed intervals cost little.
inline constexpr std::chrono::milliseconds timeout{200};

/// What a node runs.
struct program {
  struct app {
    std::uint32_t shards = 1;
    std::uint32_t version = 1;
    bool has_actors = false;  ///< it is a relay_app(); otherwise its shards count commands
    friend bool operator==(const app&, const app&) = default;
  };
  std::set<std::string> processors;
  std::map<std::string, app> apps;
  bool has_tenants = false;  ///< the kind `tenant`, whose groups count commands
  bool has_banks = false;    ///< the kind `bank`; see bank_ledger
  friend bool operator==(const program&, const program&) = default;
};

/// A running node, as its HTTP routes see it.
struct node_access {
  node& self;
  groups::cluster_directory& directory;
  groups::health_surveyor& health;
  std::function<void(std::function<void(placement::cluster_reports)>)> collect_reports;
};

class world : public node_world {
 public:
  using processor_maker =
      std::function<std::shared_ptr<processor>(const std::string& group, raft::group_id id)>;

  world(std::uint64_t seed, bool is_verbose, processor_maker make_processor)
      : node_world(seed, timeout, is_verbose), make_processor_(std::move(make_processor)) {}
  ~world() { stop_all(); }
  world(const world&) = delete;
  world& operator=(const world&) = delete;

  /// If set, the worker apps of the nodes that start from now on are real; otherwise the shards of
  /// those count commands.
  bool has_real_workers = false;

  void start_program(node_id id, const program& runs, node_set listed, bool joins);
  /// Calls `work` on the running node's machine, and then lets its actors run.
  void on(node_id id, const std::function<void(const node_access&)>& work);
  /// Those that the running node has added, or stores a replica of.
  [[nodiscard]] registrations worker_apps_on(node_id id) const;
  /// The groups of kinds that the running node has any record of.
  [[nodiscard]] std::set<raft::group_id> tenants_on(node_id id) const;
  /// Whether the running node leads the group, in its own opinion.
  [[nodiscard]] bool leads(node_id id, const std::string& group) const;
  /// As the running node has applied them; empty without a replica.
  [[nodiscard]] raft::configuration members_on(node_id id, const std::string& group) const;

 private:
  void add(node& to, const program& runs);

  processor_maker make_processor_;
  std::map<node_id, std::shared_ptr<groups::health_surveyor>> surveyors_;
};

}  // namespace troupe::simulated
