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
#include <utility>
#include <vector>

#include "raft/seed.hpp"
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

/// The work that an app has not finished.
struct pending_work {
  std::uint64_t messages = 0;
  std::uint64_t timers = 0;
  std::uint64_t effects = 0;
  std::uint64_t dead_letters = 0;
};

/// One app or processor on nodes that are numbered from 1. Use it from one thread, and not from a
/// callback. Any method may throw failure.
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
  [[nodiscard]] virtual troupe::group group() = 0;
  result propose(std::string command, const propose_options& options = {});
  result query(std::string request, const query_options& options = {});

  /// Needs a leader.
  [[nodiscard]] pending_work pending();
  /// Runs until the app has no queued message and no unfinished effect; false after `timeout`.
  [[nodiscard]] bool drain(duration timeout = std::chrono::minutes{1});

  // Time.

  void run_for(duration time);
  /// Returns false if `is_done` is still false after `timeout`.
  virtual bool run_until(const std::function<bool()>& is_done, duration timeout) = 0;

  // Faults.

  [[nodiscard]] int nodes() const { return nodes_; }
  /// The running node that leads in the highest term. Waits up to a minute for an election.
  [[nodiscard]] int leader();
  template <class Actor>
  [[nodiscard]] int leader_of(const troupe::ref<Actor>& /*actor*/) {
    return leader();
  }
  /// Ends the node without warning. It keeps its data. Does nothing if the node is down.
  void kill(int node);
  /// Kills the node if it is running, and starts it.
  void restart(int node);
  /// Cuts the links between the two sides, in addition to those that are already cut.
  void partition(const std::vector<int>& side, const std::vector<int>& other_side);
  /// Cuts all links of the node.
  void isolate(int node);
  /// Runs for `time` and injects a kill, restart or partition about every 2 s, chosen by the seed.
  /// The last faults remain until heal().
  void random_faults(duration time);
  /// Restores all links and starts the nodes that are down.
  void heal();

 protected:
  test_cluster(int nodes, random_seed seed);

  [[noreturn]] void fail(const std::string& what) const;
  void check_node(int node) const;

 private:
  /// Added to a request's own timeout.
  static constexpr duration grace = std::chrono::minutes{1};

  [[nodiscard]] virtual std::shared_ptr<durable::app_client> app_client() = 0;
  /// 0 if there is none.
  [[nodiscard]] virtual int current_leader() = 0;
  [[nodiscard]] virtual bool is_running(int node) = 0;
  virtual void start_node(int node) = 0;
  virtual void kill_node(int node) = 0;
  virtual void set_link(int node, int peer, bool is_cut) = 0;
  /// Switches further faults that only this kind of cluster has.
  virtual void set_unreliable(bool /*is_unreliable*/) {}

  void inject_fault();

  int nodes_;
  std::uint64_t seed_;
  raft::chance random_;
};

}  // namespace troupe::testing
