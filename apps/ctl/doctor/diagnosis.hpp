// diagnosis: from what the nodes told of themselves to what is wrong, and the command that mends
// it. Asks nobody and reads no clock.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::apps {

/// A node that answered. What an older version does not tell is missing, and not judged.
struct examined_node {  // NOLINT(bugprone-exception-escape): JSON's destructor allocates
  std::uint64_t id = 0;
  std::string version;
  nlohmann::json groups = nlohmann::json::array();  ///< of GET /admin/v1/groups
  std::vector<std::string> not_ready;               ///< the reasons
  std::vector<std::string> conflicts;               ///< of GET /admin/v1/conflicts
  std::map<std::string, double> metrics;            ///< by series, labels included
  /// By our own clock, in seconds since the epoch: the node read its clock between the two.
  double asked_s = 0;
  double answered_s = 0;

  [[nodiscard]] std::optional<double> metric(const std::string& series) const;
};

struct examination {
  std::vector<examined_node> nodes;
  std::vector<std::string> unanswered;            ///< why, for each endpoint
  std::vector<std::string> unexamined;            ///< questions that a node failed, and why
  std::map<std::string, std::string> unresolved;  ///< hosts of members, and why
};

struct finding {
  std::string topic;
  std::string fault;
  std::string remedy;
};

/// Empty when all is well.
std::vector<finding> diagnose(const examination& seen);

}  // namespace troupe::apps
