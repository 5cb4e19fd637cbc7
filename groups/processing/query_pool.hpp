// query_pool: a few threads for queries that may visit many keys, so that they hold up neither
// apply nor the scheduler. Each worker is a detached actor. Groups take turns on them, and there is
// one more worker than any group can use (query_turns.hpp).
//
//   accepts  answer_next  answers the query whose turn it is, then asks itself for the next
//   sends    nothing else; answers through the query's promise
//   blocks   yes, on RocksDB
//   bound    queries_max waiting in all; beyond it the newest query of the group that has the most
//            is refused as overloaded. Queries with `after` have the node's limit on waits instead.
//            One answer_next on its way to each worker
//   fails    queries wait in one queue and in no mailbox: what waits when a worker ends is answered
//            by the others and by its successor
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "actors/queue_table.hpp"
#include "groups/messages.hpp"

namespace troupe::actors {
class apply_monitor;
}

namespace troupe::groups {

/// Answers the query with `p` on this view, on the caller's thread. `index` is one that the view
/// has passed, for a query that has waited.
void answer_query(const processor& p, actors::waiting_query& query,
                  const persistence::state_view& view, clock::time_point now,
                  actors::apply_monitor* monitor = nullptr, raft::log_index index = {});

class query_pool {
 public:
  query_pool(caf::actor_system& system, std::size_t workers, std::uint32_t queries_max);

  void answer(std::shared_ptr<const processor> p, actors::waiting_query&& query,
              std::shared_ptr<persistence::group_state> data);
  /// Serves a codec::channel_query from the group's own records, as they are committed.
  void answer_channels(actors::waiting_query&& query,
                       std::shared_ptr<persistence::group_state> data);
  /// Puts a new worker in the place of one that has ended; none when it was no worker.
  std::optional<query_worker_actor> replace(const caf::actor_addr& ended);
  [[nodiscard]] std::vector<query_worker_actor> workers() const;
  [[nodiscard]] actors::queue_length waiting() const;
  /// Fails what waits, and lets go of the workers, so that the actor system can end.
  void stop();

  /// What the pool and its workers share.
  struct desk;

 private:
  caf::actor_system& system_;
  std::shared_ptr<desk> desk_;
};

}  // namespace troupe::groups
