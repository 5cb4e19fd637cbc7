// entry_run: applies one command to a shard: runs the handlers that it calls for, within the
// entry's budget, and routes their results. Independent of how the command was decoded and stamped.
#pragma once

#include <cstdint>
#include <string>

#include "durable/shard/handler_run.hpp"

namespace troupe::durable {

/// The caller undoes the writes after a failed reply or an exception.
class entry_run {
 public:
  /// The arguments must outlive it. If `is_skipped`, each handler fails without running.
  entry_run(const app_definition& app, std::string_view group, const schema& active, shard_write& w,
            const command& entry, const leader_stamp& stamp, bool is_skipped);

  reply operator()(const call_command& call);
  /// The caller has checked the schema.
  reply operator()(const declare_command& declare);
  reply operator()(const deliver_command& deliver);
  reply operator()(const tick_command& tick);
  reply operator()(const effect_done_command& done);
  reply operator()(const resolve_command& resolve);
  reply operator()(const reset_time_command& reset);
  reply operator()(const start_command& start);
  reply operator()(const receive_command& batch);
  reply operator()(const acknowledge_command& acknowledge);
  reply operator()(const hold_command& hold);
  reply operator()(const release_command& release);
  reply operator()(const resync_command& resync);

  /// False after a reply that needed no write, such as a repeated response.
  [[nodiscard]] bool has_written() const { return has_written_; }

 private:
  void begin_writing();
  void finish_writing();
  reply finish_with_status();

  [[nodiscard]] bool has_budget() const;
  [[nodiscard]] error check_messages(const actor_address& receiver, bool is_call) const;
  [[nodiscard]] error check_effects(bool is_call) const;
  [[nodiscard]] error check_queues(const handler_run& run, bool is_call) const;
  [[nodiscard]] std::uint64_t span_of_next_handler(const std::string& link) const;
  run_result invoke(handler_run& run, const actor_definition& type,
                    const handler_definition& handler, handler_input input) const;
  void conclude(handler_run& run, const run_result& result, handler_report report);
  run_result run_item(const work_item& item, const actor_definition* type,
                      const handler_definition* handler, std::uint64_t span);
  void handle(work_item item);
  void deliver_messages();
  void deliver_own_messages();
  void fire_timers();

  const schema& active_;
  shard_write& w_;
  const command& entry_;
  const leader_stamp stamp_;
  const bool is_skipped_;
  const std::string entry_id_;
  const run_scope scope_;
  outbox messages_;
  bool is_new_epoch_;
  bool has_written_ = false;

  // Used of the entry's budget.
  std::uint64_t handlers_ = 0;
  std::uint64_t message_bytes_ = 0;
  std::uint64_t written_bytes_ = 0;
};

}  // namespace troupe::durable
