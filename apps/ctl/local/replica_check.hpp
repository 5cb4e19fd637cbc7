// replica_check: proves that the replicas of every group are equal, while clients may be writing.
// Independent of the faults that came before.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "apps/ctl/local/control.hpp"

namespace troupe::apps::local {

/// The hashes of one group's replicas. Only those at the same index can be compared, but different
/// pairs of replicas may meet at different indexes.
class replica_hashes {
 public:
  void add(int node, std::uint64_t index, const std::string& hash);
  /// Empty unless two replicas had different hashes at one index.
  [[nodiscard]] const std::string& difference() const { return difference_; }
  /// Whether a chain of equal hashes connects all these nodes.
  [[nodiscard]] bool are_equal(const std::set<int>& nodes) const;

 private:
  std::map<std::uint64_t, std::pair<int, std::string>> first_at_;  ///< node and hash, by index
  std::map<int, int> class_of_;  ///< nodes that are known to be equal have the same value
  std::string difference_;
};

struct replica_check {
  int equal_groups = 0;
  std::vector<std::string> problems;  ///< includes the groups that could not be compared
};

replica_check check_replicas(const session& s, const cluster_status& nodes);

}  // namespace troupe::apps::local
