#include "durable/host/host_services.hpp"

#include <utility>

#include "durable/host/waiting_polls.hpp"
#include "node/node_internals.hpp"

namespace troupe::durable {

host_services host_services::of(node& on) {
  const auto& parts = on.inside();
  return {parts.facts,   parts.others,           parts.backend, parts.groups,
          parts.cluster, parts.backend->waits(), parts.time};
}

void host_services::propose(const std::string& group, raft::bytes command,
                            const propose_options& options, completion done) const {
  if (const auto to = backend_for(done)) {
    to->propose(group, std::move(command), options, std::move(done));
  }
}

void host_services::query(const std::string& group, raft::bytes request,
                          const query_options& options, completion done,
                          groups::wait_ptr wait) const {
  if (const auto to = backend_for(done)) {
    to->query(group, std::move(request), options, std::move(wait), std::move(done));
  }
}

groups::wait_ptr host_services::begin_wait(const std::string& account, const std::string& app,
                                           const poll_query& poll, completion done) const {
  auto reply = without_update(poll);
  // The key is in the request, in the poll and in the index of polls.
  return waits->add({.account = account,
                     .group = app,
                     .bytes = 3 * poll.actor.key.size(),
                     .if_ended = reply ? std::optional(*std::move(reply)) : std::nullopt},
                    std::move(done));
}

std::shared_ptr<groups::local_backend> host_services::backend_for(const completion& done) const {
  auto alive = backend.lock();
  if (!alive) done(raft::unexpected(error{error_code::shutting_down, "the node has stopped", {}}));
  return alive;
}

groups::group_entry_ptr host_services::entry_of(const std::string& group) const {
  const auto table = groups.lock();
  return table ? table->find(group) : nullptr;
}

}  // namespace troupe::durable
