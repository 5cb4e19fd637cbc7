// app_host: the shard_host of an app. It screens the app's clients, and counts and logs what its
// handlers do. Independent of what the app's actors are. See docs/internals/actor-host.md.
#pragma once

#include <memory>
#include <mutex>

#include "durable/host/hosted_app.hpp"
#include "durable/host/shard_host.hpp"
#include "durable/shard/shard.hpp"

namespace troupe::durable {

/// Create it with std::make_shared.
class app_host final : public hosted_app, public shard_host {
 public:
  app_host(const std::shared_ptr<const app_definition>& app, host_services node);

  /// Keeps this object alive.
  [[nodiscard]] std::shared_ptr<processor> shard_processor();

  // hosted_app
  [[nodiscard]] const app_definition& definition() const override { return *app(); }
  [[nodiscard]] std::shared_ptr<const schema> active_schema() const override;
  void propose(const shard_command& command, const propose_options& options,
               completion done) override {
    shard_host::propose(command, options, std::move(done));
  }
  void query(const shard_query& query, const query_options& options, completion done) override {
    shard_host::query(query, options, std::move(done));
  }
  std::function<void()> poll(const poll_query& query, const query_options& options,
                             completion done) override {
    return shard_host::poll(query, options, std::move(done));
  }
  [[nodiscard]] app_report report() const override;
  void release_polls() override { drain(); }

  // request_gate
  [[nodiscard]] screened screen_command(raft::bytes command, const std::string& user) override;
  [[nodiscard]] screened screen_query(raft::bytes request, const std::string& user) override;
  [[nodiscard]] std::string skipped_prefix() const override { return {skipped_mark}; }
  [[nodiscard]] bool is_unused() const override;
  [[nodiscard]] std::string not_ready() const override;

 private:
  class hosted_shard final : public shard {
   public:
    explicit hosted_shard(app_host& host);
    void leader_started(raft::term /*term*/) override { host_.set_leading(true); }
    void leader_stopped() override { host_.set_leading(false); }

   private:
    app_host& host_;
  };

  void committed(const commit_summary& summary);
  void log_failures(const commit_summary& summary) const;
  void attempted(const effect_attempt& effect, const attempt_result& outcome) override;

  hosted_shard shard_{*this};
  mutable std::mutex mutex_;
  app_counters counters_;
};

}  // namespace troupe::durable
