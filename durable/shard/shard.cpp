#include "durable/shard/shard.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <stdexcept>
#include <vector>

#include "actors/applying/handler_call.hpp"
#include "actors/channels/closing_notice.hpp"
#include "codec/applied_level.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "durable/shard/entry_run.hpp"
#include "durable/shard/handlers/call_record.hpp"
#include "durable/shard/query_run.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/tenant_mail.hpp"
#include "durable/shard/storage/cached_batch.hpp"
#include "durable/shard/storage/restore_mark.hpp"
#include "durable/shard/storage/schema_conflict.hpp"
#include "durable/shard/storage/tenant_memory.hpp"
#include "durable/shard/types/removed_types.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/shard/types/table_history.hpp"
#include "durable/shard/types/type_options.hpp"
#include "durable/shard/types/worker_versions.hpp"
#include "durable/type_pauses.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {
namespace {

/// Divided among an app's shards.
constexpr std::size_t reserved_reports_max = 4096;

error no_cluster_time(const std::string& app) {
  return {error_code::no_leader, "the leader of app " + app + " has no cluster time yet", {}};
}

bool is_pause_or_resume(const shard_command& sent) {
  using enum actor_action;
  const auto* const control = std::get_if<control_command>(&sent);
  return control != nullptr &&
         std::ranges::count(std::array{pause, resume, pause_type, resume_type}, control->action) >
             0;
}

operator_pauses pauses_in_force(const shard_write& w) {
  operator_pauses all;
  if (!w.supports(codec::feature::lasting_pauses)) return all;
  for (const auto& pause : w.record.status.type_pauses) {
    if (pause.is_active()) all.types.insert(pause.type);
  }
  const auto actors =
      longest_paused(w.batch, w.record.status, pause_reason::by_operator, UINT64_MAX);
  all.actors.insert(actors.begin(), actors.end());
  return all;
}

/// Whether the shard is in a state to apply this command.
error check_running(const app_definition& defined, const shard_write& w,
                    const stamped_command& sent) {
  const auto& app = defined.name;
  const auto& status = w.record.status;
  if (sent.stamp.time_ms == 0) return no_cluster_time(app);
  if (status.restore.is_unfinished) return unfinished_restore(app, status.restore);
  if (std::holds_alternative<start_command>(sent.command)) return {};
  const bool needs_start =
      !is_pause_or_resume(sent.command) || !w.supports(codec::feature::lasting_pauses);
  if (needs_start && status.is_stopped(sent.stamp.origin)) {
    return {error_code::refused,
            "app " + app + " was restored and is stopped; run: troupectl app start " + app,
            {},
            error_reason::app_stopped};
  }
  // From a node that still has the count from before a resharding. It must not pass for a conflict
  // with the program, which would hold up the log.
  const auto* const declare = std::get_if<declare_command>(&sent.command);
  if (declare != nullptr && codec::supports(status.level, codec::feature::resharding) &&
      status.restore.number != 0 && status.schema_version != 0 && declare->place != status.place) {
    return being_resharded(app);
  }
  if (status.schema_version == 0 && !std::holds_alternative<declare_command>(sent.command)) {
    if (defined.has_workers) {
      return {error_code::no_leader, "app " + app + " is starting: it waits for a worker", {}};
    }
    return {error_code::no_leader,
            "app " + app +
                " is starting: it needs a leader whose program has the active version as its "
                "own; if this lasts, give all nodes the same program and unpin the version",
            {}};
  }
  return {};
}

/// A stopped shard may have accepted this call before, and must not say that it was not applied.
error refusal_of(const call_command& call, shard_write& w, error why) {
  const bool is_stopped =
      w.supports(codec::feature::call_outcomes) && why.reason == error_reason::app_stopped;
  if (!is_stopped && !w.record.status.restore.is_resharding) return why;
  const auto known = call_record(w, call, w.mode.has_workers ? w.active : nullptr).find_reply();
  if (!known || !known->success || decode_row<call_reply>(known->data).is_stale) return why;
  why.code = error_code::outcome_unknown;
  why.message = "an earlier attempt of this call is stored, but " + why.message;
  return why;
}

/// A shard that is not running receives nothing, so a backup need not hold it. An unfinished
/// restore must not be saved at all.
bool is_for_backup(const shard_status& status, const shard_command& sent) {
  return (std::holds_alternative<hold_command>(sent) && !status.restore.is_unfinished) ||
         std::holds_alternative<release_command>(sent);
}

/// Whether the reply would pass on the actors' data. The other queries are for diagnosis.
bool acts_on_state(const shard_query& sent, const restore_mark& mark) {
  // A frozen shard cannot know whether its successors have accepted writes.
  if (std::holds_alternative<inspect_query>(sent) || std::holds_alternative<actors_query>(sent)) {
    return mark.is_resharding;
  }
  return std::holds_alternative<actor_query>(sent) || std::holds_alternative<batches_query>(sent) ||
         std::holds_alternative<turns_query>(sent);
}

bool runs_handlers(const shard_command& sent) {
  return std::holds_alternative<call_command>(sent) ||
         std::holds_alternative<deliver_command>(sent) ||
         std::holds_alternative<receive_command>(sent) ||
         std::holds_alternative<tick_command>(sent) ||
         std::holds_alternative<effect_done_command>(sent) ||
         std::holds_alternative<turn_done_command>(sent);
}

/// The declared schema, if it may replace `stored`, which is null in a new shard.
raft::expected<schema, error> check_declared(const declare_command& declare, const command& entry,
                                             const app_definition& defined, const schema* stored,
                                             bool has_gone_back) {
  const auto& app = defined.name;
  auto declared = decode_schema(declare.schema);
  if (!declared) return declared;
  if (declare.by && !defined.has_workers) {
    return raft::unexpected(error{error_code::invalid_argument, "by: the app has no workers", {}});
  }
  const bool may_remove =
      defined.has_workers && codec::supports(codec::applied_level(), codec::feature::type_removal);
  const auto rule = may_remove ? removals::allowed : removals::forbidden;
  // The stored schema then has the earlier version's options and types.
  auto as_declared = has_gone_back ? with_options_of(*stored, *declared) : schema{};
  if (has_gone_back && may_remove && declared->version == stored->version) {
    as_declared = without_removed_parts(std::move(as_declared), *declared);
  }
  if (has_gone_back) stored = &as_declared;
  if (defined.has_workers &&
      !codec::supports(codec::applied_level(), codec::feature::worker_apps)) {
    return raft::unexpected(
        error{error_code::no_leader, "the shard is not at feature level 3 yet", {}});
  }
  if (declare.by && declare.by->is_extension && stored != nullptr && !has_gone_back &&
      declared->app == app && declared->version == stored->version &&
      declare.by->earlier_schema.empty()) {
    auto conflict = check_extension(*stored, *declared);
    if (conflict.code != error_code::ok) return raft::unexpected(std::move(conflict));
    return declared;
  }
  // Any later version is the next of a worker app. An equal one must have an equal schema.
  const bool is_next = stored == nullptr || declared->version > stored->version ||
                       (defined.has_workers && encode_schema(*stored) == declare.schema);
  if (defined.has_workers && !is_next) {
    return raft::unexpected(error{error_code::invalid_argument,
                                  "schema: the shard has another one, of version " +
                                      std::to_string(stored->version) + "; register again",
                                  {}});
  }
  if (declared->app != app || (!defined.has_workers && declared->version != entry.version)) {
    return raft::unexpected(
        error{error_code::invalid_argument,
              "schema: is not that of version " + std::to_string(entry.version) + " of " + app,
              {}});
  }
  if (declared->has_tenants &&
      !codec::supports(codec::applied_level(), codec::feature::tenant_apps)) {
    return raft::unexpected(
        error{error_code::no_leader,
              needs_level_message(codec::feature::tenant_apps, "shard_per_tenant()"),
              {}});
  }
  if (!codec::supports(codec::applied_level(), codec::feature::extended_types)) {
    if (const auto type = level_3_type_of(*declared)) {
      return raft::unexpected(error{
          error_code::refused, needs_level_message(codec::feature::extended_types, *type), {}});
    }
  }
  auto conflict = check_separators_at(*declared, codec::applied_level());
  if (conflict.code == error_code::ok) {
    conflict = check_tables_at(*declared, codec::applied_level());
  }
  if (conflict.code == error_code::ok && stored != nullptr) {
    conflict = check_compatible(*stored, *declared, rule);
  }
  if (conflict.code == error_code::ok && declare.by && !declare.by->earlier_schema.empty()) {
    const auto earlier = decode_schema(declare.by->earlier_schema);
    conflict = earlier ? check_going_back(*declared, *earlier, rule) : earlier.error();
  }
  if (conflict.code != error_code::ok) return raft::unexpected(std::move(conflict));
  return declared;
}

/// For a command that has passed check_declared().
error check_removals(const shard_write& w, const declare_command& declare, const schema& declared) {
  const bool may_activate =
      declared.version > w.active->version || (declare.by && declare.by->is_by_operator);
  if (!w.mode.has_workers || !w.supports(codec::feature::type_removal) || !may_activate) return {};
  const bool goes_back = declare.by && !declare.by->earlier_schema.empty();
  const auto earlier = goes_back ? decode_schema(declare.by->earlier_schema).value() : schema{};
  auto why = check_removed_types(w.batch, *w.active, with_removed_parts(declared, earlier));
  // Shard 0 has accepted the version and needs its workers, so they must stay registered.
  if (why.code != error_code::ok && declare.place.index != 0) why.code = error_code::refused;
  return why;
}

/// An entry's data, and what an operator has decided about it.
struct marked_entry {
  std::string_view command;
  bool is_skipped = false;
  std::vector<actor_address> set_aside{};
};

/// The inverse of marked_as_skipped().
marked_entry read_marks(const command& entry) {
  auto data = entry.data.view();
  if (!data.starts_with(skipped_mark)) return {data};
  data.remove_prefix(1);
  const auto end = data.find('\n');
  if (!data.starts_with(skipped_mark) || end == std::string_view::npos) return {data, true};
  marked_entry marked{data.substr(end + 1)};
  // Without inboxes, work can only be set aside as dead letters.
  marked.is_skipped = !codec::supports(codec::applied_level(), codec::feature::inboxes);
  for (auto rest = data.substr(1, end - 1); !rest.empty() && !marked.is_skipped;) {
    const auto word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    const auto actor = actors::percent_decoded(word);
    const auto slash = actor.find('/');
    marked.set_aside.push_back({actor.substr(0, slash), actor.substr(slash + 1)});
  }
  return marked;
}

/// `data` is the entry's, without marks.
reply run_mail(entry_run& current, const command& entry, std::string_view data) {
  if (entry.sender == actors::receipt_sender) {
    const auto receipts = actors::decode_sibling_receipts(data);
    return receipts ? current.settle(*receipts) : reply::refused("the receipts are malformed");
  }
  if (const auto from = actors::sibling_named(entry.sender)) {
    const auto run = actors::decode_sibling_run(data);
    return run ? current.receive(*from, *run) : reply::refused("the messages are malformed");
  }
  auto mail = decode_mail(data);
  return mail ? current.receive(entry, *std::move(mail)) : failed_reply(std::move(mail).error());
}

}  // namespace

