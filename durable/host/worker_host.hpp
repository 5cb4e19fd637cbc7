// worker_host: runs a worker app's dispatcher and relay on one node, and holds the calls and
// queries that wait for workers. Independent of HTTP and JSON. See docs/internals/workers.md.
//
// Thread-safe. Callbacks run on any thread, and must not block.
//
//   blocks   no; it runs on a loop_actor
//   bound    registrations_max, of which the oldest is dropped; otherwise those of its parts
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/loop_actor.hpp"
#include "durable/host/host_services.hpp"
#include "durable/workers/relay.hpp"
#include "durable/workers/waiting_calls.hpp"

namespace troupe::durable {

/// Create it with std::make_shared.
class worker_host : public std::enable_shared_from_this<worker_host> {
 public:
  static constexpr std::size_t registrations_max = 16;
  using exchange_callback = std::function<void(raft::expected<exchange_reply, error>)>;

  worker_host(std::string app, std::uint32_t shard_count, host_services node);

  /// Starts the background work, which needs a stop().
  void start(caf::actor_system& system);
  /// For a graceful shutdown: completes the exchanges that wait, and accepts no more.
  void drain();
  void stop();

  // For workers.

  /// Compares it with the stored schema, or stores it if the app is new. `done` may get
  /// term_mismatch, which means that a higher version is active.
  void enroll(registration_ptr app, std::function<void(error)> done);
  /// Null unless it was enrolled on this node.
  [[nodiscard]] registration_ptr find(const std::string& name) const;
  /// Returns a function to call if the worker no longer waits.
  std::function<void()> exchange(worker_exchange request, exchange_callback done);

  // For this node's replicas; see dispatcher.

  void lead(std::uint32_t shard, std::uint32_t version, std::uint64_t schema_hash);
  void follow(std::uint32_t shard);
  void committed(std::uint32_t shard, const commit_summary& summary);
  /// The replica has stopped or loaded another state.
  void abandon_calls(std::uint32_t shard);
  /// For a call that is about to be appended. Returns the completion to use instead.
  [[nodiscard]] completion hold_reply(std::uint32_t shard,
                                      std::chrono::steady_clock::time_point deadline,
                                      completion done);
  void query(std::uint32_t shard, actor_query sent, const query_options& options, completion done);

  [[nodiscard]] turns_report report() const;
  /// Asks all nodes, for up to a second.
  void survey(std::function<void(turns_report)> done) const;

 private:
  using take_callback = std::function<void(raft::expected<take_reply, error>)>;
  struct enrolment;
  struct held_query {
    response read;
    completion done;
  };

  void take(take_request request, take_callback done);
  void compare(const std::shared_ptr<enrolment>& e);
  void declare_first(const std::shared_ptr<enrolment>& e, std::uint32_t shard);
  /// Calls `again` after a pause if the error may pass and time is left; otherwise ends `e`.
  void retry(const std::shared_ptr<enrolment>& e, const error& why, std::function<void()> again);
  void remember(const registration_ptr& app);

  /// Changes the state, and wakes the loop.
  template <class Change>
  void update(const Change& change);
  std::uint64_t step(std::uint64_t now_ms);
  void send(node_take sent);
  void send(shard_request sent, completion done) const;
  [[nodiscard]] std::string group_of(std::uint32_t shard) const;

  const std::string app_;
  const std::uint32_t shard_count_;
  const host_services node_;

  mutable std::mutex mutex_;
  dispatcher dispatcher_;
  relay relay_;
  waiting_calls calls_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, take_callback> takes_;
  std::map<std::uint64_t, held_query> queries_;
  std::map<std::uint64_t, exchange_callback> exchanges_;
  std::multimap<std::uint64_t, std::function<void()>> later_;
  std::deque<registration_ptr> registrations_;
  std::uint64_t wake_ms_ = never_ms;  ///< when the loop runs next
  bool is_draining_ = false;
  bool is_stopped_ = false;

  // Only the loop uses these.
  std::vector<std::uint64_t> nodes_;
  std::uint64_t nodes_until_ms_ = 0;
  std::uint64_t quiet_until_ms_ = 0;  ///< no warning is logged before

  actors::loop_actor loop_{"workers", actors::loop_actor::runs::on_io_threads};
};

}  // namespace troupe::durable
