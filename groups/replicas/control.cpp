#include "groups/replicas/control.hpp"

#include <utility>

#include "groups/replicas/set_aside.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

void send_control(const group_entry& entry, control_request&& r) {
  // Not through the member, which restarts after a query is abandoned.
  if (r.wanted.kind == codec::control_kind::rebuild ||
      r.wanted.kind == codec::control_kind::reject_queries) {
    follow_decision(*entry.monitor(), r.wanted);
    return r.done->answer(response{});
  }
  if (const auto member = entry.actor()) actors::send(*member, std::move(r));
}

void ask_control(const actors::peer_links& links, raft::node_id node,
                 const codec::group_control& sent, clock::time_point now,
                 std::chrono::milliseconds timeout, completion done) {
  codec::request r;
  r.kind = codec::request_kind::service;
  r.service = codec::service_kind::control;
  r.data = raft::bytes(codec::encode_group_control(sent));
  ask_node(links, node, std::move(r), now, timeout, std::move(done));
}

}  // namespace troupe::groups
