// simulated_client: carries a test's requests to simulated nodes. Like a real client, it finds the
// leader and retries only what was not applied. Independent of what the requests mean.
#pragma once

#include <memory>
#include <string>

#include "troupe/group.hpp"

namespace troupe::durable {

class simulated_cluster;

class simulated_client final : public group_backend {
 public:
  /// Requests fail with shutting_down once the cluster is gone. A client on a node reaches only
  /// the nodes that are connected to it; the test's client, on node 0, reaches all.
  simulated_client(std::weak_ptr<simulated_cluster> cluster, int node)
      : cluster_(std::move(cluster)), node_(node) {}

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) override;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) override;

 private:
  std::weak_ptr<simulated_cluster> cluster_;
  int node_;
};

}  // namespace troupe::durable
