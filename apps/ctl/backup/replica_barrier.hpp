// replica_barrier: decides from the group lists of all nodes whether every replica has applied the
// writes that were acknowledged before the first lists. Pure: independent of requests and clocks.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "apps/ctl/group_problems.hpp"

namespace troupe::apps {

class replica_barrier {
 public:
  /// Empty once all replicas have passed.
  std::string obstacle(const std::vector<group_listing>& listings);

 private:
  void note_leaders(const std::vector<group_listing>& listings);
  [[nodiscard]] std::string obstacle_of(const nlohmann::json& replica) const;

  std::map<std::string, std::uint64_t> targets_;  ///< log indexes, by group
};

}  // namespace troupe::apps
