// waiting_polls: holds the long polls of one replica until their actor changes or their time is
// over. A poll keeps no events: it repeats its query. Reads no clock itself, and is independent of
// who sent the polls. Thread-safe.
//
// Every repetition is linearizable, because a cursor does not show whether a replica is current.
// For example, a restored state keeps the backup's cursor until its first write. A replica that the
// restore has not reached would accept that cursor too, and return discarded events.
//
// A node that does not serve the shard forwards the poll, which then waits on both nodes. Cursors
// are the same on every replica, so the next poll can continue elsewhere. Followers learn of a
// commit with the next entries, or after 20% of a heartbeat interval, so a poll there may wake that
// much later. A poll ends a second before its request times out.
//
//   bound   that of the node's wait_table; queries_max polls have a query in flight, the others
//   wait
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "durable/protocol.hpp"
#include "durable/shard/storage/commit_summary.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

/// Ends a poll early. Without a cursor it is an error, because no reply would let the caller
/// continue without a gap.
result without_update(const poll_query& query);

/// Times are milliseconds of one monotonic clock. Create it with std::make_shared.
class waiting_polls : public std::enable_shared_from_this<waiting_polls> {
 public:
  /// One commit may wake every poll. This is half of the node's queue for queries that scan.
  static constexpr std::size_t queries_max = 512;

  /// Sends a query to the shard.
  using query_sender = std::function<void(raft::bytes request, const query_options&, completion)>;

  /// `wake` asks for a call of run(), which must not happen inside it.
  waiting_polls(query_sender send, std::function<void()> wake)
      : send_(std::move(send)), wake_(std::move(wake)) {}

  /// Returns a function that cancels the poll: it completes with its last reply, or with the reply
  /// to its query in flight.
  std::function<void()> add(poll_query query, std::uint64_t timeout_ms, std::uint64_t now_ms,
                            completion done);
  /// Call it once queries see the commit.
  void committed(const commit_summary& summary);
  /// Instead of committed(), for polls that read one log of the events of all keys. A poll's actor
  /// is {key_watch, a key} or {prefix_watch, a prefix}. `end` is the cursor after the commit. A
  /// poll skips the commits that did not concern it, so those cost it nothing and cannot expire it.
  void keys_changed(const std::vector<std::string>& keys, const event_cursor& end);
  /// Every poll repeats its query. If one of them finds no leader, those in the queue fail too.
  void repeat_all();
  /// Repeats the queries that are due, and returns when to call it again; never_ms if none waits.
  /// A poll that had to wait for too long completes without an update.
  std::uint64_t run(std::uint64_t now_ms);
  /// Completes each waiting poll with its last reply. Later ones get the `code` of the first
  /// call instead of a wait.
  void release(error_code code = error_code::shutting_down);
  [[nodiscard]] std::size_t size() const;

 private:
  struct poll;
  using poll_ptr = std::shared_ptr<poll>;
  using schedule = std::multimap<std::uint64_t, poll_ptr>;
  /// The order of the pointers would differ between two runs of a simulation with the same seed.
  struct by_arrival {
    bool operator()(const poll_ptr& a, const poll_ptr& b) const;
  };

  void send_queries(const std::vector<poll_ptr>& polls, std::uint64_t now_ms);
  void replied(const poll_ptr& p, result outcome);
  void cancel(const poll_ptr& p);
  void fail_queued(const error& why);
  // With the mutex held.
  void mark_changed(const poll_ptr& p);
  void mark_all_changed();
  void mark_prefixes_of(const std::string& key);
  void skip_unrelated_events(poll& p) const;
  void set_due(const poll_ptr& p, std::uint64_t due_ms);
  void remove(const poll_ptr& p);
  [[nodiscard]] bool has_queue() const { return !due_.empty() && due_.begin()->first == 0; }

  const query_sender send_;
  const std::function<void()> wake_;
  mutable std::mutex mutex_;
  std::map<actor_address, std::set<poll_ptr, by_arrival>> by_actor_;
  schedule due_;                          ///< those without a query in flight; 0: in the queue
  std::optional<event_cursor> last_end_;  ///< from keys_changed(), since the last reload
  std::uint64_t arrivals_ = 0;
  std::size_t size_ = 0;
  std::size_t in_flight_ = 0;
  std::optional<error_code> released_with_;
};

}  // namespace troupe::durable
