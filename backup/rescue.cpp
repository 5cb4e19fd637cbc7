#include "backup/rescue.hpp"

#include <memory>
#include <utility>

#include "node/node_internals.hpp"

namespace troupe {

void rescue(node& on, const std::string& group, std::string plan,
            std::function<void(rescue_result)> done) {
  const auto entry = on.inside().groups->find(group);
  if (!entry) {
    return done(
        raft::unexpected(error{error_code::unknown_group, "there is no group " + group, {}}));
  }
  const auto view = std::make_shared<rescue_view>();
  auto answer = std::make_shared<actors::promise>(
      [view, done = std::move(done)](const result& r) {
        done(r ? rescue_result(*view) : rescue_result(raft::unexpected(r.error())));
      },
      error{error_code::no_leader, "the group is being loaded", {}});
  if (const auto member = entry->actor()) {
    actors::send(*member, groups::rescue_request{std::move(plan), view, std::move(answer)});
  }
}

}  // namespace troupe
