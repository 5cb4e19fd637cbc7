// simulated_client: carries a test's requests to simulated nodes. Like a real client, it finds the
// leader and retries only what was not applied. Its clock runs a session's retries in virtual time.
// Independent of what the requests mean.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "groups/requests/timed_backend.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

class simulated_cluster;
struct simulated_request;

class simulated_client final : public group_backend, public groups::backend_clock {
 public:
  /// Requests fail with shutting_down once the cluster is gone. A client on a node reaches only
  /// the nodes that are connected to it; the test's client, on node 0, reaches all. Once
  /// `*is_killed` is true, it sends nothing and calls nothing, like a killed process.
  simulated_client(std::weak_ptr<simulated_cluster> cluster, int node,
                   std::shared_ptr<const bool> is_killed = nullptr, std::string caller = {})
      : cluster_(std::move(cluster)),
        node_(node),
        is_killed_(std::move(is_killed)),
        caller_(std::move(caller)) {}

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) override;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) override;
  /// The same for channels; see simulated_request.
  void propose_channel(const std::string& group, std::vector<raft::bytes> commands,
                       std::chrono::milliseconds timeout, completion done) const;
  void query_channels(const std::string& group, raft::bytes request, const query_options& options,
                      completion done) const;

  [[nodiscard]] time_point time_now() const override;
  void run_after(std::chrono::milliseconds pause, std::function<void()> task) const override;

 private:
  void send(const std::string& group, simulated_request request, std::chrono::milliseconds timeout,
            completion done) const;

  std::weak_ptr<simulated_cluster> cluster_;
  int node_;
  std::shared_ptr<const bool> is_killed_;
  std::string caller_;
};

}  // namespace troupe::durable
