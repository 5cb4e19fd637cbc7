// handler_run: one run of one handler. Buffers everything that the handler does, because a batch
// has only one savepoint and an entry runs many handlers. Independent of why the handler runs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "codec/feature.hpp"
#include "durable/app_definition.hpp"
#include "durable/shard/handlers/table_types.hpp"
#include "durable/shard/queues/work_queues.hpp"
#include "durable/shard/storage/shard_write.hpp"
#include "durable/shard/types/actor_tables.hpp"
#include "durable/workflow/live_backend.hpp"

namespace troupe::durable {

/// What the handlers of one entry or query share.
struct run_scope {
  const app_definition& app;
  const schema& active;
  const state_view& view;
  const shard_record& shard;
  const shard_limits& limits;
  shard_mode mode;
  /// Unique to the entry, also across clusters and restores. Seeds random() and effect keys.
  std::string_view entry_id{};
  // Null in a query.
  unrecorded_row_types* unrecorded = nullptr;
  decoded_actors* decoded = nullptr;
  /// Null unless a worker app has gone back; see worker_versions.hpp.
  const schema* earlier = nullptr;
  const table_history* history = nullptr;  ///< only in a query
  std::string_view tenant{};               ///< see shard_write

  /// The schema of the handlers that run.
  [[nodiscard]] const schema& running() const { return earlier != nullptr ? *earlier : active; }
};

struct run_result {
  handler_report::result how = handler_report::result::returned;
  error failure{};  ///< unless it returned
  std::string response{};
  std::uint64_t revision = 0;   ///< the actor's, after the commit
  bool responds_later = false;  ///< to a request
  bool is_exception = false;    ///< the C++ handler threw, and broke no rule or limit
};

/// The result's failure as a client gets it: with its reason, from level 5.
error failure_for_client(const run_result& result, const shard_mode& mode);

class handler_run final : public live_backend {
 public:
  /// The arguments must outlive it. `ordinal` numbers the entry's handlers.
  handler_run(const run_scope& scope, const actor_address& actor, const std::string& caller,
              std::uint64_t ordinal);

  /// Before invoke(): the trace link for its messages, timers and effects.
  void set_trace(std::string link) override { trace_ = std::move(link); }
  [[nodiscard]] const std::string& trace() const override { return trace_; }
  /// Before invoke(); it must outlive this object. An empty address is no sender.
  void set_sender(const actor_address& from) { sender_ = from.type.empty() ? nullptr : &from; }
  /// Before invoke(), for a start message. Each version repeats it, which must not postpone a
  /// repeating timer whose schedule stays the same.
  void keep_schedules() { keeps_schedules_ = true; }
  /// Call it once. Throws only if this machine is out of memory or file descriptors, or
  /// schema_conflict if this replica's program misreads a table.
  run_result invoke(const actor_definition& type, const handler_definition& handler,
                    handler_input&& input);
  /// Instead of invoke(), for a result that has passed check_result().
  run_result adopt(const item_result& given, std::uint32_t worker_version);
  // Instead of invoke(), for the engine of a worker app. In live_runs.cpp.
  run_result invoke_engine(const work_item& item);
  run_result adopt_append(const finished_turn& done);
  /// Writes what the handler did. Returns whether the actor's revision changed.
  bool commit(shard_write& w, outbox& messages);
  /// Before commit(), for an actor that was destroyed earlier: it must not be stored again.
  void keep_destroyed() { stays_destroyed_ = true; }
  /// Deletes the actor's state, tables and timers. Part of commit() after destroy().
  void commit_destruction(shard_write& w);

