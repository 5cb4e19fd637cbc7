#include "groups/replicas/control.hpp"

#include <utility>

#include "groups/node_internals.hpp"

namespace troupe {

void control_group(node& on, const std::string& group, const codec::control& wanted,
                   std::function<void(error)> done) {
  on.inside().backend->control(
      group, wanted, [done = std::move(done)](const result& r) { done(r ? error{} : r.error()); });
}

void groups::send_control(const std::shared_ptr<group_entry>& entry, const codec::control& wanted,
                          bool may_forward, completion done) {
  if (!entry) {
    return done(raft::unexpected(error{error_code::unknown_group, "there is no such group", {}}));
  }
  auto promised = std::make_shared<actors::promise>(std::move(done), entry->not_taken());
  if (const auto member = entry->actor()) {
    actors::send(*member, control_request{wanted, clock::now() + control_timeout, may_forward,
                                          std::move(promised)});
  }
}

}  // namespace troupe
