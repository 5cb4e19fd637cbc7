// simulated_cluster: the nodes of a simulation, the links between them, and what they share: time,
// the active version, recorded effects and the comparison of replicas.
//
// A link behaves like a TCP connection: it keeps the order, and loses messages only when it breaks.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "durable/testing/effect_recorder.hpp"
#include "durable/testing/event_queue.hpp"
#include "durable/testing/replica_comparison.hpp"
#include "durable/testing/simulated_node.hpp"

namespace troupe::durable {

class simulated_cluster : public std::enable_shared_from_this<simulated_cluster> {
 public:
  using duration = std::chrono::milliseconds;

  /// The nodes are down at first.
  simulated_cluster(std::string group, const simulated_program& program,
                    const testing::simulation_options& options);
  ~simulated_cluster();
  simulated_cluster(const simulated_cluster&) = delete;
  simulated_cluster& operator=(const simulated_cluster&) = delete;

  // For the test.

  bool run_until(const std::function<bool()>& is_done, duration timeout);
  void start(int id);
  void kill(int id);
  void set_link(int id, int peer, bool is_cut);
  /// Whether responses to the client are sometimes lost, and messages sometimes slow.
  void set_unreliable(bool is_unreliable) { is_unreliable_ = is_unreliable; }
  /// Needs all nodes to be down.
  void restore(const checkpoint& backup);
  [[nodiscard]] troupe::group group();
  [[nodiscard]] std::shared_ptr<scheduler> timing() const { return events_; }

  // Also for the nodes.

  /// Throws testing::failure, as does every later run_until().
  [[noreturn]] void fail(const std::string& what);
  /// `snapshot` travels with the message if that is an install_snapshot.
  void send(raft::message m, const checkpoint_ptr& snapshot);
  [[nodiscard]] bool is_connected(int id, int peer);
  [[nodiscard]] duration latency();
  [[nodiscard]] bool loses_response() { return is_unreliable_ && events_->one_in(20); }

  [[nodiscard]] int size() const { return static_cast<int>(nodes_.size()); }
  [[nodiscard]] simulated_node& node(int id) { return nodes_[id - 1]; }
  [[nodiscard]] time_point now() const;
  [[nodiscard]] bool repeats() const { return repeats_; }
  [[nodiscard]] std::uint64_t origin() const { return origin_; }
  [[nodiscard]] std::uint32_t active_version() const { return active_version_; }
  [[nodiscard]] event_queue& events() { return *events_; }
  [[nodiscard]] effect_recorder& effects() { return effects_; }
  [[nodiscard]] replica_comparison& comparison() { return comparison_; }

 private:
  /// One direction.
  struct link {
    bool is_cut = false;
    std::uint64_t connection = 0;  ///< rises whenever it breaks or is made
    duration last_arrival{};
  };

  link& link_between(int from, int to) { return links_[(from - 1) * size() + to - 1]; }
  /// Drops the messages in flight. Both nodes notice within `delay_ms_max`.
  void reset_link(int id, int peer, std::uint32_t delay_ms_max);
  [[nodiscard]] raft::configuration voters() const;

  std::string group_;
  std::uint64_t seed_;
  bool repeats_;
  int voter_count_;
  std::shared_ptr<event_queue> events_;
  std::deque<simulated_node> nodes_;
  std::vector<link> links_;
  effect_recorder effects_;
  replica_comparison comparison_;
  std::uint64_t origin_ = 1;
  std::uint32_t active_version_;
  bool is_unreliable_ = false;
  bool is_in_event_ = false;
  std::string failure_;
};

}  // namespace troupe::durable