std::shared_ptr<tenant_memory> share_tenant_memory(const app_definition& app,
                                                   const shard_limits& limits) {
  return std::make_shared<tenant_memory>(limits.cache_bytes_max + limits.decoded_bytes_max,
                                         hash_of_schema(encode_schema(app.schema)));
}

struct shard::entry_memory {
  std::shared_ptr<entry_caches> caches;  ///< null before an entry needs them
  unrecorded_row_types unrecorded;
};

shard::shard(std::shared_ptr<const app_definition> app, listener on_commit, shard_limits limits,
             std::uint32_t index)
    : shard(std::move(app), std::move(on_commit), limits, index, {}) {}

shard::shard(std::shared_ptr<const app_definition> app, listener on_commit, shard_limits limits,
             shard_tenant tenant)
    : shard(std::move(app), std::move(on_commit), limits, 0, std::move(tenant)) {}

shard::shard(std::shared_ptr<const app_definition> app, listener on_commit, shard_limits limits,
             std::uint32_t index, shard_tenant tenant)
    : app_(std::move(app)),
      on_commit_(std::move(on_commit)),
      limits_(limits),
      place_{index, app_->shard_count},
      tenant_(std::move(tenant)),
      group_(tenant_.name.empty() ? codec::shard_group_name(app_->name, index, app_->shard_count)
                                  : tenant_group_name(app_->name, tenant_.name)),
      history_(app_->has_workers ? std::make_unique<table_history>(
                                       limits.history_bytes_max /
                                       (tenant_.memory ? tenant_memory::parts : app_->shard_count))
                                 : nullptr),
      memory_(std::make_shared<entry_memory>()),
      applied_(std::make_shared<checked_schema>(checked_schema{0, {app_, &app_->schema}, {}})),
      committed_(applied_) {}

