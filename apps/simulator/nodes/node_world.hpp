// node_world: real nodes on simulated machines, on one thread and in virtual time. Each node has
// its own actor system and its own clocks, which drift. The same seed gives the same run.
// Independent of what is done to the nodes and of what is checked.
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

#include "persistence/memory_state.hpp"
#include "troupe/node.hpp"

namespace troupe::simulated {

using raft::node_id;
using node_set = std::set<node_id>;
using duration = std::chrono::nanoseconds;

/// A check has failed.
struct violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

enum class disk_state : std::uint8_t {
  works,
  full,        ///< only part of the reserve is free
  over_quota,  ///< writes fail although there is free space
  hangs,       ///< log writes wait. A step cannot block, so probes fail instead.
};

class network;

class node_world {
 public:
  /// Adds a node's groups. The result is destroyed just before the node stops.
  using node_setup = std::function<std::shared_ptr<void>(node&)>;

  /// With `is_verbose`, the nodes' logs and each note() go to standard output.
  node_world(std::uint64_t seed, std::chrono::milliseconds election_timeout, bool is_verbose);
  ~node_world();
  node_world(const node_world&) = delete;
  node_world& operator=(const node_world&) = delete;

  // ---- time and randomness ----------------------------------------------------------------------

  [[nodiscard]] duration now() const { return now_; }
  void after(duration delay, std::function<void()> event);
  /// The same, but it waits while the node is paused.
  void after_on(node_id id, duration delay, std::function<void()> event);
  /// Throws the first violation. Ends early once `is_interrupted` is true.
  void pass(duration time, const bool& is_interrupted = false);
  [[nodiscard]] std::chrono::milliseconds election_timeout() const { return election_timeout_; }
  /// The right time of day, since 1970.
  [[nodiscard]] duration wall() const { return wall_origin_ + now_; }
  /// Moves the wall clocks of all nodes, and no other clock.
  void set_wall(duration time) { wall_origin_ = time - now_; }
  /// False if `holds` is still false after `limit`.
  bool pass_until(const std::function<bool()>& holds, duration limit);
  /// From 0 to `count` - 1.
  std::uint64_t below(std::uint64_t count) { return random_() % count; }
  duration up_to(duration most) { return most * below(101) / 100; }
  node_id one_of(const node_set& nodes);

  // ---- nodes ------------------------------------------------------------------------------------

  /// How far the wall clocks of the nodes that start from now on may differ.
  duration clock_spread = std::chrono::hours{10};
  /// For the nodes that start from now on.
  bool has_lease_reads = false;

  static std::string address_of(node_id id) { return "node" + to_string(id) + ":7000"; }
  /// `listed` and `joins` are --members and --join.
  void start(node_id id, const node_setup& setup, node_set listed, bool joins);
  /// Half of the time the power fails: connections stay open, and the state is lost.
  void crash(node_id id);
  /// Its clocks go on, but nothing runs on it, and it does not count as running. Its connections
  /// time out. Only resume() may follow.
  void pause(node_id id);
  void resume(node_id id);
  [[nodiscard]] bool is_paused(node_id id) const { return paused_.contains(id); }
  /// The node must not be running.
  void erase_disk(node_id id);
  void set_disk(node_id id, disk_state state);
  /// The files of the node's log, by path, as in a snapshot of its machine.
  using disk_image = std::map<std::string, std::string>;
  [[nodiscard]] disk_image image_of(node_id id) const;
  /// The node must not be running, and cannot detect this.
  void roll_back(node_id id, const disk_image& image);
  [[nodiscard]] node_set running() const;
  /// Null unless it is running. Call its functions inside enter().
  [[nodiscard]] node* find(node_id id) const;
  /// Calls `work` on the node's machine, and then lets its actors run.
  void enter(node_id id, const std::function<void()>& work);
  /// Of the node's replica; null if it has none.
  [[nodiscard]] const persistence::memory_keys* rows_of(node_id id, raft::group_id group) const;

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

 protected:
  /// For a destructor, if the nodes refer to members of the subclass.
  void stop_all();

 private:
  class host;

  std::mt19937_64 random_;
  bool is_verbose_;
  std::chrono::milliseconds election_timeout_;
  std::string directory_;
  duration now_{};
  duration wall_origin_ = std::chrono::years{56};
  std::string failure_;
  std::set<std::pair<node_id, node_id>> cuts_;
  std::multimap<duration, std::function<void()>> events_;
  std::map<node_id, std::vector<std::function<void()>>> paused_;  ///< with the events that wait
  std::unique_ptr<network> network_;
  std::map<node_id, std::unique_ptr<host>> hosts_;
};

}  // namespace troupe::simulated
