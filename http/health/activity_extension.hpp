// activity_extension: GET /admin/v1/activity, which collects every node's call counts, backlog and
// recent events, and on request its replica of one group; see
// docs/specification/administration.md#activity. Nodes keep only totals, so the client computes
// rates. Independent of how they are shown.
#pragma once

#include <memory>

#include "groups/tables/neighbours.hpp"
#include "groups/tables/node_history.hpp"
#include "http/actors/actors_extension.hpp"
#include "http/wire/request_counts.hpp"

namespace troupe::http {

struct activity_sources {
  raft::node_id self;
  std::shared_ptr<const request_counts> requests;
  app_source apps;
  std::shared_ptr<cluster_view> view;
  std::shared_ptr<const groups::node_history> history = std::make_shared<groups::node_history>();
};

/// Also serves this node's part to its peers, as long as the extension exists. It makes that in
/// the background, because an app's report visits each of the node's replicas.
extension activity_extension(const std::shared_ptr<groups::neighbours>& peers,
                             caf::actor_system& system, const activity_sources& from);

}  // namespace troupe::http