shard::~shard() {
  drop_caches();
}

std::shared_ptr<shard::entry_memory> shard::memory_for_entry() {
  auto& caches = memory_->caches;
  if (!caches) caches = kept_caches_.lock();
  if (!caches) {
    caches = std::make_shared<entry_caches>(
        limits_, tenant_.memory ? tenant_memory::parts : app_->shard_count);
  }
  return memory_;
}

void shard::drop_caches() {
  if (const auto kept = std::exchange(kept_caches_, {}).lock()) tenant_.memory->drop(kept.get());
}

shard_write shard::begin_write(cached_batch& batch, entry_memory& memory) {
  shard_write w{batch, limits_, batch.shard()};
  uncommitted_.handlers.resize(kept_reports_);
  w.reports = &uncommitted_.handlers;
  w.unrecorded = &memory.unrecorded;
  w.decoded = &memory.caches->decoded;
  w.history = history_.get();
  w.handler_clock = handler_clock_;
  w.tenant = tenant_.name;
  if (!applied_->is_of(w.record)) applied_ = schema_of(w.record, batch);
  w.mode = shard_mode::of(std::max(w.record.status.level, codec::applied_level()),
                          app_->has_workers, applied_->has_live_runs);
  return w;
}

reply shard::apply(const command& entry, state_batch& rows) {
  if (!entry.sender.empty()) return apply_mail(entry, rows);
  auto marked = read_marks(entry);
  const bool is_skipped = marked.is_skipped;
  auto sent = decode_command(marked.command);
  if (!sent) return failed_reply(std::move(sent).error());
  if (const auto needs = level_of(sent->command);
      needs > std::max(codec::applied_level(), codec::level_of(codec::feature::shards))) {
    // Retriable: its sender has seen that level elsewhere, so this shard is about to follow.
    return failed_reply(
        error_code::no_leader,
        "the shard is not at feature level " + std::to_string(static_cast<int>(needs)) + " yet");
  }
  if (is_skipped && !runs_handlers(sent->command)) {
    return reply::refused("an operator skipped this command");
  }
  const auto memory = memory_for_entry();
  auto& cache = memory->caches->stored;
  const auto* const call = std::get_if<call_command>(&sent->command);
  const auto actor_hash =
      call == nullptr ? 0U : cache.rows.prefetch_set(actor_key(call->actor.type, call->actor.key));
  cached_batch batch(rows, cache, entry.index);
  auto w = begin_write(batch, *memory);
  // Before the conflict, which a restore may be meant to end.
  const auto* const restore = std::get_if<restore_command>(&sent->command);
  if (restore != nullptr && (place_.count > 1 || restore->mark.is_resharding ||
                             w.supports(codec::feature::lasting_pauses))) {
    auto why = check_mark(app_->name, w.record.status, restore->mark, sent->stamp.origin);
    if (why.code != error_code::ok) return failed_reply(std::move(why));
    const auto kept = mark_restore(w, restore->mark, pauses_in_force(w));
    if (!kept.empty()) {
      // Only this node's program may conflict, so it must wait rather than skip them.
      const auto& conflict = applied_->conflict;
      if (conflict.code != error_code::ok) throw schema_conflict(conflict.message);
      if (sent->stamp.time_ms == 0) return failed_reply(no_cluster_time(app_->name));
      const auto active = applied_->active;
      w.active = active.get();
      w.earlier = applied_->earlier.get();
      w.program = &app_->schema;
      entry_run(*app_, group_, *active, w, entry, sent->stamp, false).pause_again(kept);
    }
    has_written_ = true;
    uncommitted_.is_reloaded = true;
    batch.keep(std::move(w.record));
    return reply::ok(encode_reply(reported(batch.shard().status)));
  }
  if (applied_->conflict.code != error_code::ok) throw schema_conflict(applied_->conflict.message);
  const auto active = applied_->active;  // an abandoned handler may outlive applied_
  w.active = active.get();
  auto problem = check_running(*app_, w, *sent);
  if (problem.code != error_code::ok) {
    if (call != nullptr) return failed_reply(refusal_of(*call, w, std::move(problem)));
    const bool is_done = sent->stamp.time_ms != 0 && is_for_backup(w.record.status, sent->command);
    return is_done ? reply::ok(encode_reply(w.record.status)) : failed_reply(std::move(problem));
  }

  if (const auto* declare = std::get_if<declare_command>(&sent->command)) {
    const auto* stored = applied_->hash == 0 ? nullptr : applied_->active.get();
    auto declared = check_declared(*declare, entry, *app_, stored, applied_->earlier != nullptr);
    if (!declared) return failed_reply(std::move(declared).error());
    // In an only shard, no actor is misplaced.
    if (stored != nullptr && place_.count > 1) {
      problem = check_new_separators(batch, *stored, *declared);
    }
    if (problem.code == error_code::ok) problem = check_removals(w, *declare, *declared);
    if (problem.code != error_code::ok) return failed_reply(std::move(problem));
    const auto conflict = conflict_with(*declared, declare->place);
    if (conflict.code != error_code::ok) {
      publish(std::make_shared<checked_schema>(
          checked_schema{applied_->hash, applied_->active, conflict, applied_->place}));
      throw schema_conflict(conflict.message);
    }
  }

  w.earlier = applied_->earlier.get();
  w.program = &app_->schema;
  entry_run current(*app_, group_, *active, w, entry, sent->stamp, is_skipped);
  current.set_aside(std::move(marked.set_aside));
  // A later declare_command could undo a resume.
  if (const auto* const first = std::get_if<declare_command>(&sent->command);
      first != nullptr && w.record.status.schema_version == 0) {
    for (const auto& type : first->paused) set_type_paused(w.record.status, type, true);
  }
  if (call != nullptr) cache.rows.prefetch_row(actor_hash);
  auto response = std::visit(current, sent->command);
  if (response.success && current.has_written()) end_write(w, batch);
  return response;
}

