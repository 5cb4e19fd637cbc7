#include "node/replica_comparison.hpp"

#include <utility>

#include "groups/replicas/content_checker.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

void compare_replicas(node& on, const std::string& group,
                      std::function<void(const raft::expected<comparison_report, error>&)> done) {
  on.inside().checker().compare(group, [done = std::move(done)](const comparison_result& found) {
    if (!found) return done(raft::unexpected(found.error()));
    done(comparison_report{found->own.content.index, found->are_all_equal(),
                           differing(found->own, found->others)});
  });
}

}  // namespace troupe::groups
