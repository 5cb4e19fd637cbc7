// host_services: the parts of a node that the hosts of apps, shards and stores use. Independent of
// those hosts.
#pragma once

#include <memory>

#include "cluster/cluster_parts.hpp"
#include "durable/protocol.hpp"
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
  std::shared_ptr<groups::wait_table> waits;
  std::shared_ptr<groups::node_clock> time{};

  static host_services of(node& on);

  // Like those of the backend. They fail with shutting_down once the node is gone.
  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) const;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done, groups::wait_ptr wait = nullptr) const;
  /// Enters a poll of an app or store in the node's wait_table. If it is ended early, it completes
  /// without an update. Null if it is rejected; `done` then has the error.
  [[nodiscard]] groups::wait_ptr begin_wait(const std::string& account, const std::string& app,
                                            const poll_query& poll, completion done) const;
  /// Null once the node is gone; `done` then has the error.
  [[nodiscard]] std::shared_ptr<groups::local_backend> backend_for(const completion& done) const;
  /// Null if this node has no replica of the group.
  [[nodiscard]] groups::group_entry_ptr entry_of(const std::string& group) const;
};

}  // namespace troupe::durable
