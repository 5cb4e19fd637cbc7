// placement_description: the directory, plans and drains as JSON; see
// docs/specification/administration.md.
// Pure functions that take time proportional to the number of groups. Independent of requests.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/planner/node_checks.hpp"
#include "cluster/placement/planner/reports.hpp"

namespace troupe::http {

/// What one node knows about the cluster at one moment.
struct cluster_survey {
  std::shared_ptr<const placement::directory> directory;
  placement::cluster_reports reports{};
  std::map<raft::node_id, std::string> addresses{};
  std::uint64_t now_ms = 0;
  bool is_current = false;  ///< `directory` has everything that was committed before the survey
};

nlohmann::ordered_json describe_placement(const cluster_survey& survey);
nlohmann::ordered_json describe_plan(const cluster_survey& survey);
/// The members that the shards follow without placement, and the shards that have yet to.
nlohmann::ordered_json describe_cluster_members(const placement::directory& state);

using node_description_result = raft::expected<nlohmann::ordered_json, placement::rejection>;
node_description_result describe_drain(const cluster_survey& survey, raft::node_id node);

}  // namespace troupe::http