reply shard::apply_mail(const command& entry, state_batch& rows) {
  const bool is_closing = entry.sender == actors::closing_sender;
  // First, because any other group can send any bytes, which include the marks of an operator.
  const bool is_own =
      tenant_.name.empty()
          ? entry.sender == actors::receipt_sender || actors::is_sibling(entry.sender)
          : is_closing || !tenant_in_group_name(app_->name, entry.sender).empty();
  if (!is_own) {
    return reply::refused(group_ + " takes messages only from the groups of its own app");
  }
  auto marked = read_marks(entry);
  const auto memory = memory_for_entry();
  cached_batch batch(rows, memory->caches->stored, entry.index);
  auto w = begin_write(batch, *memory);
  if (is_closing && !has_last_mail(w)) return reply::ok();
  // Closing runs no handler, so neither a conflict nor a stop may hold it up, and it ends no stop.
  if (!is_closing && applied_->conflict.code != error_code::ok) {
    throw schema_conflict(applied_->conflict.message);
  }
  const auto active = applied_->active;
  w.active = active.get();
  w.earlier = applied_->earlier.get();
  w.program = &app_->schema;
  // A receipt has no time, and needs none.
  const auto time_ms = entry.sender == actors::receipt_sender
                           ? w.record.status.now_ms
                           : static_cast<std::uint64_t>(entry.time.time_since_epoch().count());
  const leader_stamp stamp{time_ms, is_closing ? w.record.status.origin : entry.lineage};
  // With any other code, the engine would return the message instead of delivering it again.
  auto stopped = is_closing ? error{} : check_running(*app_, w, {stamp, deliver_command{}});
  if (stopped.code != error_code::ok) {
    return failed_reply(error_code::no_leader, std::move(stopped.message));
  }
  entry_run current(*app_, group_, *active, w, entry, stamp, marked.is_skipped);
  current.set_aside(std::move(marked.set_aside));
  auto response = is_closing ? current.close() : run_mail(current, entry, marked.command);
  if (response.success && current.has_written()) end_write(w, batch);
  return response;
}

