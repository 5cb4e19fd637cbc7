#include "groups/replicas/control.hpp"

#include <utility>

#include "groups/replicas/set_aside.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe {

void groups::send_control(const std::shared_ptr<group_entry>& entry, const codec::control& wanted,
                          bool may_forward, completion done) {
  if (!entry) {
    return done(raft::unexpected(error{error_code::unknown_group, "there is no such group", {}}));
  }
  // Not through the member, which restarts after a query is abandoned.
  if (wanted.kind == codec::control_kind::rebuild ||
      wanted.kind == codec::control_kind::reject_queries) {
    follow_decision(*entry->monitor(), wanted);
    return done(response{});
  }
  auto promised = std::make_shared<actors::promise>(std::move(done), entry->not_taken());
  if (const auto member = entry->actor()) {
    actors::send(*member, control_request{wanted, clock::now() + control_timeout, may_forward,
                                          std::move(promised)});
  }
}

}  // namespace troupe