  [[nodiscard]] std::uint64_t revision() const { return record_.revision; }
  /// The stored one, until commit().
  [[nodiscard]] const std::string& state() const { return record_.state; }
  [[nodiscard]] std::uint64_t written_bytes() const { return written_bytes_; }
  /// Until commit().
  [[nodiscard]] const std::vector<work_item>& messages() const { return messages_; }
  [[nodiscard]] std::uint64_t effect_bytes() const { return effect_bytes_; }
  /// How many requests and effects it has started.
  [[nodiscard]] std::uint64_t results() const { return results_; }
  [[nodiscard]] bool sets_timers() const;
  /// The IDs that it passed to cancel_effect(), which may be anything.
  [[nodiscard]] const std::vector<std::uint64_t>& cancelled() const { return cancelled_; }
  /// For the log; empty if there is none.
  [[nodiscard]] const std::string& warning() const { return warning_; }
  [[nodiscard]] std::vector<std::string> take_log() { return std::move(log_); }
  [[nodiscard]] const actor_address& actor() const { return actor_; }

  [[nodiscard]] const std::string& key() const override { return actor_.key; }
  [[nodiscard]] std::int64_t now_ms() const override;
  [[nodiscard]] const std::string& caller() const override { return caller_; }
  [[nodiscard]] std::uint32_t version() const override { return version_; }
  [[nodiscard]] bool supports(codec::feature wanted) const override {
    return scope_.mode.supports(wanted);
  }
  [[nodiscard]] const schema& active_schema() const override { return scope_.active; }
  [[nodiscard]] const actor_address* sender() const override { return sender_; }
  std::uint64_t random() override;
  void log(std::string_view text) override;
  void send(const actor_definition& to, std::string_view key, const handler_definition& handler,
            std::string message) override;
  std::uint64_t request(const actor_definition& to, std::string_view key,
                        const handler_definition& handler, std::string message) override;
  void send_at(std::int64_t due_ms, const actor_definition& to, std::string_view key,
               const handler_definition& handler, std::string message) override;
  void set_deadline(std::uint64_t request_id, std::int64_t due_ms) override;
  void set_repeating_timer(std::string_view name, std::string schedule,
                           const handler_definition& handler, std::string message) override;
  void set_timer(std::string_view name, std::int64_t due_ms, const handler_definition& handler,
                 std::string message) override;
  void cancel_timer(std::string_view name) override;
  std::uint64_t effect(const effect_definition& effect, std::string request) override;
  std::uint64_t keyed_effect(const effect_definition& effect, std::string request, std::string key,
                             const effect_permit& permit) override;
  void cancel_effect(std::uint64_t id) override;
  void publish(std::string event) override;
  void add_dead_letter(std::string_view name, std::string why) override;
  void add_dead_message(std::string_view name, std::string_view message, std::string why) override;
  void destroy() override { is_destroyed_ = true; }
  void replace_run() override { replaces_run_ = true; }
  void check_table(std::string_view table, const row_type& type, bool is_write) override {
    tables_.check(record_.tables_id, table, type, is_write);
  }
  [[nodiscard]] std::optional<std::string> get_row(std::string_view table,
                                                   std::string_view key) const override;
  void scan_rows(std::string_view table, std::string_view from,
                 const row_visitor& visit) const override;
  void scan_rows_reverse(std::string_view table, std::string_view before,
                         const row_visitor& visit) const override;
  [[nodiscard]] std::uint64_t count_rows(std::string_view table) const override;
  void clear_rows(std::string_view table) override;
  void put_row(std::string_view table, std::string_view key, std::string value) override;
  void erase_row(std::string_view table, std::string_view key) override;
  void perform(const worker_action& action) override;
  void respond(const work_item& response) override { post(response); }
  void report(run_change change) override { run_change_ = std::move(change); }

 private:
  struct timer_change {
    std::optional<work_item> stored{};
    std::optional<work_item> next{};
  };