void shard::end_write(shard_write& w, cached_batch& batch) {
  if (!applied_->is_of(w.record)) applied_ = schema_of(w.record, batch);
  has_written_ = true;
  uncommitted_.is_reloaded = uncommitted_.is_reloaded || w.summary.is_reloaded;
  uncommitted_.dead_letters_added += w.summary.dead_letters_added;
  uncommitted_.dead_letters_dropped += w.summary.dead_letters_dropped;
  if (on_commit_) {
    std::ranges::move(w.summary.ended_runs, std::back_inserter(uncommitted_.ended_runs));
    std::ranges::move(w.summary.paused, std::back_inserter(uncommitted_.paused));
  }
  if (app_->has_workers) {
    auto& turns = uncommitted_.turns;
    std::ranges::move(w.summary.turns.ended, std::back_inserter(turns.ended));
    std::ranges::move(w.summary.turns.woken, std::back_inserter(turns.woken));
    std::ranges::move(w.summary.turns.calls, std::back_inserter(turns.calls));
    std::ranges::move(w.summary.turns.runs, std::back_inserter(turns.runs));
  }
  // Last, because an exception undoes the entry.
  if (on_commit_) kept_reports_ = uncommitted_.handlers.size();
  batch.keep(std::move(w.record));
}

reply shard::query(std::string_view request, const state_view& view) const {
  auto sent = decode_query(request);
  if (!sent) return failed_reply(std::move(sent).error());
  const auto* const asked = std::get_if<actor_query>(&*sent);
  if (asked != nullptr && actors::rejects_queries(asked->actor.type, asked->actor.key)) {
    return reply::refused(
        "a query of this actor crashed or hung, so its queries are rejected until the program "
        "changes or an operator resumes the actor");
  }
  auto record = load_record(view);
  if (record.status.restore.is_unfinished && acts_on_state(*sent, record.status.restore)) {
    return failed_reply(unfinished_restore(app_->name, record.status.restore));
  }
  if (query_clock_ &&
      (std::holds_alternative<actor_query>(*sent) || std::holds_alternative<turns_query>(*sent))) {
    record.status.now_ms = std::max(record.status.now_ms, query_clock_());
  }
  const auto current = schema_of(record, view);
  record.status = reported(record.status);
  if (current->conflict.code != error_code::ok && !std::holds_alternative<status_query>(*sent)) {
    return reply::refused(current->conflict.message);
  }
  const auto mode = shard_mode::of(record.status.level, app_->has_workers, current->has_live_runs);
  run_scope scope{*app_, *current->active, view, record, limits_, mode};
  scope.earlier = current->earlier.get();
  scope.history = history_.get();
  scope.tenant = tenant_.name;
  return run_query(scope, *current->active, *sent);
}

