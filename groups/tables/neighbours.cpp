#include "groups/tables/neighbours.hpp"

#include <utility>

namespace troupe::groups {

std::vector<neighbours::other> neighbours::others() const {
  std::vector<other> all;
  for (const auto& [node, address] : facts_->nodes->addresses()) {
    if (node != facts_->self) all.push_back({node, facts_->nodes->is_connected(node)});
  }
  return all;
}

void ask_node(const actors::peer_links& links, raft::node_id node, codec::request r,
              clock::time_point now, std::chrono::milliseconds timeout, completion done) {
  const auto link = links.find(node);
  if (!link) {
    return done(raft::unexpected(
        error{error_code::unreachable, "there is no link to node " + to_string(node), {}}));
  }
  r.timeout_ms = static_cast<std::uint32_t>(timeout.count());
  r.forwarded = true;
  const error lost{error_code::unreachable, "the link was restarted", {}};
  actors::send(*link,
               actors::forward_request{std::move(r), now + timeout,
                                       std::make_shared<actors::promise>(std::move(done), lost)});
}

void ask_part(const actors::peer_links& links, raft::node_id node, std::string_view part,
              raft::bytes payload, clock::time_point now, std::chrono::milliseconds timeout,
              completion done) {
  codec::request r;
  r.kind = codec::request_kind::service;
  r.service = codec::service_kind::part;
  r.part = part;
  r.data = std::move(payload);
  ask_node(links, node, std::move(r), now, timeout, std::move(done));
}

void neighbours::ask(raft::node_id node, std::string_view part, raft::bytes payload,
                     std::chrono::milliseconds timeout, completion done) const {
  ask_part(*links_, node, part, std::move(payload), clock::now(), timeout, std::move(done));
}

void neighbours::serve(const std::string& part, handler answer) {
  const std::lock_guard lock(guard_);
  if (answer) {
    parts_[part] = std::make_shared<const handler>(std::move(answer));
  } else {
    parts_.erase(part);
  }
}

void neighbours::stop_serving() {
  decltype(parts_) handlers;  // destroyed after unlocking: what they own may call serve()
  const std::lock_guard lock(guard_);
  handlers.swap(parts_);
}

void neighbours::answer(const std::string& part, raft::bytes payload, completion done) const {
  std::shared_ptr<const handler> served;
  {
    const std::lock_guard lock(guard_);
    const auto found = parts_.find(part);
    if (found != parts_.end()) served = found->second;
  }
  if (served) return (*served)(std::move(payload), std::move(done));
  done(raft::unexpected(error{error_code::unknown_group, "no such server component: " + part, {}}));
}

}  // namespace troupe::groups
