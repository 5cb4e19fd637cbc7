// wait_table: every query that may wait on this node or through it: one with query_options::after,
// a watch, a wait for a run. It limits them, and ends them early. Thread-safe and non-blocking.
// Independent of what they wait for, and of where they do.
//
// At a limit, the account that holds the most loses the oldest wait of its largest group. If that
// is the new wait's own account, its groups are compared in the same way. Without accounts, all
// waits have the same one. A new wait that nothing gives way to is rejected.
//
// The query itself is elsewhere: at the FSM caller for `after`, at the shard's gate for a poll, and
// at the peer link if it was forwarded. Its holder drops it when the table ends the wait. The link
// does so within 50 ms, and sends `#cancel` to the other node.
//
//   bound    bytes_max in all; connection_waits_max of one connection; forwarded_waits_max on any
//            one other node
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/queue_table.hpp"
#include "troupe/group.hpp"

namespace troupe::actors {
class memory_budget;
}

namespace troupe::groups {

class open_wait;
using wait_ptr = std::shared_ptr<open_wait>;

struct wait_request {
  std::string account{};  ///< empty without authentication, for this program and for other nodes
  std::string group{};    ///< for a shard, its app
  std::size_t bytes = 0;         ///< of the query
  std::uint64_t connection = 0;  ///< the native connection that it came on; 0: none
  std::uint64_t id = 0;          ///< of the request on that connection
  /// What the caller gets in place of an error if the wait is ended early.
  std::optional<response> if_ended{};
};

class wait_table {
 public:
  /// What a wait counts apart from its query: its records, completions and places.
  static constexpr std::size_t wait_bytes = 2'048;

  /// A node accepts 16,384 pending requests on a connection. Waits must leave room for commands,
  /// and between nodes also for messages of shards and clock samples.
  struct limits {
    std::size_t bytes_max = 128U << 20U;
    std::size_t connection_waits_max = 12'288;
    std::size_t forwarded_waits_max = 8'192;
  };

  explicit wait_table(const limits& given);

  /// From now on the waits count as client memory, of which they take at most half, and are listed
  /// in `queues`. Call it before the first wait.
  void count_in(std::shared_ptr<actors::memory_budget> memory, actors::queue_table& queues);

  /// Null if it is rejected; `done` then has the error.
  [[nodiscard]] wait_ptr add(wait_request wanted, completion done);
  /// Ends the waits of a connection that has closed.
  void close(std::uint64_t connection);
  /// Ends one wait of a connection, if it is still open.
  void cancel(std::uint64_t connection, std::uint64_t id);
  /// Ends all waits, and rejects later ones with shutting_down.
  void drain();

  [[nodiscard]] std::size_t count_of(const std::string& group) const;

  /// What the table and its waits share. They may outlive it.
  struct state;

 private:
  const std::shared_ptr<state> state_;
};

/// One wait. It has its places until it is finished or ended, and its caller gets one result.
class open_wait : public std::enable_shared_from_this<open_wait> {
 public:
  /// Only for wait_table::add().
  open_wait(std::shared_ptr<wait_table::state> table, wait_request wanted, completion done);
  open_wait(const open_wait&) = delete;
  open_wait& operator=(const open_wait&) = delete;
  ~open_wait();

  /// For the query that does the waiting: it finishes this wait, and keeps it alive until then.
  [[nodiscard]] completion finisher();
  /// Ends this wait for a caller that has gone. Does not keep it alive.
  [[nodiscard]] std::function<void()> canceller();

  /// Whether it was ended early, so that its query need not go on.
  [[nodiscard]] bool is_ended() const { return is_ended_; }
  /// For whatever holds the query now. `drop` is called once the wait is ended early, on any
  /// thread, and may still finish it with a response. It replaces an earlier one, and may be empty.
  void on_end(std::function<void()> drop);

  /// Takes a place among the waits on that node, until returned(). Code ok if it got one.
  [[nodiscard]] error forward_to(raft::node_id node);
  void returned();

 private:
  friend struct wait_table::state;
  friend class wait_table;

  void finish(result outcome);
  void end(const error& why);

  const std::shared_ptr<wait_table::state> table_;
  const wait_request asked_;
  std::atomic<bool> is_ended_{false};

  // Guarded by the table's mutex.
  completion done_;
  std::function<void()> drop_;
  std::uint64_t number_ = 0;  ///< rises with each wait; 0 while it has no places
  raft::node_id forwarded_to_;
};

}  // namespace troupe::groups
