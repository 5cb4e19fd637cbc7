// processes: a cluster of real server processes on the loopback interface, in real time. It owns
// their ports, directories and lifetimes. Independent of test frameworks.
//
// Nodes reach each other through a relay in the test process, so a partition needs no privileges.
// The relay reads each connection's handshake, so the nodes cannot use TLS. Nor can they require
// authentication.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "troupe/kinds.hpp"
#include "troupe/test_cluster.hpp"

namespace troupe::testing {

struct processes_options {
  int nodes = 3;  ///< 1 to 9
  int zones = 1;  ///< at most `nodes`
  /// 3 or 5 enables placement, so each shard has that many replicas, spread over the zones. With 0,
  /// every node holds every shard.
  int replicas = 0;
  /// Chooses the faults of random_faults(). Real timing differs between runs all the same.
  random_seed seed{};
  std::vector<std::string> flags{};  ///< for every node, such as {"--log-level", "debug"}
  /// With `replicas`: a node that is down for this long has its replicas rebuilt on the others.
  std::chrono::milliseconds repair_after{300'000};
};

class processes final : public test_cluster {
 public:
  /// `program` is the path of an executable that calls server::run(), and `group` the name of its
  /// app, processor or kind. Returns when all nodes are ready and the replicas are placed.
  processes(const std::string& program, std::string group, const processes_options& options = {});
  /// Kills the nodes and deletes their directories. They are also killed if this thread ends.
  ~processes() override;

  [[nodiscard]] int shards() const override;
  /// Throws failure, with the end of its log, if a node has exited by itself. That node is then
  /// down.
  bool run_until(const std::function<bool()>& is_done, duration timeout) override;

  using test_cluster::group;
  using test_cluster::leader;
  /// Any group of the program. Pass its futures to await().
  [[nodiscard]] troupe::group group(const std::string& name);
  /// Like leader(), for any group of the program, or a shard of any app. Both ignore paused nodes.
  [[nodiscard]] int leader(const std::string& name, int shard = 0);
  /// The nodes that vote in the group, once they have its data. Empty if no running node knows it.
  [[nodiscard]] std::vector<int> replicas_of(const std::string& name);

  /// Creates, removes and lists the groups of kinds. Pass its futures to await().
  [[nodiscard]] group_catalog& catalog();

  /// Stops a running node with SIGSTOP, until resume(), kill() or an upgrade. Its connections stay
  /// open. As in a simulation, heal() does not resume it.
  void pause(int node);
  /// Does nothing unless the node is paused.
  void resume(int node);

  /// Stops one node with SIGTERM, starts another program on its data and waits until it is ready.
  void upgrade(int node, const std::string& program);
  /// Waits until the running nodes are ready, then upgrades all nodes one after the other.
  void rolling_upgrade(const std::string& program);

  /// As host:port.
  [[nodiscard]] std::string http_address(int node) const;
  /// Everything that the node has written to stdout and stderr, over all its restarts.
  [[nodiscard]] std::string output(int node) const;

 private:
  [[nodiscard]] std::shared_ptr<durable::app_client> app_client() override;
  [[nodiscard]] troupe::group shard_group(int shard) override;
  [[nodiscard]] int current_leader(int shard) override;
  [[nodiscard]] bool is_running(int node) override;
  void start_node(int node) override;
  void kill_node(int node) override;
  void set_link(int node, int peer, bool is_cut) override;

  void check_program(const std::string& program) const;
  /// `health` is "live" or "ready".
  void wait_until_node_is(int node, const std::string& health);
  void find_shards(const std::string& program);
  void enable_placement(const processes_options& options);

  struct parts;
  std::unique_ptr<parts> parts_;
};

}  // namespace troupe::testing
