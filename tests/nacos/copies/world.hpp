// world: simulates nodes that sync ephemeral instances, their links and their clients, in virtual
// time on one thread. It runs the real sync, heartbeat, catalogue and encoding code. Contains no
// assertions about the outcome.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "nacos/naming/copies/shared_instances.hpp"
#include "nacos/naming/ephemeral_instances.hpp"

namespace copies_world {

namespace naming = troupe::naming;

constexpr std::uint64_t second = 1'000;

inline const naming::service_key orders{"public", "DEFAULT_GROUP", "orders"};

class world {
 public:
  /// Nodes run their timers every `tick_ms`.
  explicit world(std::size_t nodes, std::uint64_t grace_ms = 60 * second,
                 std::uint64_t tick_ms = 50);
  ~world();

  // ---- time
  [[nodiscard]] std::uint64_t now_ms() const { return now_ms_; }
  void run_for(std::uint64_t ms);
  /// Runs until `done` holds. Returns false if that takes longer than `most_ms`.
  bool run_until(const std::function<bool()>& done, std::uint64_t most_ms);
  /// Ten times a second.
  void on_step(std::function<void()> look) { look_ = std::move(look); }

  // ---- nodes, numbered from 0
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  void start(std::size_t n);
  void kill(std::size_t n);
  /// Saves the node's instances for its later starts.
  void save(std::size_t n);
  void stop_in_order(std::size_t n);
  /// Like SIGSTOP or a suspended machine.
  void freeze(std::size_t n);
  void go_on(std::size_t n);
  /// Offsets the node's wall clock from its next start on.
  void set_clock(std::size_t n, std::int64_t ahead_ms) { nodes_.at(n).ahead_ms = ahead_ms; }
  [[nodiscard]] bool is_up(std::size_t n) const { return nodes_.at(n).shared != nullptr; }
  /// True if the node serves clients.
  [[nodiscard]] bool is_ready(std::size_t n) const {
    return is_up(n) && nodes_.at(n).shown->is_loaded();
  }
  [[nodiscard]] bool is_frozen(std::size_t n) const { return nodes_.at(n).is_frozen; }
  [[nodiscard]] naming::shared_instances& shared(std::size_t n) { return *nodes_.at(n).shared; }
  [[nodiscard]] naming::ephemeral_instances& own(std::size_t n) { return *nodes_.at(n).own; }

  // ---- links, one per direction
  void cut(std::size_t from, std::size_t to) { cut_.insert({from, to}); }
  void cut_off(std::size_t n);
  void mend(std::size_t from, std::size_t to) { cut_.erase({from, to}); }
  void mend_all() { cut_.clear(); }
  void set_delay(std::uint64_t ms) { delay_ms_ = ms; }
  /// The total size of all requests and responses.
  [[nodiscard]] std::uint64_t bytes_sent() const { return bytes_; }
  [[nodiscard]] std::uint64_t requests_sent() const { return requests_; }

  // ---- clients
  /// Registers an instance over a connection to node `n` that is named after the address.
  void connect(std::size_t n, const std::string& ip, const std::string& says = "");
  void deregister(std::size_t n, const std::string& ip);
  /// Closes the client's connection to that node.
  void disconnect(std::size_t n, const std::string& ip);
  /// Registers an instance as over HTTP, with timeouts that make heartbeats unnecessary.
  void enroll(std::size_t n, const std::string& ip, const std::string& says);
  /// Deregisters as over HTTP, and runs until the response. Returns false if none comes in 3 s.
  bool withdraw(std::size_t n, const std::string& ip);
  /// Runs until node `n` has caught up with its peers. Returns false if that failed.
  bool catch_up(std::size_t n);

  /// The list of node `n`, as "10.0.0.1 10.0.0.2=says 10.0.0.3!"; ! marks unhealthy.
  [[nodiscard]] std::string list(std::size_t n) const;
  [[nodiscard]] std::set<std::string> ips(std::size_t n) const;
  /// True if all running nodes have this list.
  [[nodiscard]] bool all_show(const std::string& wanted) const;
  /// How often a subscriber of node `n` would have been notified.
  [[nodiscard]] std::uint64_t changes(std::size_t n) const { return *nodes_.at(n).changes; }

 private:
  struct node {
    std::int64_t ahead_ms = 0;
    std::uint64_t run = 0;
    bool is_frozen = false;
    std::string file;
    std::shared_ptr<naming::catalogue> shown;
    std::shared_ptr<naming::shared_instances> shared;
    std::unique_ptr<naming::ephemeral_instances> own;
    std::shared_ptr<std::uint64_t> changes = std::make_shared<std::uint64_t>(0);
    std::vector<std::function<void()>> missed;  ///< queued while it was frozen
  };

  void at(std::uint64_t when_ms, std::function<void()> happens) {
    events_.emplace(when_ms, std::move(happens));
  }
  /// Runs `happens` on that run of the node as soon as it is not frozen.
  void on(std::size_t n, std::uint64_t run, const std::function<void(node&)>& happens);
  void tick(std::size_t n, std::uint64_t run);
  void ask(std::size_t from, std::size_t to, const troupe::raft::bytes& question,
           troupe::completion done);

  const std::uint64_t grace_ms_;
  const std::uint64_t tick_ms_;
  std::uint64_t now_ms_ = 1'000'000;
  std::uint64_t runs_ = 0;
  std::uint64_t delay_ms_ = 1;
  std::uint64_t bytes_ = 0;
  std::uint64_t requests_ = 0;
  std::multimap<std::uint64_t, std::function<void()>> events_;
  std::vector<node> nodes_;
  std::set<std::pair<std::size_t, std::size_t>> cut_;
  std::function<void()> look_;
  std::uint64_t looked_ms_ = 0;
};

}  // namespace copies_world
