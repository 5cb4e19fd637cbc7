#include "durable/host/host_services.hpp"

#include <utility>

#include "node/node_internals.hpp"

namespace troupe::durable {

host_services host_services::of(node& on) {
  const auto& parts = on.inside();
  return {parts.facts,  parts.others,  parts.backend,
          parts.groups, parts.cluster, parts.options.client_memory,
          parts.time};
}

void host_services::propose(const std::string& group, raft::bytes command,
                            const propose_options& options, completion done) const {
  if (const auto to = backend_for(done)) {
    to->propose(group, std::move(command), options, std::move(done));
  }
}

void host_services::query(const std::string& group, raft::bytes request,
                          const query_options& options, completion done) const {
  if (const auto to = backend_for(done)) {
    to->query(group, std::move(request), options, std::move(done));
  }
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
