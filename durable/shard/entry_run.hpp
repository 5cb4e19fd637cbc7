// entry_run: applies one command to a shard. Independent of how the command was decoded and
// stamped; work_run.hpp runs the handlers that it calls for.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/channels/siblings.hpp"
#include "durable/shard/handlers/work_run.hpp"
#include "durable/shard/queues/tenant_mail.hpp"
#include "durable/shard/storage/restore_mark.hpp"

namespace troupe::durable {

/// The caller undoes the writes after a failed reply or an exception.
class entry_run {
 public:
  /// The arguments must outlive it. If `is_skipped`, each handler fails without running.
  entry_run(const app_definition& app, std::string_view group, const schema& active, shard_write& w,
            const command& entry, const leader_stamp& stamp, bool is_skipped);

  /// Pauses these actors before any handler runs, as an operator's control_command would.
  void set_aside(std::vector<actor_address> actors) { set_aside_ = std::move(actors); }

  reply operator()(const call_command& call);
  /// The caller has checked the schema.
  reply operator()(const declare_command& declare);
  reply operator()(const deliver_command& deliver);
  reply operator()(const tick_command& tick);
  reply operator()(const effect_done_command& done);
  reply operator()(const reset_time_command& reset);
  reply operator()(const start_command& start);
  reply operator()(const receive_command& batch);
  reply operator()(const acknowledge_command& acknowledge);
  reply operator()(const hold_command& hold);
  reply operator()(const release_command& release);
  reply operator()(const resync_command& resync);
  /// Only for an app with one shard below level 6. Otherwise the caller marks the shard.
  reply operator()(const restore_command& /*restore*/) const {
    return reply::refused("an app with one shard is restored in one step");
  }
  reply operator()(const row_type_command& described);
  reply operator()(const turn_done_command& done);
  // In operator_commands.cpp.
  reply operator()(const resolve_command& resolve);
  reply operator()(const resolve_all_command& resolve);
  reply operator()(const control_command& control);
  reply operator()(const cancel_effect_command& cancel);
  /// For messages of another hashed shard; see actors/channels/siblings.hpp.
  reply receive(actors::sibling from, const actors::sibling_run& run);
  reply settle(std::span<const actors::sibling_receipt> receipts);
  /// For an entry whose sender is another tenant of the app.
  reply receive(const command& entry, mailed_item mail);
  /// For the notice that the tenant is being removed; see actors/channels/closing_notice.hpp.
  reply close();
  /// At the end of a restore.
  reply pause_again(const operator_pauses& kept);

  /// False after a reply that needed no write, such as a repeated response.
  [[nodiscard]] bool has_written() const { return has_written_; }

 private:
  void begin_writing();
  void adopt(const schema& stored);
  void finish_writing();
  /// Handles the first messages, as far as the entry's budget lasts. Returns how many.
  std::size_t handle(std::span<const channel_message> messages);
  reply finish_with_status();
  reply finish_with(const control_reply& done);
  reply control_type(const std::string& type, bool pauses);
  void pause_actor(const actor_address& actor);
  void erase_actor(const actor_address& actor);
  [[nodiscard]] error resolve_letter(work_item letter, bool retry);

  const schema& active_;
  shard_write& w_;
  const leader_stamp stamp_;
  const std::string entry_id_;
  const run_scope scope_;
  work_run work_;
  std::vector<actor_address> set_aside_;
  std::optional<schema> declared_;  ///< by this entry
  bool is_new_epoch_;
  bool has_written_ = false;
};

}  // namespace troupe::durable
