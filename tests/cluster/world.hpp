// world: real nodes on simulated machines, on one thread and in virtual time. Each node has its own
// actor system and its own clocks, which drift. The same seed gives the same run. Independent of
// what is done to the nodes and of what is checked.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "groups/directory/cluster_directory.hpp"
#include "node/health_surveyor.hpp"
#include "node/node.hpp"
#include "placement/planner/reports.hpp"

namespace troupe::simulated {

using raft::node_id;
using node_set = std::set<node_id>;
using registrations = std::set<std::uint64_t>;  ///< of worker apps
using duration = std::chrono::nanoseconds;

/// The election timeout. It is short, so that loops with fixed intervals cost little.
inline constexpr std::chrono::milliseconds timeout{200};

/// A check has failed.
struct violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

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
  friend bool operator==(const program&, const program&) = default;
};

enum class disk_state : std::uint8_t {
  works,
  full,        ///< only part of the reserve is free
  over_quota,  ///< writes fail although there is free space
  hangs,       ///< log writes wait. A step cannot block, so probes fail instead.
};

/// A running node, as its HTTP routes see it.
struct node_access {
  node& self;
  groups::cluster_directory& directory;
  groups::health_surveyor& health;
  std::function<void(std::function<void(placement::cluster_reports)>)> collect_reports;
};

class network;

class world {
 public:
  using processor_maker =
      std::function<std::shared_ptr<processor>(const std::string& group, raft::group_id id)>;

  /// With `is_verbose`, the nodes' logs and each note() go to standard output.
  world(std::uint64_t seed, bool is_verbose, processor_maker make_processor);
  ~world();
  world(const world&) = delete;
  world& operator=(const world&) = delete;

  // ---- time and randomness ----------------------------------------------------------------------

  [[nodiscard]] duration now() const { return now_; }
  void after(duration delay, std::function<void()> event);
  /// Throws the first violation.
  void pass(duration time);
  /// False if `holds` is still false after `limit`.
  bool pass_until(const std::function<bool()>& holds, duration limit);
  /// From 0 to `count` - 1.
  std::uint64_t below(std::uint64_t count) { return random_() % count; }
  duration up_to(duration most) { return most * below(101) / 100; }
  node_id one_of(const node_set& nodes);

  // ---- nodes ------------------------------------------------------------------------------------

  /// How far the wall clocks of the nodes that start from now on may differ.
  duration clock_spread = std::chrono::hours{10};
  /// If set, their worker apps are real; otherwise the shards of those count commands.
  bool has_real_workers = false;

  static std::string address_of(node_id id) { return "node" + to_string(id) + ":7000"; }
  /// `listed` and `joins` are --members and --join.
  void start(node_id id, const program& runs, node_set listed, bool joins);
  /// Half of the time the power fails: connections stay open, and the state is lost.
  void crash(node_id id);
  /// The node must not be running.
  void erase_disk(node_id id);
  void set_disk(node_id id, disk_state state);
  [[nodiscard]] node_set running() const;
  /// Calls `work` on the running node's machine, and then lets its actors run.
  void on(node_id id, const std::function<void(const node_access&)>& work);
  /// The same for code that needs no access.
  void enter(node_id id, const std::function<void()>& work);
  /// Those that the running node has added, or stores a replica of.
  [[nodiscard]] registrations worker_apps_on(node_id id) const;

  void cut(node_id a, node_id b);
  /// Repairs the node's links, or all links if it is none.
  void repair(node_id id);
  /// Whether a link of the node is cut, or any link if it is none.
  [[nodiscard]] bool is_cut(node_id id) const;
  [[nodiscard]] bool is_cut(node_id a, node_id b) const { return cuts_.contains({a, b}); }

  // ---- results ----------------------------------------------------------------------------------

  void note(const std::string& text) const;
  /// For code that runs inside a node, where an exception would be contained.
  void fail(const std::string& why);
  /// Of the link and the time of every frame.
  [[nodiscard]] std::uint64_t digest() const;

 private:
  class host;

  std::mt19937_64 random_;
  bool is_verbose_;
  processor_maker make_processor_;
  std::string directory_;
  duration now_{};
  std::string failure_;
  std::set<std::pair<node_id, node_id>> cuts_;
  std::multimap<duration, std::function<void()>> events_;
  std::unique_ptr<network> network_;
  std::map<node_id, std::unique_ptr<host>> hosts_;
};

}  // namespace troupe::simulated
