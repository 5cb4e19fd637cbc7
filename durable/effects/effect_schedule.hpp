// effect_schedule: the part of a driver that decides when each pending effect is attempted, and
// proposes the results. Independent of clocks, threads and the network. Nothing in it is needed by
// the next leader. Not thread-safe.
//
// It lists the shard's effects once, and keeps their IDs in one queue per type. Types share
// nothing else, so none can delay another. Each attempt starts with a read of the effect's row,
// so a cancelled effect gets no further one.
//
//   bound   twice the shard's pending effects, plus ended_effects_max; no request bodies
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "durable/driver_requests.hpp"
#include "durable/effects/effect_attempt.hpp"
#include "durable/effects/effect_queue.hpp"
#include "durable/effects/effect_report.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

struct driver_output {
  std::vector<driver_request> requests{};
  std::vector<effect_attempt> attempts{};
  /// Call take_output() again at this cluster time, unless an input comes first.
  std::uint64_t wake_ms = never_ms;
};

class effect_schedule {
 public:
  /// Cancelled effects that may stay queued before the shard's are listed again.
  static constexpr std::size_t ended_effects_max = 1024;

  /// `wake` asks for a take_output(), from any thread, when a slot has become free.
  effect_schedule(std::shared_ptr<const app_definition> app, std::shared_ptr<effect_slots> slots,
                  std::function<void()> wake, bool has_jitter);

  /// Returns false if the request is not one of its own.
  bool completed(std::uint64_t request_id, const result& outcome);
  void attempt_finished(std::uint64_t effect_id, attempt_result outcome);
  /// Appends what to do now, with request IDs after `last_request_id`.
  void take_output(const shard_status& status, std::uint64_t now_ms, std::uint64_t& last_request_id,
                   driver_output& out);

  /// An effect that it does not know has had no attempt.
  [[nodiscard]] effect_progress progress_of(std::uint64_t effect_id, std::uint64_t now_ms) const;
  /// The effects that wait for an attempt.
  [[nodiscard]] std::size_t queued() const;

 private:
  /// An effect from the read of its row until its result is stored or it waits for a retry.
  struct active_effect {
    enum class stage : std::uint8_t {
      reading,
      read,
      unspent,  ///< this and the next only with a rate
      spending,
      unclaimed,  ///< this and the next only with effect_options::at_most_once
      claiming,
      running,
      returned,
      ending,
      proposed,
    };

    /// Ends it without an attempt, with an unknown outcome.
    void give_up(std::string why);

    stage at = stage::reading;
    effect_owner owner{};
    effect_attempt next{};  ///< until it runs
    std::string key{};
    bool is_of_run = false;
    bool needs_permit = false;
    bool is_woken = false;  ///< by a permit or a stop, which may overtake the reply to `spending`
    std::uint64_t created_ms = 0;
    std::uint64_t retry_end_ms = 0;
    std::uint64_t deadline_ms = 0;  ///< of its attempt, or of its wait for a permit
    attempt_result outcome{};
    std::shared_ptr<std::atomic<bool>> stop_flag{};  ///< of its attempt
  };
  struct effect_type {
    effect_type(const std::string& name, const effect_options& given, effect_slots& from,
                std::function<void()> wake);
    /// How many more effects may start.
    [[nodiscard]] std::size_t free_places() const;

    effect_options options;
    effect_slots::claim slots;
    effect_queue waiting;
    std::map<std::uint64_t, active_effect> active;  ///< until their result has committed
    request_pause pause;
  };
  struct history {
    std::uint32_t attempts = 0;
    std::string last_error{};
    std::string last_causes{};
    bool is_stopped = false;                ///< see retry_stop.hpp
    bool is_claimed = false;                ///< by this leader
    bool is_at_retry_limit = false;         ///< see failure_facts
    std::uint64_t held_ms = 0;              ///< by a pause, before any attempt of any leader
    std::uint64_t queued_at_ms = never_ms;  ///< since when it has needed a permit
    std::uint64_t queued_for_ms = 0;        ///< for its earlier permits
  };
  /// A read or an effect_done_command, by the effect's stage. Without a type, a listing.
  struct in_flight {
    effect_type* type = nullptr;
    std::uint64_t id = 0;  ///< of the effect, or the first to list
  };

  effect_type& type_named(const std::string& name);
  [[nodiscard]] std::optional<work_reply> accept_page(std::uint64_t from, const result& outcome);
  void listed(std::uint64_t from, const result& outcome);
  void was_read(effect_type& type, std::uint64_t id, const result& outcome);
  void was_claimed(effect_type& type, std::uint64_t id, const result& outcome);
  static void was_spent(effect_type& type, std::uint64_t id, const result& outcome);
  void start(const effect_options& options, active_effect& effect, const shard_status& status,
             std::uint64_t now_ms, driver_output& out);
  void wake_retry(std::uint64_t id);
  void stop_retries(std::uint64_t id);
  void stop_queued_effects();
  /// These two return false if the effect now waits for a retry.
  [[nodiscard]] bool settle_stop(effect_type& type, std::uint64_t id, active_effect& stop,
                                 std::uint64_t now_ms);
  [[nodiscard]] bool settle(effect_type& type, std::uint64_t id, active_effect& effect,
                            std::uint64_t now_ms);
  /// An effect that its run has stopped ends all the same, because that runs no code.
  [[nodiscard]] bool is_paused(const effect_attempt& next, const shard_status& status) const;
  void note_pauses(const shard_status& status);
  void advance_attempts(effect_type& type, const shard_status& status, std::uint64_t now_ms,
                        driver_output& out);
  [[nodiscard]] effect_done_command result_of(const effect_type& type, std::uint64_t id);
  [[nodiscard]] bool needs_listing(const shard_status& status);

  std::shared_ptr<const app_definition> app_;
  std::shared_ptr<effect_slots> slots_;
  std::function<void()> wake_;
  bool has_jitter_;
  std::map<std::string, effect_type> types_;
  std::map<std::uint64_t, history> histories_;  ///< after an attempt, a claim or a stop
  std::map<std::uint64_t, in_flight> requests_;
  std::vector<std::uint64_t> stopped_if_queued_;  ///< from a page until the next take_output()
  std::vector<std::string> paused_types_;

  std::uint64_t first_own_id_ = 0;  ///< an earlier leader may have attempted the effects below it
  std::uint64_t unlisted_id_ = 1;   ///< every pending effect below it is queued or active
  bool is_listing_ = false;
  bool has_more_ = false;  ///< after the last page
  request_pause listing_pause_;
};

}  // namespace troupe::durable
