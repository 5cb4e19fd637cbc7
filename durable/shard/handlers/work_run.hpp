// work_run: runs the handlers of one entry within its budget, and routes their results. Work that
// cannot run now goes to its actor's inbox. Independent of which command asks for the work.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "durable/shard/handlers/handler_run.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

class work_run {
 public:
  /// The arguments must outlive it. If `is_skipped`, each handler fails without running.
  work_run(const run_scope& scope, const schema& active, shard_write& w, bool is_skipped);

  [[nodiscard]] bool has_budget() const;
  /// Whether the item must join its actor's inbox instead of running.
  [[nodiscard]] bool must_wait(const work_item& item);

  /// Error: overloaded.
  raft::expected<call_reply, error> run_call(const call_command& call,
                                             const public_handler& target);
  /// Handles a message or response now, or adds it to its receiver's inbox.
  void dispatch(const work_item& item);
  /// Queues a message behind those that the entry has sent.
  void send(work_item message) { messages_.push(std::move(message)); }
  /// For an item that another tenant has returned.
  void take_back(work_item item, error why) {
    messages_.take_back(std::move(item), std::move(why));
  }
  /// Handles the messages that this entry has sent.
  void deliver_own_messages();
  /// Handles work that earlier entries have left.
  void deliver_waiting_work();
  void fire_timers();
  void expire_actors();
  /// The caller has removed the effect.
  void end_effect(effect_result result);
  void cancel_effect(work_item effect);
  /// `why` takes the place of a handler's name in the report.
  void delete_actor(const actor_address& actor, const char* why = "(delete)");

  // For a worker app, in worker_results.cpp.
  /// Returns a pending reply. Error: overloaded.
  raft::expected<call_reply, error> queue_call(const call_command& call,
                                               const std::string& reply_row);
  /// Changes nothing if the turn is stale.
  void finish_turn(const finished_turn& done);

  // In live_runs.cpp.
  void finish_run_turn(const finished_turn& done);
  /// After the messages of an entry with appends, for the offered attempts that have no permit.
  void decline_offers();
  /// Gives the engine an operator's run_order, in any app. The type must exist. `name` takes the
  /// place of a handler's in the report.
  [[nodiscard]] error order_run(const actor_address& actor, std::string_view order,
                                std::string_view name = "(operator)");

  // In paused_types.cpp.
  /// Pauses the actor if it is a run of a paused type, and has not been paused with it yet.
  void pause_with_type(const actor_address& actor);

  // In effect_permits.cpp.
  /// For a pending effect with a rate. Without a permit, it asks for one and returns false.
  [[nodiscard]] bool spend_permit(work_item effect);

  /// Writes the work that is left. Call it once, at the end of the entry.
  void store();

 private:
  /// The result that takes the place of the next handler.
  struct worker_result {
    const item_result* given = nullptr;
    std::uint32_t version = 0;
    /// False once the actor's state differs from the one that the worker's next item started from.
    bool is_in_step = true;
  };

  /// The offset of the turn's first item in the inbox; nullopt if the turn is stale.
  [[nodiscard]] std::optional<std::uint32_t> place_of_turn(const turn_basis& basis);
  /// For the first item of the inbox. Returns whether the turn may continue.
  bool adopt_first(const turn_basis& basis, const item_result& given);
  /// Discards the first items if they are purged or obsolete, and reports what is left.
  void skip_to_work(ended_turn end);
  void finish_call(const work_item& call, run_result result);
  void note_retry(const actor_address& actor, const item_result& given);

  // In paused_types.cpp.
  void review_type_pauses();
  /// Returns the key at which the entry's budget has ended; nullopt if no row is left.
  std::optional<std::string> review_rows(const type_pause& pause, row_kind kind);
  void resume_with_type(const actor_address& actor);

  // In effect_permits.cpp.
  void receive_permit(const work_item& grant);
  /// For an effect that has ended. Also withdraws its request, and clears what it has of its limit.
  void return_permit(work_item& effect);

  [[nodiscard]] std::uint64_t span_of_next_handler(const std::string& link) const;
  [[nodiscard]] std::string link_after(const std::string& link, std::uint64_t span) const;
  run_result invoke(handler_run& run, const actor_definition& type,
                    const handler_definition& handler, handler_input&& input);
  run_result invoke_engine(handler_run& run, const work_item& item);
  run_result invoke_call(handler_run& run, const call_command& call, const public_handler& target);
  [[nodiscard]] bool retries_exceptions(const work_item& item) const;
  void conclude(handler_run& run, const run_result& result, handler_report report);
  [[nodiscard]] const handler_definition* handler_of(const work_item& item) const;
  raft::expected<run_result, pause_reason> run_item(const work_item& item, std::uint64_t span,
                                                    bool is_in_inbox);
  /// Changes nothing if it returns a reason.
  pause_reason try_item(const work_item& item, bool is_in_inbox);
  /// Of the responses to a request with a deadline, only the first is handled.
  pause_reason try_response_with_deadline(const work_item& response, bool is_in_inbox);
  void fire_delayed(const timer_ref& due);
  pause_reason try_timer(const work_item& timer);
  pause_reason try_first_in_inbox(const work_item& first);
  /// After try_first_in_inbox() has returned that reason.
  void pause_before(const work_item& first, pause_reason reason);
  void run_turn(const actor_address& actor);
  void discard(const work_item& item, bool is_deleted);
  /// Nullopt if the actor has no handler for it.
  [[nodiscard]] std::optional<work_item> response_to(const effect_result& result) const;

  const run_scope& scope_;
  const schema& active_;
  shard_write& w_;
  const bool is_skipped_;
  outbox messages_;
  worker_result worker_;
  error thrown_;  ///< after pause_reason::exception
  /// After pause_reason::own_sends: the other tenant's group, if its queue is the cause.
  std::string full_queue_;
  std::uint64_t clock_ms_;        ///< the last reading of shard_write::handler_clock
  std::uint64_t elapsed_ms_ = 0;  ///< in the last handler

  // Used of the entry's budget.
  std::uint64_t handlers_ = 0;
  std::uint64_t message_bytes_ = 0;
  std::uint64_t written_bytes_ = 0;
  std::uint64_t rows_ = 0;  ///< moved or discarded without a handler
};

}  // namespace troupe::durable
