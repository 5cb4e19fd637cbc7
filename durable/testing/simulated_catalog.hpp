// simulated_catalog: the kinds of a simulation, and the requests that create, find, list and remove
// their groups. A removal follows a node's own rules, and so first settles the group's channels.
// Independent of what the groups run.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "codec/catalog.hpp"
#include "codec/channel_rows.hpp"
#include "troupe/kinds.hpp"

namespace troupe::durable {

class simulated_cluster;

/// Its requests are events of the cluster, so that must not run after this object has ended.
class simulated_catalog {
 public:
  /// Gets the name of a group.
  using definer = std::function<kind_definition(const std::string&)>;

  /// `zones` and `replicas` are those of lay_out_shards().
  simulated_catalog(simulated_cluster& cluster, std::vector<int> zones, int replicas)
      : cluster_(cluster), zones_(std::move(zones)), replicas_(replicas) {}

  void add_kind(const std::string& kind, definer define) { kinds_[kind] = std::move(define); }
  [[nodiscard]] bool has_kind(std::string_view kind) const { return kinds_.contains(kind); }
  /// The voters of each of `count` new groups.
  [[nodiscard]] std::vector<std::vector<raft::node_id>> lay_out(std::uint32_t count) const;
  /// Enters the group into the directory at once. Its kind must exist, and its name must be free.
  std::uint32_t create(const std::string& group, std::string key,
                       std::optional<codec::tenant_id> tenant);

  /// As group_catalog::ask_catalog(). `done` is called from a later event.
  void ask(const codec::catalog_request& request, std::chrono::milliseconds timeout,
           completion done);

 private:
  class pending_request;

  simulated_cluster& cluster_;
  std::vector<int> zones_;
  int replicas_;
  std::map<std::string, definer, std::less<>> kinds_;
};

}  // namespace troupe::durable
