// local_cluster: three nodes with key-value groups in this process, on loopback ports and in a
// directory that goes with them: a first measurement without a server. Knows nothing of the load.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "bench/load_options.hpp"
#include "troupe/node.hpp"

namespace troupe::bench {

/// Ports that were free a moment ago, all different: they are held together.
std::vector<std::string> free_addresses(std::size_t count);
bool is_ready(node& n);

class local_cluster {
 public:
  /// Ready when it returns, and each node leads a third of the groups; else why not. The nodes'
  /// data goes below `directory`.
  static raft::expected<std::unique_ptr<local_cluster>, std::string> start(
      const std::string& directory, const load_options& load);
  ~local_cluster();
  local_cluster(const local_cluster&) = delete;
  local_cluster& operator=(const local_cluster&) = delete;

  [[nodiscard]] std::vector<std::string> endpoints() const;
  /// Of each group the handle of the node that leads it.
  [[nodiscard]] std::vector<group> leading_groups();

 private:
  local_cluster(std::string root, const load_options& load)
      : root_(std::move(root)), groups_(group_names(load)), is_bare_(load.bare_commands) {}
  [[nodiscard]] std::string open(raft::node_id id);
  [[nodiscard]] std::string spread_leaders();
  /// Of each group that has a leader: which node.
  [[nodiscard]] std::map<std::string, raft::node_id> leaders();

  std::string root_;
  std::vector<std::string> groups_;
  bool is_bare_;
  std::map<raft::node_id, std::string> members_;
  std::map<raft::node_id, std::unique_ptr<node>> nodes_;
};

}  // namespace troupe::bench
