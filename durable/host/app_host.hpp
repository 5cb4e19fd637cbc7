// app_host: connects one app's shard to its node. It is the group's gate, so it screens clients and
// stamps commands, and it owns the background work: the driver while this node leads, clock samples
// and waiting polls. Independent of what the app's actors do. See docs/internals/actor-host.md.
#pragma once

#include <memory>
#include <mutex>
#include <optional>

#include "durable/host/driver_actor.hpp"
#include "durable/host/effect_pool.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/host/leader_work.hpp"
#include "durable/host/voter_clocks.hpp"
#include "durable/host/waiting_polls.hpp"
#include "durable/shard/shard.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/requests/neighbours.hpp"
#include "groups/requests/request_gate.hpp"

namespace troupe::durable {

/// The node's directory owns the host, so references that lead back to it are weak.
struct host_services {
  std::shared_ptr<const groups::node_facts> facts;
  std::shared_ptr<groups::neighbours> nodes;
  std::weak_ptr<groups::local_backend> backend;
  std::weak_ptr<groups::directory> groups;
};

/// Create it with std::make_shared.
class app_host final : public hosted_app,
                       public groups::request_gate,
                       public std::enable_shared_from_this<app_host> {
 public:
  app_host(std::shared_ptr<const app_definition> app, host_services node);

  /// Keeps this object alive.
  [[nodiscard]] std::shared_ptr<processor> shard_processor();
  /// Call it once the group was added.
  void start(caf::actor_system& system);

  // hosted_app
  [[nodiscard]] const app_definition& definition() const override { return *app_; }
  [[nodiscard]] std::shared_ptr<const schema> active_schema() const override;
  void propose(const shard_command& command, const propose_options& options,
               completion done) override;
  void query(const shard_query& query, const query_options& options, completion done) override;
  std::function<void()> poll(const poll_query& query, const query_options& options,
                             completion done) override;
  [[nodiscard]] app_report report() const override;
  void release_polls() override { polls_->release(); }

  // request_gate
  [[nodiscard]] screened screen_command(raft::bytes command, const std::string& user) override;
  [[nodiscard]] screened screen_query(raft::bytes request, const std::string& user) override;
  bool hold_query(const raft::bytes& request, const query_options& options,
                  completion& done) override;
  [[nodiscard]] error stamp(std::vector<raft::bytes>& commands) override;
  void agreed(const codec::agreement& on) override;
  void configured(const std::vector<raft::node_id>& voters) override;
  [[nodiscard]] bool is_unused() const override;
  [[nodiscard]] std::string not_ready() const override;
  void drain() override { polls_->release(); }
  void stop() override;

 private:
  class hosted_shard final : public shard {
   public:
    explicit hosted_shard(app_host& host);
    void leader_started(raft::term /*term*/) override { host_.set_leading(true); }
    void leader_stopped() override { host_.set_leading(false); }

   private:
    app_host& host_;
  };

  /// What the replica has reported.
  struct replica_view {
    std::optional<shard_status> status{};  ///< nullopt until the state is loaded
    codec::agreement agreement{};
    std::uint64_t leaderships = 0;  ///< how often it has become the leader
    bool is_leading = false;
  };

  [[nodiscard]] replica_view view() const;
  [[nodiscard]] std::shared_ptr<actors::apply_monitor> monitor() const;
  [[nodiscard]] error check_level(const codec::agreement& agreement) const;
  clock_reading read_clock(const replica_view& replica);
  void set_leading(bool is_leading);
  void committed(const commit_summary& summary);
  void log_failures(const commit_summary& summary) const;
  void attempted(const effect_attempt& effect, const attempt_result& outcome);

  // On the driver actor.
  std::chrono::milliseconds take_turn();
  std::uint64_t drive(const replica_view& replica, std::uint64_t now_ms);
  [[nodiscard]] leader_services services_for_leader();

  const std::shared_ptr<const app_definition> app_;
  const host_services node_;
  const std::shared_ptr<driver_actor> actor_ = std::make_shared<driver_actor>();
  const std::shared_ptr<voter_clocks> clocks_;
  const std::shared_ptr<waiting_polls> polls_;
  hosted_shard shard_{*this};

  mutable std::mutex mutex_;
  replica_view view_;
  clock_reading last_reading_;
  app_counters counters_;

  effect_pool effects_{driver_options{}.attempts_max};
  // Only the driver actor uses these.
  std::optional<leader_work> work_;
  std::uint64_t work_leadership_ = 0;
  std::uint64_t next_sample_ms_ = 0;
};

}  // namespace troupe::durable
