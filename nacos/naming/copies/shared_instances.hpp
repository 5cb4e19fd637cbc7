// shared_instances: shows the ephemeral instances of all nodes in this node's catalogue, and tells
// the other nodes of its own. What is decided is in copies.hpp; this gives it a clock, a lock and
// the way to the others. Knows nothing of connections between nodes, nor of clients.
//
// From any thread; waits for nothing but its lock, which nobody holds for longer than it takes to
// read one answer. Bounds: one question of each other node waits for news; a later one ends that.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/result.hpp"
#include "nacos/naming/catalogue.hpp"
#include "nacos/naming/copies/copies.hpp"
#include "nacos/naming/ephemeral_display.hpp"

namespace troupe::naming {

struct shared_instances_options {
  copies_options copies;
  /// Time of day, and time that only rises, in milliseconds.
  std::function<std::uint64_t()> wall_ms;
  std::function<std::uint64_t()> steady_ms;
  /// All other nodes of the cluster.
  std::function<std::vector<raft::node_id>()> others;
  /// Asks the same part of another node.
  std::function<void(raft::node_id, raft::bytes question, completion done)> ask;
};

class shared_instances final : public ephemeral_display,
                               public std::enable_shared_from_this<shared_instances> {
 public:
  shared_instances(std::shared_ptr<catalogue> shown, shared_instances_options o);

  // ---- for who ends clients in order
  /// This node stops: from now on what an ended connection had registered stays on the other nodes
  /// for two thirds of the grace, unless its client deregisters it or registers elsewhere. Call it
  /// before the clients are sent away.
  void leave();
  /// The other nodes that answer and take clients: none to send clients to when it is empty.
  [[nodiscard]] std::vector<raft::node_id> ready_nodes() const;

  // ---- for who brings questions and time
  /// Another node asks.
  void answer(const raft::bytes& question, completion done);
  /// To be called every 50 ms or so.
  void tick();
  /// Clients of this node's instances were at other nodes. Set before anything is answered.
  void on_visit(std::function<void(const visit&)> told) { visited_ = std::move(told); }

  // ---- for who keeps them on disk
  /// What the last run saved. Before the first tick.
  void recall(saved_copies saved);
  /// Nothing while it is starting: what was saved before is better. Takes the lock portion by
  /// portion, a millisecond for 1,000 instances in all.
  [[nodiscard]] std::optional<saved_copies> saved() const;
  /// Rises whenever saved() would have other instances.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

  /// On which the nodes agree, ms since 1970. Without the lock.
  [[nodiscard]] std::uint64_t time_ms() const;
  /// By how much another clock is ahead of this node's.
  [[nodiscard]] std::uint64_t behind_ms() const { return copies_.time().lead_ms(); }
  [[nodiscard]] std::vector<copies::owner_figures> figures() const;

  // ephemeral_display
  std::optional<ephemeral_refusal> put_ephemeral(const service_key& key,
                                                 ephemeral_registration r) override;
  bool erase_ephemeral(const service_key& key, std::string_view client) override;
  [[nodiscard]] std::uint64_t now_us() const override { return time_ms() * 1'000; }
  [[nodiscard]] bool is_leaving() const override { return is_leaving_; }
  [[nodiscard]] bool is_waking() const override;
  elsewhere beaten_here(const service_key& key, const std::string& address) override;
  bool withdrawn_here(const service_key& key, const std::string& address) override;
  std::vector<std::pair<service_key, std::string>> take_contested() override;

 private:
  struct waiting {
    copy_question question;
    std::uint64_t since_ms = 0;
    completion done;
  };
  /// Answers that are ready, to be given without the lock.
  using ready_answers = std::vector<std::pair<completion, copy_answer>>;

  [[nodiscard]] std::unique_lock<std::mutex> at_this_moment() const;
  // Under the lock:
  void show(const instance_name& name);
  void show_changed();
  void review();
  void warn_about_clocks();
  [[nodiscard]] ready_answers answers(bool all);
  void ask_due(std::unique_lock<std::mutex> lock);
  void answered(raft::node_id node, const result& r);

  static void give(ready_answers all);

  const std::shared_ptr<catalogue> catalogue_;
  const shared_instances_options options_;
  std::function<void(const visit&)> visited_;
  std::atomic<bool> is_leaving_{false};
  std::atomic<std::uint64_t> changes_{0};

  mutable std::mutex mutex_;  ///< taken before the catalogue's
  mutable copies copies_;     ///< mutable: time passes
  std::map<raft::node_id, waiting> waiting_;
  std::uint64_t warned_ms_ = 0;  ///< of such a lead
};

}  // namespace troupe::naming
