// diagnosis: turns the nodes' reports into findings, each with a remedy. Pure: sends no requests
// and reads no clock.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::apps {

/// A handshake between the reporting node and `peer` that keeps failing.
struct rejection {
  std::uint64_t peer = 0;
  std::string address;      ///< of the peer's process; may be empty
  bool is_by_peer = false;  ///< the peer rejects the reporting node, not the other way round
  std::string reason;       ///< other_cluster, lost_data, clone, not_member, old_level or other
  std::string message;
};

/// A node that responded. Whatever an older version does not report is absent and not checked.
struct examined_node {  // NOLINT(bugprone-exception-escape): JSON's destructor allocates
  std::uint64_t id = 0;
  std::string version;
  nlohmann::json groups = nlohmann::json::array();  ///< of GET /admin/v1/groups
  std::vector<std::string> not_ready;               ///< the reasons
  std::vector<std::string> conflicts;               ///< only from nodes that report no `rejections`
  std::map<std::string, double> metrics;            ///< by series, labels included
  /// Local time in seconds since the epoch. The node read its clock between the two.
  double asked_s = 0;
  double answered_s = 0;
  std::string address;                                    ///< its peer address
  nlohmann::json unregistered = nlohmann::json::array();  ///< stored groups without a processor
  std::vector<rejection> rejections;
  std::map<std::string, std::string> settings;      ///< that must match on all nodes, by flag name
  std::map<std::string, std::string> fingerprints;  ///< of the secret ones
  /// Of GET /admin/v1/apps, with `oldest_effect_ms` added if there are effects, and the `actor`
  /// with the longest pause for each reason in `paused`.
  nlohmann::json apps = nlohmann::json::array();
  nlohmann::json unknown = nlohmann::json::array();  ///< replicas that the directory does not know

  [[nodiscard]] std::optional<double> metric(const std::string& series) const;
};

struct examination {  // NOLINT(bugprone-exception-escape): JSON's destructor allocates
  std::vector<examined_node> nodes;
  std::vector<std::string> unanswered;            ///< why, for each endpoint
  std::vector<std::string> unexamined;            ///< requests that failed, and why
  std::map<std::string, std::string> unresolved;  ///< hosts of members, and why
  std::map<std::string, std::string> denied;  ///< endpoints that reject our credentials, and why
  nlohmann::json placement;  ///< GET /admin/v1/placement; null if there is no directory
  nlohmann::json plan;       ///< null unless placement is enabled
};

struct finding {
  std::string topic;
  std::string fault;
  std::string remedy;
};

/// Empty if the cluster is healthy.
std::vector<finding> diagnose(const examination& seen);

}  // namespace troupe::apps
