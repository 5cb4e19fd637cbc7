// placement_extension: the routes and metrics of placement; see
// docs/specification/administration.md. Any node serves them from its own replica of the directory.
// Independent of how moves are made.
//
// Responses are built on the HTTP server's worker threads, whose queue bounds them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "codec/membership.hpp"
#include "http/extension.hpp"

namespace troupe::http {

struct placement_source {
  std::shared_ptr<groups::cluster_directory> directory;
  /// See groups::collect_reports.
  std::function<void(std::function<void(placement::cluster_reports)>)> collect_reports;
  /// The peer addresses of all nodes.
  std::function<std::map<raft::node_id, std::string>()> addresses;

  /// See node/node_membership.hpp. remove_node ignores the address.
  using node_change =
      std::function<void(raft::node_id, std::string address, std::function<void(error)> done)>;
  /// An empty `group` means all. See groups::member_request.
  std::function<void(std::string group, codec::membership_request wanted, bool is_resumed,
                     std::function<void(error)> done)>
      change_members;
  node_change add_node;
  node_change remove_node;
  node_change replace_node;
  /// See groups::check_no_unregistered. May be null.
  std::function<error(raft::node_id, const std::set<std::string>& ignored)> check_removal;
  /// Must succeed before a kind is removed; see group_permissions::end(). May be null.
  std::function<void(const std::string& kind, std::function<void(error)> done)> before_kind_removal;
};

extension placement_extension(placement_source from);

}  // namespace troupe::http