bool shard::frees_space(std::string_view request) const {
  const auto what = operation_of(request);
  if (what == operation::cancel_effect) return true;
  // Other commands can be large, and need no decoding.
  if (what != operation::control && what != operation::resolve && what != operation::resolve_all) {
    return false;
  }
  const auto sent = decode_command(request);
  if (!sent) return false;
  if (const auto* one = std::get_if<resolve_command>(&sent->command)) return !one->retry;
  if (const auto* all = std::get_if<resolve_all_command>(&sent->command)) return !all->retry;
  const auto action = std::get<control_command>(sent->command).action;
  return action != actor_action::resume && action != actor_action::resume_type &&
         action != actor_action::retry_run && action != actor_action::retry_steps_now;
}

bool shard::query_may_scan(std::string_view request) const {
  const auto what = operation_of(request);
  if (what == operation::read_turns) {
    const auto sent = decode_query(request);
    const auto search = decode_turns<turn_search>(sent ? std::get<turns_query>(*sent).search : "");
    return search && (search->list_from || search->journal || !search->tables.empty());
  }
  return what == operation::list_actors || what == operation::inspect ||
         what == operation::list_dead_letters || what == operation::list_channels ||
         what == operation::list_paused;
}

void shard::loaded(const state_view& view) {
  // Also because a repaired replica may have other actors under the same shard row.
  memory_ = std::make_shared<entry_memory>();
  drop_caches();
  const auto record = load_record(view);
  uncommitted_ = {.status = record.status, .is_reloaded = true};
  kept_reports_ = 0;
  has_written_ = true;
  applied_ = schema_of(record, view);
  committed();
}

