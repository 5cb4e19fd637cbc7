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
  /// Requests fail with shutting_down once the cluster is gone.
  explicit simulated_client(std::weak_ptr<simulated_cluster> cluster)
      : cluster_(std::move(cluster)) {}

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) override;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) override;

 private:
  std::weak_ptr<simulated_cluster> cluster_;
};

}  // namespace troupe::durable
