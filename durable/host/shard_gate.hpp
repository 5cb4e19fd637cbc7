// shard_gate: the request gate of a group that speaks the shard protocol. It screens clients,
// stamps commands and holds polls, and its loop runs the driver while this node leads. Independent
// of what the group's state holds: a shard of an app (app_replica.hpp) or the key-value store. See
// docs/internals/durable.md#the-gate.
//
// Requests of other nodes and of the program itself are trusted. A shard rejects sessions.
//
// A commit wakes the driver only if it adds work for it, so an ordinary call costs it no turn. The
// driver reads new messages and effects with a local query, as it must after a failover or a failed
// attempt, so there is one path for all three. It sets a timer only for the next 2 s; the node's
// tick wakes it when later work comes that close.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "actors/loop_actor.hpp"
#include "codec/group_level.hpp"
#include "durable/host/effect_pool.hpp"
#include "durable/host/host_services.hpp"
#include "durable/host/leader_work.hpp"
#include "durable/host/shard_clock.hpp"
#include "durable/host/waiting_polls.hpp"
#include "groups/request_gate.hpp"

namespace troupe::durable {

class tenant_memory;
class worker_host;

/// What the shards of one app share on a node.
struct shared_capacity {
  /// Its owner must stop it.
  std::shared_ptr<effect_pool> effects = std::make_shared<effect_pool>();
  std::shared_ptr<worker_host> workers{};  ///< only for a worker app; its owner must stop it
  std::shared_ptr<std::atomic<int>> led_shards = std::make_shared<std::atomic<int>>(0);
  std::shared_ptr<tenant_memory> tenants{};  ///< only for an app that has them
};

/// Create it with std::make_shared.
class shard_gate : public groups::request_gate, public std::enable_shared_from_this<shard_gate> {
 public:
  shard_gate(std::shared_ptr<const app_definition> app, std::string group, host_services node,
             shared_capacity shared);

  [[nodiscard]] const std::string& group_name() const { return group_; }
  /// Starts the background work, which needs a stop().
  void start(caf::actor_system& system);

  // See hosted_app.
  void propose(const shard_command& command, const propose_options& options, completion done);
  void query(const shard_query& query, const query_options& options, completion done);
  /// For a poll that has its place in the node's wait_table, or does not wait.
  virtual std::function<void()> poll(const poll_query& query, const query_options& options,
                                     completion done);

  // request_gate
  /// A native client has an administrator's rights, but it cannot act as the driver, and `user`
  /// becomes its caller(). Its stamp needs no check, because the leader overwrites every stamp.
  [[nodiscard]] screened screen_command(raft::bytes command, const std::string& user) override;
  [[nodiscard]] screened screen_query(raft::bytes request, const std::string& user) override;
  bool hold_query(const raft::bytes& /*request*/, const query_options& /*options*/,
                  completion& /*done*/) override {
    return false;
  }
  [[nodiscard]] bool is_wait(std::string_view query) const override;
  std::function<void()> hold_wait(const raft::bytes& request, const query_options& options,
                                  const completion& done) override;
  void leader_lost() override { polls_->repeat_all(); }
  [[nodiscard]] error stamp(std::vector<raft::bytes>& commands) override;
  [[nodiscard]] bool finishes_deletion(std::string_view command) const override;
  void agreed(const codec::agreement& on) override;
  void configured(const raft::configuration& members) override;
  void drain() override { polls_->release(); }
  void stop() override;

 protected:
  /// What the replica has reported.
  struct replica_view {
    std::optional<shard_status> status{};  ///< nullopt until the state is loaded
    codec::agreement agreement{};
    std::uint64_t drivers = 0;  ///< rises whenever the driver must start over
    bool is_leading = false;
    codec::group_level floor = codec::oldest_live_level;  ///< higher for a tenant

    /// False until the replica has applied the entry of that level: its group is new, or
    /// it is replaying what an earlier release has stored. Until then it stamps no command, drives
    /// no work and gives workers no turns, so none of that code has to ask for a lower level.
    [[nodiscard]] bool is_live() const { return agreement.level >= floor; }
    /// Whether the replica runs the driver and gives workers their turns.
    [[nodiscard]] bool may_work() const { return is_leading && status && is_live(); }
  };
  static constexpr std::string_view not_live_text = "waits for its group's feature level";

  // From the processor's hooks.
  void set_leading(bool is_leading);
  void observe(const shard_status& status, bool is_reloaded);

  [[nodiscard]] const std::shared_ptr<const app_definition>& app() const { return app_; }
  [[nodiscard]] const host_services& services() const { return node_; }
  [[nodiscard]] waiting_polls& polls() const { return *polls_; }
  [[nodiscard]] worker_host* workers() const { return shared_.workers.get(); }
  [[nodiscard]] const shared_capacity& shared() const { return shared_; }
  [[nodiscard]] replica_view view() const;
  [[nodiscard]] raft::node_id self() const { return node_.facts->self; }
  groups::clock_reading read_clock() { return clock_->read(); }
  /// 0 if it is unknown.
  [[nodiscard]] std::uint64_t cluster_time_ms() { return read_clock().time_ms; }
  [[nodiscard]] std::shared_ptr<actors::apply_monitor> monitor() const;
  /// Calls `read` between two turns of the driver, if this replica runs one. From any thread.
  void inspect_work(const std::function<void(const leader_work&)>& read) const;

  [[nodiscard]] virtual bool may_wait(const poll_query& query) const;
  /// `replica` has a status.
  [[nodiscard]] virtual shard_status status_for_driver(const replica_view& replica) const {
    return *replica.status;
  }
  /// On the leader's loop, once a second while the shard has no schema and the active version is
  /// older than the program's. The driver cannot declare that version's schema.
  virtual void lacks_schema(std::uint32_t /*active_version*/) {}
  /// On the effect's thread.
  virtual void attempted(const effect_attempt& /*effect*/, const attempt_result& /*outcome*/) {}

 private:
  // On the loop.
  std::uint64_t take_turn();
  std::uint64_t drive(const replica_view& replica, std::uint64_t now_ms);
  std::uint32_t active_version(const shard_status& status, actors::apply_monitor& watched);
  std::uint64_t seek_schema(std::uint32_t version, std::uint64_t now_ms);
  [[nodiscard]] leader_services services_for_leader();

  const std::shared_ptr<const app_definition> app_;
  const std::string group_;
  const host_services node_;
  const shared_capacity shared_;
  /// Shared, because polls that outlive this object wake it.
  const std::shared_ptr<actors::loop_actor> loop_ =
      std::make_shared<actors::loop_actor>("app_driver", actors::loop_actor::runs::on_io_threads);
  const std::shared_ptr<shard_clock> clock_;
  const std::shared_ptr<waiting_polls> polls_;

  mutable std::mutex mutex_;
  replica_view view_;

  // Only the loop changes these.
  mutable std::mutex work_mutex_;  ///< locked before mutex_
  std::optional<leader_work> work_;
  std::uint64_t work_driver_ = 0;
  std::uint32_t sought_version_ = 0;  ///< of the last lacks_schema()
  std::uint64_t next_search_ms_ = 0;
};

}  // namespace troupe::durable
