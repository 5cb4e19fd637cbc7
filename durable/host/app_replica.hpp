// app_replica: this node's replica of one shard of an app: the processor with its gate. It counts
// and logs what the handlers do. Independent of what the app's actors are, and of its other shards.
// See docs/internals/durable.md.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "durable/host/hosted_app.hpp"
#include "durable/host/shard_gate.hpp"
#include "durable/shard/shard.hpp"

namespace troupe::durable {

/// Whose replica it is, in an app with a group for each tenant.
struct replica_tenant {
  std::string name{};
  /// See shard_gate::lacks_schema().
  std::function<void(std::uint32_t active_version)> lacks_schema{};
  std::string exact_group{};  ///< unlike the group's name, no later tenant has it
};

/// Create it with std::make_shared.
class app_replica final : public shard_gate {
 public:
  /// Returns whether it has taken the completion.
  using list_handler = std::function<bool(const actors_query&, const query_options&, completion&)>;

  /// `stopped` is called by stop(), and `on_list`, if any, for each list of a native client.
  app_replica(const std::shared_ptr<const app_definition>& app, std::uint32_t index,
              host_services node, shared_capacity shared, std::function<void(app_replica&)> stopped,
              list_handler on_list, replica_tenant tenant = {});

  [[nodiscard]] std::uint32_t index() const { return index_; }
  [[nodiscard]] const std::string& tenant() const { return tenant_.name; }
  [[nodiscard]] std::chrono::steady_clock::time_point created_at() const { return created_at_; }
  [[nodiscard]] bool is_leading() const { return is_counted_as_led_; }
  [[nodiscard]] std::size_t waiting_poll_count() const { return polls().size(); }
  /// Keeps this object alive.
  [[nodiscard]] std::shared_ptr<processor> shard_processor();
  /// Null until the replica has loaded or applied one.
  [[nodiscard]] std::shared_ptr<const schema> stored_schema() const;
  [[nodiscard]] shard_report report();
  /// Appends those of the effects that belong to this shard, if this replica leads.
  void add_progress_to(std::vector<effect_progress>& all, const std::vector<std::uint64_t>& ids);
  void add_counters_to(app_counters& total) const;

  // request_gate
  [[nodiscard]] error stamp(std::vector<raft::bytes>& commands) override;
  [[nodiscard]] bool has_channels() const override {
    return app()->has_tenants() || app()->shard_count > 1;
  }
  [[nodiscard]] std::uint64_t message_time_ms() override;
  [[nodiscard]] bool sees_skipped_commands() const override { return true; }
  [[nodiscard]] raft::bytes mark_skipped(const raft::bytes& command,
                                         const std::set<std::string>& set_aside) const override {
    return raft::bytes(marked_as_skipped(command.view(), set_aside));
  }
  [[nodiscard]] bool may_apply_late(const raft::entries& committed) const override;
  [[nodiscard]] std::string cluster_key_prefix() const override;
  [[nodiscard]] bool is_unused() const override;
  [[nodiscard]] std::string not_ready() const override;
  bool hold_query(const raft::bytes& request, const query_options& options,
                  completion& done) override;
  bool hold_client_query(const raft::bytes& request, const query_options& options,
                         completion& done) override;
  void agreed(const codec::agreement& on) override;
  void stop() override;
  [[nodiscard]] bool may_hold_reply(const raft::bytes& command) const override;
  [[nodiscard]] completion hold_reply(std::chrono::steady_clock::time_point deadline,
                                      completion done) override;
  [[nodiscard]] bool releases_replies(std::string_view request) const override;

 private:
  class reporting_shard final : public shard {
   public:
    /// `place` is an index or a shard_tenant.
    template <class Place>
    reporting_shard(app_replica& host, Place place);
    /// Saves a single caller packets. A poll that waits on a follower may wake slightly later.
    [[nodiscard]] bool followers_may_lag() const override { return true; }
    void leader_started(raft::term /*term*/) override { host_.lead(true); }
    void leader_stopped() override { host_.lead(false); }

   private:
    app_replica& host_;
  };

  [[nodiscard]] reporting_shard make_shard();
  void lead(bool is_leading);
  /// Starts or ends the turns of a worker app's shard, and passes on the commit, if there is one.
  void update_workers(const commit_summary* summary);
  void update_led_shards();
  void committed(const commit_summary& summary);
  void log_failures(const commit_summary& summary) const;
  void log_warnings(const commit_summary& summary);
  void log_handlers(const commit_summary& summary);
  void attempted(const effect_attempt& effect, const attempt_result& outcome) override;
  void lacks_schema(std::uint32_t active_version) override {
    if (tenant_.lacks_schema) tenant_.lacks_schema(active_version);
  }

  const std::uint32_t index_;
  const std::function<void(app_replica&)> stopped_;
  const list_handler on_list_;
  const replica_tenant tenant_;
  const std::uint32_t worker_shard_;  ///< its number in the worker_host
  const std::chrono::steady_clock::time_point created_at_ = std::chrono::steady_clock::now();
  reporting_shard shard_;
  std::atomic<bool> is_declared_{false};
  std::chrono::steady_clock::time_point next_warning_;
  std::uint64_t next_slow_warning_ms_ = 0;
  mutable std::mutex mutex_;
  app_counters counters_;
  std::mutex workers_mutex_;
  served_version served_;
  bool has_turns_ = false;  ///< the worker_host knows that this replica leads
  std::atomic<bool> is_counted_as_led_ = false;
  bool has_stopped_ = false;
};

}  // namespace troupe::durable
