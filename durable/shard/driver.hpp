// driver: turns a shard's pending work into proposals and effect attempts. Inputs go in and
// take_output() returns what to do. Independent of clocks, threads and the network.
//
// Create one when a replica has become the leader and has applied an entry of its term, and destroy
// it when the replica stops leading. Nothing in it is needed afterwards, and two drivers may
// overlap: the shard ignores duplicates. Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "durable/app_definition.hpp"
#include "durable/protocol.hpp"
#include "durable/shard/channel_sender.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

struct driver_options {
  std::uint64_t origin = 0;         ///< the one in this leader's stamps
  std::uint32_t attempts_max = 16;  ///< effects that run or wait for their effect_done at once
  std::uint64_t attempt_timeout_ms = 60'000;
  std::uint64_t backoff_ms_min = 1'000;
  std::uint64_t backoff_ms_max = 600'000;
  /// After an effect was created. Half the default idempotency_key_ttl, so that an app that
  /// receives the effect still has its key at the last retry.
  std::uint64_t give_up_ms = 43'200'000;
  /// No attempt starts later than this after the effect was created, even after an outage: an
  /// earlier leader may have run it, and the receiver may have forgotten its key.
  std::uint64_t last_attempt_ms = 82'800'000;
  std::uint64_t pause_ms = 100;  ///< after a failed request; doubles up to 8 times this
};

/// Run it on a worker thread, and report its result with attempt_finished(), exactly once.
struct effect_attempt {
  std::uint64_t id = 0;
  std::string name{};  ///< for app_definition::find_effect()
  std::string request{};
  std::string key{};
  actor_address actor{};
  std::uint32_t number = 1;  ///< starts at 1 with each driver
  std::uint64_t timeout_ms = 0;
  std::string trace{};  ///< see trace_link.hpp
};

struct attempt_result {
  /// The handler threw, or could not be run. `failure` says why, and the effect is retried.
  bool should_retry = false;
  error failure{};
  std::string value{};
  bool is_rejection = false;  ///< `failure` is the handler's own result
};

/// Calls the effect's handler, which may block, and classifies its result. Does not throw.
attempt_result run_attempt(const app_definition& app, const effect_attempt& effect,
                           const attempt& current);

struct driver_output {
  std::vector<driver_request> requests{};
  std::vector<effect_attempt> attempts{};
  /// Call take_output() again at this cluster time, unless an input comes first.
  std::uint64_t wake_ms = never_ms;
};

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

 private:
  enum class purpose : std::uint8_t { status, declare, deliver, tick, fetch, refetch, effect_done };
  struct in_flight {
    purpose why = purpose::status;
    std::uint64_t effect_id = 0;
  };
  /// An effect that has one of the attempts_max places.
  struct active_effect {
    std::uint32_t attempts = 0;
    std::uint64_t created_ms = 0;
    std::string key{};
    std::optional<attempt_result> outcome{};
    bool is_proposed = false;
  };
  struct backoff {
    std::uint64_t effect_id = 0;
    std::uint32_t attempts = 0;
  };

  void send(driver_output& out, in_flight what, std::string bytes);
  [[nodiscard]] std::size_t count(purpose why) const;
  [[nodiscard]] bool fetched(const in_flight& what, work_reply page);
  void start_attempts(driver_output& out, std::uint64_t now_ms);
  void settle_attempts(std::uint64_t now_ms);
  void propose_due_work(driver_output& out, std::uint64_t now_ms);
  void propose_results(driver_output& out);
  void fetch_effects(driver_output& out, std::uint64_t now_ms);

  std::shared_ptr<const app_definition> app_;
  driver_options options_;
  std::optional<shard_status> status_;
  std::uint32_t active_version_ = 1;
  std::uint64_t last_request_id_ = 0;
  std::map<std::uint64_t, in_flight> requests_;
  channel_sender channels_;

  bool has_failed_ = false;  ///< since the last output
  std::uint64_t pause_ms_ = 0;
  std::uint64_t paused_until_ms_ = 0;

  std::uint64_t unseen_effect_id_ = 1;  ///< all pending effects below it are in the maps below
  std::size_t reserved_places_ = 0;     ///< for the fetch in flight
  bool is_turn_of_retries_ = false;
  std::map<std::uint64_t, active_effect> active_;
  std::multimap<std::uint64_t, backoff> waiting_;  ///< by time; bounded by the shard's effect limit
  std::vector<effect_attempt> ready_;
};

}  // namespace troupe::durable
