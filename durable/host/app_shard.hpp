// app_shard: the shard_host of one replica of an app's shard. It screens the shard's clients, and
// counts and logs what its handlers do. Independent of what the app's actors are, and of its other
// shards. See docs/internals/actor-host.md.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>

#include "durable/host/hosted_app.hpp"
#include "durable/host/shard_host.hpp"
#include "durable/shard/shard.hpp"

namespace troupe::durable {

/// Create it with std::make_shared.
class app_shard final : public shard_host {
 public:
  /// `stopped` is called by stop().
  app_shard(const std::shared_ptr<const app_definition>& app, std::uint32_t index,
            host_services node, shared_capacity shared, std::function<void(app_shard&)> stopped);

  [[nodiscard]] std::uint32_t index() const { return index_; }
  /// Keeps this object alive.
  [[nodiscard]] std::shared_ptr<processor> shard_processor();
  /// Null until the replica has loaded or applied one.
  [[nodiscard]] std::shared_ptr<const schema> stored_schema() const;
  [[nodiscard]] shard_report report();
  /// Appends those of the effects that belong to this shard, if this replica leads.
  void add_progress_to(std::vector<effect_progress>& all, const std::vector<std::uint64_t>& ids);
  void add_counters_to(app_counters& total) const;

  // request_gate
  [[nodiscard]] screened screen_command(raft::bytes command, const std::string& user) override;
  [[nodiscard]] screened screen_query(raft::bytes request, const std::string& user) override;
  [[nodiscard]] std::string skipped_prefix() const override { return {skipped_mark}; }
  [[nodiscard]] bool is_unused() const override;
  [[nodiscard]] std::string not_ready() const override;
  void stop() override;

 private:
  class hosted_shard final : public shard {
   public:
    explicit hosted_shard(app_shard& host);
    void leader_started(raft::term /*term*/) override { host_.set_leading(true); }
    void leader_stopped() override { host_.set_leading(false); }

   private:
    app_shard& host_;
  };

  void committed(const commit_summary& summary);
  void log_failures(const commit_summary& summary) const;
  void log_warnings(const commit_summary& summary);
  void attempted(const effect_attempt& effect, const attempt_result& outcome) override;

  const std::uint32_t index_;
  const std::function<void(app_shard&)> stopped_;
  hosted_shard shard_{*this};
  std::atomic<bool> is_declared_{false};
  std::chrono::steady_clock::time_point next_warning_;
  mutable std::mutex mutex_;
  app_counters counters_;
};

}  // namespace troupe::durable
