// shared_instances: publishes the ephemeral instances of all nodes in this node's catalogue and
// serves its own to the peers. The logic is in copies.hpp; this class adds a clock, a lock and a
// transport. Independent of links and clients.
//
// A change is in the catalogue when its call returns. One flush then notifies peers and watchers of
// all changes since the previous one, so batches form only under load.
//
// Thread-safe. Waits only for its lock, which is held at most for the time to process one response.
// Limit: one waiting request per peer; a newer one completes the older. Beyond rounds_max callers
// that wait for the peers, a further one continues as if no peer had responded.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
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
  /// Wall-clock time in milliseconds, and monotonic time in microseconds.
  std::function<std::uint64_t()> wall_ms;
  std::function<std::uint64_t()> steady_us;
  /// All other nodes of the cluster.
  std::function<std::vector<raft::node_id>()> others;
  /// Sends a request to the same component on another node.
  std::function<void(raft::node_id, raft::bytes question, completion done)> ask;
  /// Runs `work` after `delay_ms`, and never inside this call. With 0, it runs behind the requests
  /// that have already arrived.
  std::function<void(std::uint64_t delay_ms, std::function<void()> work)> after;
};

class shared_instances final : public ephemeral_display,
                               public std::enable_shared_from_this<shared_instances> {
 public:
  static constexpr std::size_t rounds_max = 65'536;

  shared_instances(std::shared_ptr<catalogue> shown, shared_instances_options o);

  // ---- requests that depend on other nodes' instances. nacos/behaviour#order-of-requests.
  // Callbacks run on any thread, possibly inside the call.
  /// Calls `done` once the catalogue has all that the reachable peers had acknowledged before this
  /// call, or with false if one of them is too slow.
  void catch_up(std::function<void(bool is_complete)> done);
  /// Ends the registrations that heartbeat clients made at any node before this call, and none that
  /// they make after `done`. `withdraw` is ephemeral_instances::withdraw for this name.
  void deregister(const instance_name& name, std::function<bool()> withdraw,
                  std::function<void(bool was_found, bool is_complete)> done);

  // ---- graceful shutdown
  /// This node is shutting down. From now on, peers keep the instances of closed connections for
  /// two thirds of the grace period, unless the client deregisters or registers elsewhere. Call
  /// this before redirecting the clients.
  void leave();
  /// The responsive peers that accept clients. If it is empty, clients cannot be redirected.
  [[nodiscard]] std::vector<raft::node_id> ready_nodes() const;

  // ---- requests and time
  /// Handles a request from a peer.
  void answer(const raft::bytes& question, completion done);
  /// Call this about every 50 ms.
  void tick();
  /// Call this at shutdown. Drops the callers that wait for peers, which may own this object.
  void stop();
  /// Called when clients contacted a peer about this node's instances. Set it before answer().
  void on_visit(std::function<void(const visit&)> callback) { visited_ = std::move(callback); }

  // ---- persistence
  /// Loads what the previous run saved. Call this before the first tick.
  void recall(saved_copies saved);
  /// Returns nothing during startup, when the existing file is more complete. Takes the lock once
  /// per batch, for about 1 ms per 1,000 instances in total.
  [[nodiscard]] std::optional<saved_copies> saved() const;
  /// Increases whenever the instances in saved() change.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

  /// The time that the nodes share, in ms since the epoch. Does not take the lock.
  [[nodiscard]] std::uint64_t time_ms() const;
  /// How far the fastest clock is ahead of this node's.
  [[nodiscard]] std::uint64_t behind_ms() const { return copies_.time().lead_ms(); }
  [[nodiscard]] std::vector<copies::owner_figures> figures() const;

  // ephemeral_display
  std::optional<ephemeral_refusal> put_ephemeral(const service_key& key,
                                                 ephemeral_registration r) override;
  bool erase_ephemeral(const service_key& key, std::string_view client) override;
  [[nodiscard]] std::uint64_t now_us() const override;
  [[nodiscard]] bool is_leaving() const override { return is_leaving_; }
  [[nodiscard]] bool is_waking() const override;
  elsewhere beaten_here(const service_key& key, const std::string& address) override;
  bool withdrawn_here(const service_key& key, const std::string& address) override;
  std::vector<std::pair<service_key, std::string>> take_contested() override;

 private:
  struct waiting {
    sync_request question;
    std::uint64_t since_ms = 0;
    completion done;
  };
  /// Responses to send after the lock is released.
  using ready_answers = std::vector<std::pair<completion, sync_response>>;

  using round_callback = std::function<void(const sync_rounds::outcome&)>;

  [[nodiscard]] std::uint64_t steady_ms() const { return options_.steady_us() / 1'000; }
  [[nodiscard]] std::unique_lock<std::mutex> at_this_moment() const;
  // Under the lock:
  void show(const instance_name& name);
  void show_changed();
  void review();
  void warn_about_clocks();
  [[nodiscard]] ready_answers answers(bool all);
  void ask_due(std::unique_lock<std::mutex> lock);
  void schedule_flush(std::unique_lock<std::mutex> lock);

  void await_round(round_callback done);
  void finish_rounds();
  void answered(const copies::sent_request& sent, const result& r);
  void flush();
  /// Also notifies the catalogue's watchers.
  void give(ready_answers all);

  const std::shared_ptr<catalogue> catalogue_;
  const shared_instances_options options_;
  std::function<void(const visit&)> visited_;
  std::atomic<bool> is_leaving_{false};
  std::atomic<std::uint64_t> changes_{0};
  std::atomic<std::uint64_t> latest_registered_us_{0};  ///< that of `copies_`, without the lock

  mutable std::mutex mutex_;  ///< taken before the catalogue's
  mutable copies copies_;     ///< mutable because reads advance its time
  std::map<raft::node_id, waiting> waiting_;
  std::deque<std::pair<sync_rounds::ticket, round_callback>> rounds_;  ///< oldest first
  bool is_flush_scheduled_ = false;
  bool has_stopped_ = false;
  std::uint64_t warned_ms_ = 0;  ///< the clock difference that was last logged
};

}  // namespace troupe::naming
