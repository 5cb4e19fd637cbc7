#include "backup/directory_calls.hpp"

#include "backup/awaited.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

raft::expected<std::shared_ptr<const placement::directory>, error> current_directory(node& on) {
  const auto& cluster = on.inside().cluster;
  awaited<error> caught_up;
  cluster->catch_up(caught_up.taker());
  auto why = caught_up.wait(no_response());
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  return cluster->snapshot();
}

error change_directory(node& on, const placement::command& asked) {
  awaited<directory_result> done;
  on.inside().cluster->propose(asked, std::nullopt, done.taker());
  return done.wait({{error_code::outcome_unknown, "no response", {}}, std::nullopt}).why;
}

}  // namespace troupe::groups