void shard::committed() {
  uncommitted_.handlers.resize(std::exchange(kept_reports_, 0));
  if (has_written_ && memory_->caches) uncommitted_.status = memory_->caches->stored.record.status;
  if (tenant_.memory && memory_->caches) {
    kept_caches_ = memory_->caches;
    tenant_.memory->keep(std::move(memory_->caches));
  }
  if (!std::exchange(has_written_, false)) return;
  publish(applied_);
  auto summary = std::exchange(uncommitted_, {});
  summary.status = reported(std::move(summary.status));
  const auto newest = summary.status.schema_version;
  summary.version = applied_->earlier
                        ? served_version{applied_->earlier->version, applied_->earlier_hash, newest}
                        : served_version{newest, applied_->hash, newest};
  summary.version.has_live_runs = applied_->has_live_runs;
  summary.version.described = applied_->earlier ? applied_->earlier : applied_->active;
  summary.status.unrecorded = memory_->unrecorded.first();
  if (on_commit_) on_commit_(summary);
  // The next batch is likely to be as large, but most tenants will be idle.
  if (tenant_.name.empty() && summary.handlers.capacity() <= reserved_reports_max / place_.count) {
    summary.handlers.clear();
    uncommitted_.handlers = std::move(summary.handlers);
  }
}

std::shared_ptr<const schema> shard::active_schema() const {
  const std::lock_guard lock(mutex_);
  return committed_->active;
}

error shard::incompatibility() const {
  const std::lock_guard lock(mutex_);
  return committed_->conflict;
}

void shard::publish(std::shared_ptr<const checked_schema> current) {
  const std::lock_guard lock(mutex_);
  committed_ = std::move(current);
}

std::shared_ptr<const shard::checked_schema> shard::schema_of(const shard_record& record,
                                                              const state_view& view) const {
  {
    const std::lock_guard lock(mutex_);
    if (committed_->is_of(record)) return committed_;
  }
  if (record.schema_hash == 0) {
    return std::make_shared<checked_schema>(checked_schema{0, {app_, &app_->schema}, {}});
  }
  const auto decode = [](std::string_view row) {
    auto found = decode_schema(row);
    if (!found) throw std::runtime_error("the stored schema is corrupt: " + found.error().message);
    return std::make_shared<const schema>(*std::move(found));
  };
  const auto& shared = tenant_.memory;
  const bool is_own = shared && shared->program_hash() == record.schema_hash;
  auto stored = is_own ? std::shared_ptr<const schema>(app_, &app_->schema)
                       : decode(view.get(row_key(row_kind::schema)).value_or(""));
  if (shared && !is_own) stored = shared->share(record.schema_hash, std::move(stored));
  const auto earlier = view.get(row_key(row_kind::earlier_schema));
  return std::make_shared<checked_schema>(
      checked_schema{record.schema_hash, stored, conflict_with(*stored, record.status.place),
                     record.status.place, earlier ? decode(*earlier) : nullptr,
                     earlier ? hash_of_schema(*earlier) : 0, has_live_runs(*stored)});
}

shard_record shard::load_record(const state_view& view) const {
  auto record = load_shard(view);
  record.status.restore = load_restore_mark(view);
  return record;
}

bool shard::checked_schema::is_of(const shard_record& record) const {
  return hash == record.schema_hash && place == record.status.place;
}

error shard::conflict_with(const schema& declared, const shard_place& place) const {
  if (place == place_) {
    const bool needs_check = !app_->has_workers && &declared != &app_->schema;
    return needs_check ? check_compatible(declared, app_->schema) : error{};
  }
  const auto describe = [](const shard_place& one) {
    return "shard " + std::to_string(one.index) + " of " + std::to_string(one.count);
  };
  return {error_code::refused,
          "app " + app_->name + ": the data is " + describe(place) +
              ", but this program runs it as " + describe(place_) +
              "; to change the number of shards, use troupectl app reshard",
          {}};
}

/// A shard stores its place with its first schema.
shard_status shard::reported(shard_status status) const {
  if (status.schema_version == 0) status.place = place_;
  return status;
}

std::string marked_as_skipped(std::string_view command, const std::set<std::string>& set_aside) {
  std::string marked(set_aside.empty() ? 1 : 2, skipped_mark);
  for (const auto& actor : set_aside) marked += actor + ' ';
  if (!set_aside.empty()) marked += '\n';
  marked += command;
  return marked;
}

}  // namespace troupe::durable
