// app_host: the one object of an app on a node, whether or not the node holds any of its shards. It
// makes an app_shard for each local replica, and owns what they share. Independent of which shards
// those are. See docs/internals/actor-host.md.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "durable/host/app_shard.hpp"
#include "durable/host/app_survey.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/host/remote_polls.hpp"

namespace troupe::durable {

/// The request is an app's name, and the response encode_reports() of report().shards.
inline constexpr std::string_view app_part = "#app";
/// An app's name follows. The request is encode_effect_ids(), and the response an effect_report.
inline constexpr std::string_view effects_part = "#effects ";

/// Create it with std::make_shared.
class app_host final : public hosted_app, public std::enable_shared_from_this<app_host> {
 public:
  app_host(std::shared_ptr<const app_definition> app, host_services node);

  /// The host of a new replica. It runs until its stop(), or until that of this object.
  [[nodiscard]] std::shared_ptr<app_shard> start_shard(std::uint32_t shard,
                                                       caf::actor_system& system);
  /// Waits for the effects that are running.
  void stop();

  [[nodiscard]] const app_definition& definition() const override { return *app_; }
  [[nodiscard]] std::shared_ptr<const schema> active_schema(std::uint32_t shard) const override;
  [[nodiscard]] bool knows_schema(std::uint32_t shard) const override;
  void fetch_schema(std::uint32_t shard, std::function<void(error)> done) override;
  void propose(std::uint32_t shard, const shard_command& command, const propose_options& options,
               completion done) override;
  void query(std::uint32_t shard, const shard_query& query, const query_options& options,
             completion done) override;
  std::function<void()> poll(const poll_query& query, const query_options& options,
                             completion done) override;
  [[nodiscard]] app_report report() const override;
  void survey(std::function<void(std::vector<shard_report>)> done) override;
  void progress_of_effects(const std::vector<std::uint64_t>& ids,
                           const effect_survey::callback& done) override;
  void release_polls() override;

 private:
  /// Requests read it without the mutex.
  struct shard_slot {
    std::atomic<std::shared_ptr<app_shard>> local;  ///< changed under the mutex
    std::atomic<std::shared_ptr<const schema>> fetched;
  };

  void remove(app_shard& stopped);
  [[nodiscard]] std::vector<std::shared_ptr<app_shard>> local_shards() const;
  /// Null unless this node's replica serves the shard's requests.
  [[nodiscard]] std::shared_ptr<app_shard> serving(std::uint32_t shard,
                                                   groups::group_entry::service needs) const;
  [[nodiscard]] std::string problem() const;

  void watch_effects(caf::actor_system& system);
  void note_late_attempts();
  [[nodiscard]] effect_report local_effects(const std::vector<std::uint64_t>& ids) const;
  /// `each` gets the report of every other node that responds.
  void ask_for_effects(const std::vector<std::uint64_t>& ids,
                       const std::function<void(const effect_report&)>& each) const;

  const std::shared_ptr<const app_definition> app_;
  const host_services node_;
  const shared_capacity shared_;
  const std::shared_ptr<remote_polls> remote_polls_;
  std::vector<std::string> groups_;  ///< by shard; constant

  mutable std::mutex mutex_;
  std::vector<shard_slot> slots_;  ///< by shard
  app_counters own_counters_;      ///< those of former shards, and those that belong to no shard
  std::shared_ptr<node_clock> clock_;  ///< null until the first shard starts
  bool is_stopped_ = false;
};

}  // namespace troupe::durable
