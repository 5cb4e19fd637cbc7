#include "backup/directory_calls.hpp"

#include "backup/awaited.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

error catch_up_with_directory(node& on, std::chrono::milliseconds timeout) {
  awaited<error> caught_up;
  on.inside().cluster->catch_up(caught_up.taker(), timeout);
  return caught_up.wait(no_response());
}

raft::expected<std::shared_ptr<const placement::directory>, error> current_directory(node& on) {
  auto why = catch_up_with_directory(on);
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  return on.inside().cluster->snapshot();
}

error change_directory(node& on, const placement::command& asked) {
  awaited<directory_result> done;
  on.inside().cluster->propose(asked, std::nullopt, done.taker());
  return done.wait({{error_code::outcome_unknown, "no response", {}}, std::nullopt}).why;
}

}  // namespace troupe::groups
