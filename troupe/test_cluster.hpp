// test_cluster: the methods that testing::simulation and testing::processes share, so that one test
// can run on both. Independent of test frameworks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/api/actor_options.hpp"
#include "raft/seed.hpp"
#include "troupe/actors_of.hpp"
#include "troupe/group.hpp"
#include "troupe/ref.hpp"

namespace troupe::testing {

/// Thrown if the cluster misbehaves or a test misuses it. The message starts with the seed.
class failure : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// Accepts any integer type in a designated initializer, without a narrowing error.
struct random_seed {
  random_seed(std::uint64_t number = 1) : value(number) {}
  std::uint64_t value;
};

/// The work that an app has not finished. Processors have only messages.
struct pending_work {
  std::uint64_t messages = 0;  ///< one for another shard counts until shortly after it is handled
  std::uint64_t timers = 0;
  std::uint64_t effects = 0;
  std::uint64_t dead_letters = 0;
};

/// One app, or processors. Nodes and zones are numbered from 1, shards from 0. Use it from one
/// thread, and not from a callback. Any method may throw failure.
class test_cluster {
 public:
  using duration = std::chrono::milliseconds;

  test_cluster(const test_cluster&) = delete;
  test_cluster& operator=(const test_cluster&) = delete;
  virtual ~test_cluster() = default;

  // Requests. The test's client reaches every running node, also during a partition.

  /// Pass its futures to await(): in a simulation, get() alone would wait forever.
  template <class Actor>
  [[nodiscard]] troupe::ref<Actor> ref(std::string key) {
    return troupe::ref<Actor>(app_client(), std::move(key));
  }
  template <class Actor>
  [[nodiscard]] troupe::actors_of<Actor> actors_of() {
    return troupe::actors_of<Actor>(app_client());
  }
  /// Runs the cluster until the future is ready, for at most `timeout`.
  template <class T>
  T await(std::future<T> future, duration timeout = std::chrono::hours{1}) {
    const auto is_ready = [&] { return future.wait_for(duration{}) == std::future_status::ready; };
    if (!run_until(is_ready, timeout)) fail("a future was not ready in time");
    return future.get();
  }
  /// ref::call(), awaited.
  template <class Actor, class Message>
  auto call(const troupe::ref<Actor>& actor, const Message& message,
            const call_options& options = {}) {
    return await(actor.call(message, options), options.timeout + grace);
  }
  /// ref::wait_until(), awaited.
  template <class Actor, class Query, class Predicate>
  auto wait_until(const troupe::ref<Actor>& actor, const Query& query, Predicate is_done,
                  duration timeout = std::chrono::seconds{30}) {
    return await(actor.wait_until(query, std::move(is_done), timeout), timeout + grace);
  }
  /// For a plain processor: its group, and awaited requests to it.
  [[nodiscard]] troupe::group group() { return shard_group(0); }
  result propose(std::string command, const propose_options& options = {});
  result query(std::string request, const query_options& options = {});

  /// The sum over the shards, which all need a leader.
  [[nodiscard]] virtual pending_work pending();
  /// Runs until the app has no queued message and no unfinished effect; false after `timeout`.
  [[nodiscard]] bool drain(duration timeout = std::chrono::minutes{1});

  // Time.

  void run_for(duration time);
  /// Returns false if `is_done` is still false after `timeout`.
  virtual bool run_until(const std::function<bool()>& is_done, duration timeout) = 0;

  // Nodes, zones and shards.

  [[nodiscard]] int nodes() const { return nodes_; }
  /// Node 1 is in zone 1, node 2 in zone 2, and so on in turn.
  [[nodiscard]] int zone_of(int node) const;
  [[nodiscard]] std::vector<int> nodes_in_zone(int zone) const;
  /// Each tenant, and each group of a plain processor, counts as one.
  [[nodiscard]] virtual int shards() const = 0;
  template <class Actor>
  [[nodiscard]] int shard_of(const troupe::ref<Actor>& actor) const {
    return shard_of_key(Actor::troupe_name(), actor.key(),
                        durable::declared_separator::of<Actor>());
  }
  /// The running node that leads the shard in the highest term. Waits up to a minute for an
  /// election.
  [[nodiscard]] int leader(int shard = 0);
  template <class Actor>
  [[nodiscard]] int leader_of(const troupe::ref<Actor>& actor) {
    return leader(shard_of(actor));
  }
  /// Internal: needs a leader.
  [[nodiscard]] durable::shard_status status_of(int shard);

  // Faults. None waits for the failover. After isolate(), leader() returns the old leader until
  // that steps down or is replaced. And the next propose() may still go to a killed, paused or
  // isolated leader and fail with outcome_unknown, even if leader() already returns another node.

  /// Ends the node without warning. It keeps its data. Does nothing if the node is down.
  void kill(int node);
  void kill_zone(int zone);
  /// Kills the node if it is running, and starts it.
  void restart(int node);
  /// Cuts the links between the two sides, in addition to those that are already cut.
  void partition(const std::vector<int>& side, const std::vector<int>& other_side);
  /// Cuts all links of the node.
  void isolate(int node);
  /// Runs for `time` and injects a kill, restart or partition about every 2 s, chosen by the seed.
  /// The last faults remain until heal().
  void random_faults(duration time);
  /// Restores all links and starts the nodes that are down. Unlike `troupectl local heal`, it does
  /// not resume a paused node.
  void heal();

 protected:
  test_cluster(int nodes, int zones, int replicas, random_seed seed);

  [[noreturn]] void fail(const std::string& what) const;
  void check_node(int node) const;
  void check_shard(int shard) const;
  [[nodiscard]] virtual int shard_of_key(std::string_view type, std::string_view key,
                                         std::string_view separator) const;
  /// Whether no shard has a queued message or an unfinished effect.
  [[nodiscard]] virtual bool is_idle();

  /// Added to a request's own timeout.
  static constexpr duration grace = std::chrono::minutes{1};

 private:
  [[nodiscard]] virtual troupe::group shard_group(int shard) = 0;
  [[nodiscard]] virtual std::shared_ptr<durable::app_client> app_client() = 0;
  /// 0 if there is none.
  [[nodiscard]] virtual int current_leader(int shard) = 0;
  [[nodiscard]] virtual bool is_running(int node) = 0;
  virtual void start_node(int node) = 0;
  virtual void kill_node(int node) = 0;
  virtual void set_link(int node, int peer, bool is_cut) = 0;
  /// Switches further faults that only this kind of cluster has.
  virtual void set_unreliable(bool /*is_unreliable*/) {}

  void inject_fault();

  int nodes_;
  int zones_;
  std::uint64_t seed_;
  raft::chance random_;
};

}  // namespace troupe::testing