  run_result run_or_fail(const actor_definition& type, const handler_definition& handler,
                         handler_input& input);
  /// Counts `added` bytes in place of `replaced` against the handler's limit.
  void charge(std::uint64_t added, std::uint64_t replaced = 0);
  [[nodiscard]] std::uint64_t hash(char purpose, std::uint64_t number) const;
  std::uint64_t new_id() { return take_id(next_id_, scope_.shard.status.place); }
  void warn_if_destroyed(std::string_view what, std::string_view name);
  void require_feature(codec::feature needed, std::string_view what) const;
  template <class Command>
  run_result run_engine(const Command& command);
  void commit_run_change(shard_write& w);
  /// Whether commit() stores an actor or a run that is not the key's last one.
  [[nodiscard]] bool stores_new_actor() const;
  /// Whether the actor is a limit whose waiting requests the shard counts.
  [[nodiscard]] bool is_counted_limit() const;
  /// Before the tables of such a limit are written or discarded.
  void count_permit_waits(shard_write& w, bool is_deleted);
  void post(work_item message);
  void start_timer(std::string_view name, std::uint64_t due_ms, std::string schedule,
                   const handler_definition& handler, std::string message);
  void change_timer(std::string_view name, std::optional<work_item> next);
  void change_row(std::string_view table, std::string_view key, std::optional<std::string> value);
  void commit_rows_and_timers(shard_write& w);
  // For a worker's tables, in worker_results.cpp.
  void put_worker_row(const worker_action& action);
  void stamp_tables(shard_write& w);

  const run_scope& scope_;
  const actor_address& actor_;
  const std::string& caller_;
  const std::uint64_t ordinal_;
  std::uint32_t version_ = scope_.shard.status.version;
  actor_record record_;
  table_checks tables_{scope_, actor_.type};
  mutable actor_tables rows_{scope_.view, record_.tables_id,
                             scope_.mode.supports(codec::feature::table_records)};
  const actor_address* sender_ = nullptr;
  std::string trace_;
  std::uint64_t next_id_;
  std::uint64_t timer_count_;
  std::uint64_t random_numbers_ = 0;
  std::uint64_t written_bytes_ = 0;
  std::uint64_t bytes_max_ = scope_.limits.handler_bytes_max;
  std::uint64_t effect_bytes_ = 0;
  std::uint64_t results_ = 0;

  std::string state_;  ///< the new one; empty after a query, whose migrate() must leave no trace
  bool is_destroyed_ = false;
  bool stays_destroyed_ = false;
  bool replaces_run_ = false;
  bool is_of_worker_ = false;
  bool keeps_schedules_ = false;
  std::vector<work_item> messages_;  ///< a delayed one has its due time
  std::vector<work_item> deadlines_;
  std::vector<work_item> effects_;
  std::vector<std::uint64_t> cancelled_;
  std::string warning_;
  std::vector<std::string> log_;
  std::vector<std::string> events_;
  std::vector<work_item> dead_letters_;
  std::optional<run_change> run_change_;
  std::map<std::string, timer_change, std::less<>> timers_;
};

/// A public handler of both the active schema and this program. Null in a worker app.
struct public_handler {
  const actor_definition* type = nullptr;
  const handler_definition* handler = nullptr;
};

/// Checks a client's request, but not the actor's key. Errors: invalid_argument, too_large.
raft::expected<public_handler, error> check_request(const app_definition& app, const schema& active,
                                                    const actor_address& actor,
                                                    std::string_view name, std::string_view message,
                                                    bool is_query);
/// Likewise for a command, which may be a start with a signal. It then returns the start's handler.
raft::expected<public_handler, error> check_call(const run_scope& scope, const call_command& call);
/// Whether it is a request for the result of a C++ run.
[[nodiscard]] bool awaits_cpp_run(const app_definition& app, const work_item& item);
/// The name of the response to this request; null if its receiver has no such handler. In a worker
/// app it is the request's own.
const std::string* response_name_for(const app_definition& app, const work_item& request);
/// Error: invalid_argument.
[[nodiscard]] error check_address(const schema& active, const actor_address& actor);
/// Like check_address(), and the shard must own the actor.
[[nodiscard]] error check_own_address(const run_scope& scope, const schema& active,
                                      const actor_address& actor);

}  // namespace troupe::durable
