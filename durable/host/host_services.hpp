// host_services: the parts of a node that the hosts of apps, shards and stores use. Independent of
// those hosts.
#pragma once

#include <memory>

#include "actors/links/memory_budget.hpp"
#include "cluster/cluster_parts.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe {
class node;
}

namespace troupe::durable {

/// The node's tables own the hosts, so references that lead back to them are weak.
struct host_services {
  std::shared_ptr<const groups::node_facts> facts;
  std::shared_ptr<groups::neighbours> nodes;
  std::weak_ptr<groups::local_backend> backend;
  std::weak_ptr<groups::local_groups> groups;
  std::weak_ptr<groups::cluster_directory> directory;
  std::shared_ptr<actors::memory_budget> client_memory;
  std::shared_ptr<groups::node_clock> time{};

  static host_services of(node& on);

  // Like those of the backend. They fail with shutting_down once the node is gone.
  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) const;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) const;
  /// Null once the node is gone; `done` then has the error.
  [[nodiscard]] std::shared_ptr<groups::local_backend> backend_for(const completion& done) const;
  /// Null if this node has no replica of the group.
  [[nodiscard]] groups::group_entry_ptr entry_of(const std::string& group) const;
};

}  // namespace troupe::durable
