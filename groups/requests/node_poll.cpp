#include "groups/requests/node_poll.hpp"

#include <memory>
#include <mutex>
#include <utility>

#include "groups/requests/neighbours.hpp"

namespace troupe::groups {

void poll_nodes(const neighbours& peers, std::chrono::milliseconds timeout,
                std::function<void(std::vector<raft::node_id>)> done) {
  struct tally {
    std::mutex guard;
    std::size_t awaited = 0;
    std::vector<raft::node_id> responding;
    std::function<void(std::vector<raft::node_id>)> done;
  };
  const auto others = peers.others();
  if (others.empty()) return done({});
  const auto shared = std::make_shared<tally>();
  shared->awaited = others.size();
  shared->done = std::move(done);
  for (const auto& other : others) {
    // No node serves this name, so every version returns unknown_group at once.
    peers.ask(other.node, "#poll", {}, timeout, [shared, id = other.node](const auto& reply) {
      std::unique_lock lock(shared->guard);
      if (reply || reply.error().code == error_code::unknown_group) {
        shared->responding.push_back(id);
      }
      if (--shared->awaited > 0) return;
      lock.unlock();
      shared->done(std::move(shared->responding));
    });
  }
}

}  // namespace troupe::groups
