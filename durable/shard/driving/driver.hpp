// driver: turns a shard's pending work into proposals and effect attempts. Inputs go in and
// take_output() returns what to do. Independent of clocks, threads and the network.
//
// Create one when a replica has become the leader and has applied an entry of its term, and destroy
// it when the replica stops leading. Nothing in it is needed afterwards, and two drivers may
// overlap: the shard ignores duplicates. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "durable/app_definition.hpp"
#include "durable/effects/effect_schedule.hpp"
#include "durable/protocol.hpp"
#include "durable/shard/driving/channel_sender.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

struct driver_options {
  std::uint64_t origin = 0;  ///< the one in this leader's stamps
  /// Shared by the drivers of one app on a node.
  std::shared_ptr<effect_slots> slots = std::make_shared<effect_slots>();
  /// Asks for a take_output(), from any thread, when a slot has become free.
  std::function<void()> wake{};
  /// For retries. The test kit has none, so that a test can advance time by a known pause.
  bool has_jitter = false;
};

/// Whether a commit that leads from `before` to `after` may give a driver something to do, or to do
/// earlier. Most calls do not, and their status can wait for the driver's next turn.
bool has_new_work(const shard_status& before, const shard_status& after);

class driver {
 public:
  driver(std::shared_ptr<const app_definition> app, driver_options options);

  /// The status from each commit_summary. An older one than the driver has seen is ignored.
  void observe(const shard_status& status);
  /// The group's active processor version, at the start and whenever it changes. The default is 1.
  void set_active_version(std::uint32_t version);
  void completed(std::uint64_t request_id, const result& outcome);
  void attempt_finished(std::uint64_t effect_id, attempt_result outcome);

  /// Call it after any inputs. `now_ms` is the time that a stamp would get now; not 0.
  [[nodiscard]] driver_output take_output(std::uint64_t now_ms);
  [[nodiscard]] const effect_schedule& effects() const { return effects_; }
  /// Why the shard has rejected this program's schema; empty if it has not.
  [[nodiscard]] const std::string& schema_problem() const { return schema_problem_; }

 private:
  enum class purpose : std::uint8_t { status, declare, deliver, tick, row_type };

  void send(driver_output& out, purpose why, std::string bytes);
  [[nodiscard]] std::size_t count(purpose why) const;
  void propose_due_work(driver_output& out, std::uint64_t now_ms);

  std::shared_ptr<const app_definition> app_;
  std::uint64_t origin_;
  std::optional<shard_status> status_;
  std::uint32_t active_version_ = 1;
  std::string schema_problem_;
  std::uint64_t last_request_id_ = 0;
  std::map<std::uint64_t, purpose> requests_;
  request_pause pause_;
  channel_sender channels_;
  effect_schedule effects_;
  std::shared_ptr<const row_type_command> row_type_;
  std::shared_ptr<const row_type_command> proposed_row_type_;  ///< null after a failure
};

}  // namespace troupe::durable
