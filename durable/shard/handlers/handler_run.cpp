#include "durable/shard/handlers/handler_run.hpp"

#include <algorithm>
#include <utility>

#include "actors/applying/handler_call.hpp"
#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "codec/utf8.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/shard/handlers/owed_answers.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "durable/shard/queues/permit_waits.hpp"
#include "durable/shard/queues/schedule.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/storage/decoded_actors.hpp"
#include "durable/shard/storage/garbage.hpp"
#include "durable/shard/types/type_options.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/permit_turns.hpp"
#include "persistence/shortage.hpp"

namespace troupe::durable {
namespace {

run_result failed_run(error_code code, std::string message) {
  return {handler_report::result::failed, as_final({code, std::move(message), {}})};
}

run_result thrown_run(std::string message) {
  auto result = failed_run(error_code::refused, std::move(message));
  result.is_exception = true;
  return result;
}

constexpr std::size_t log_lines_max = 100;
constexpr std::size_t log_line_bytes_max = 1024;

/// Escapes whatever could start another line, drive a terminal or reorder the text.
std::string escaped_for_log(std::string_view text) {
  std::string out;
  while (!text.empty() && out.size() < log_line_bytes_max) {
    const auto [code, size] = codec::first_character(text);
    const bool is_control = code < 0x20 || (code >= 0x7f && code < 0xa0) ||
                            (code >= 0x2028 && code <= 0x202e) ||
                            (code >= 0x2066 && code <= 0x2069);
    const auto part = text.substr(0, std::max<std::size_t>(size, 1));
    text.remove_prefix(part.size());
    if (part == "\n" || part == "\\") {
      out += part == "\n" ? "\\n" : "\\\\";
    } else if (size != 0 && !is_control) {
      out += part;
    } else {
      for (const char byte : part) {
        out += "\\x" + hex_of_number(static_cast<unsigned char>(byte)).substr(14);
      }
    }
  }
  return text.empty() ? out : out + "...";
}

}  // namespace

error failure_for_client(const run_result& result, const shard_mode& mode) {
  auto failure = result.failure;
  if (!mode.supports(codec::feature::call_outcomes) || failure.code == error_code::ok) {
    failure.reason = error_reason::unspecified;
  } else if (failure.reason == error_reason::unspecified) {
    const bool is_rejected = result.how == handler_report::result::rejected;
    failure.reason = is_rejected ? error_reason::rejected : error_reason::handler_failed;
  }
  return failure;
}

handler_run::handler_run(const run_scope& scope, const actor_address& actor,
                         const std::string& caller, std::uint64_t ordinal)
    : scope_(scope),
      actor_(actor),
      caller_(caller),
      ordinal_(ordinal),
      record_(load_actor(scope.view, scope.shard, actor)),
      next_id_(scope.shard.status.next_id),
      timer_count_(record_.timers) {}

run_result handler_run::invoke(const actor_definition& type, const handler_definition& handler,
                               handler_input&& input) {
  const actors::handler_call running({actor_.type, actor_.key, handler.name});
  auto result = run_or_fail(type, handler, input);
  tables_.hold_back_on_conflict();
  return result;
}

run_result handler_run::run_or_fail(const actor_definition& type, const handler_definition& handler,
                                    handler_input& input) {
  input.state = record_.state;
  const bool may_migrate =
      !type.has_private_migrate || scope_.mode.supports(codec::feature::private_migrations);
  input.migrate_from = may_migrate && record_.version < version() ? record_.version : 0;
  try {
    auto* const decoded = scope_.decoded;
    auto output = run_handler(scope_.app, type, handler, *this, input,
                              decoded != nullptr ? decoded->take(actor_, input.state) : nullptr);
    if (!output) return {handler_report::result::rejected, as_final(std::move(output).error())};
    charge(output->state.size());
    const auto& field = output->field_set_after_destroy;
    if (!field.empty()) warn_if_destroyed("field", field);
    state_ = std::move((*output).state);
    // A new actor's elements lie in memory in the order of their creation, which is slow to encode.
    if (decoded != nullptr && record_.revision != 0) {
      decoded->keep(actor_, state_, std::move((*output).decoded));
    }
    return {.response = std::move((*output).response)};
  } catch (const handler_failure& e) {
    return failed_run(e.code(), e.what());
  } catch (const std::exception& e) {
    if (persistence::is_shortage(e)) throw;
    return thrown_run(std::string("the handler threw: ") + e.what());
  } catch (...) {
    return thrown_run("the handler threw");
  }
}

bool handler_run::commit(shard_write& w, outbox& messages) {
  if (state_.empty()) return false;
  w.record.status.next_id = next_id_;
  if (results_ > 0) note_issued_ids(w, actor_, stays_destroyed_);
  for (auto& message : messages_) {
    if (message.kind == work_kind::request) expect_result(w, actor_);
    note_sent_answer(w, message);
    note_sent_to_child(w, message);
    if (message.time_ms <= w.now_ms()) {
      messages.push(std::move(message));
      continue;
    }
    durable::charge(w, message);
    add_delayed(w, message);
  }
  for (const auto& deadline : deadlines_) add_delayed(w, deadline);
  for (const auto& pending : effects_) add_effect(w, pending);
  if (stores_new_actor() && w.supports(codec::feature::own_events)) {
    erase_earlier_events(w, actor_, record_);
  }
  for (auto& event : events_) append_event(w, actor_, record_, std::move(event));
  for (const auto& letter : dead_letters_) {
    durable::add_dead_letter(w, letter, letter.reason, false);
  }
  commit_run_change(w);

  const bool exists = record_.revision != 0;
  if (is_destroyed_ || stays_destroyed_) {
    if (is_destroyed_) mark_destroyed(w, actor_);
    commit_destruction(w);
    return exists || !events_.empty();
  }
  commit_rows_and_timers(w);
  const bool has_changed = state_ != (exists ? record_.state : encoded_defaults) ||
                           rows_.has_changes() || !events_.empty() || (!exists && timer_count_ > 0);
  const bool is_migrated = exists && record_.version < version();
  if (!has_changed && !exists) return false;
  const auto options = load_options(w.batch, w.record, actor_.type);
  const bool was_idle = options.expiry_ms != 0 && record_.active_ms != w.now_ms();
  if (!has_changed && !is_migrated && !was_idle && timer_count_ == record_.timers) return false;
  record_.active_ms = was_idle ? w.now_ms() : record_.active_ms;
  update_derived(w, scope_.active, options, actor_, record_, record_.state, state_);
  if (!exists) ++w.record.status.actors;
  if (has_changed) record_.revision = ++w.record.last_revision;
  record_.version = std::max(record_.version, version());
  record_.timers = timer_count_;
  record_.state = std::move(state_);
  w.batch.put(actor_key(actor_.type, actor_.key), encode_fields(record_));
  return has_changed;
}

bool handler_run::stores_new_actor() const {
  if (record_.revision != 0) return replaces_run_;
  return !is_destroyed_ && !stays_destroyed_ &&
         (state_ != encoded_defaults || rows_.has_changes() || !events_.empty() ||
          timer_count_ > 0);
}

void handler_run::commit_destruction(shard_write& w) {
  w.record.last_orphan_event = std::max(w.record.last_orphan_event, record_.last_event);
  if (record_.revision == 0) return;
  if (record_.timers > 0) remove_timers_of(w, actor_);
  if (is_counted_limit()) count_permit_waits(w, true);
  // A limit destroys itself after most steps, and has erased its rows. Garbage would cost an entry.
  if (is_counted_limit() && is_destroyed_ && record_.tables_id != 0) {
    rows_.commit_emptied(w, std::exchange(record_.tables_id, 0));
  }
  if (is_paused_with_type(w.batch, w.record.status, actor_)) {
    w.batch.erase(row_key(row_kind::paused_run, actor_));
  }
  if (record_.tables_id != 0) discard_tables(w, record_.tables_id);  // a new actor gets another ID
  update_derived(w, scope_.active, load_options(w.batch, w.record, actor_.type), actor_, record_,
                 record_.state, {});
  w.batch.erase(actor_key(actor_.type, actor_.key));
  --w.record.status.actors;
  record_.revision = 0;
}

bool handler_run::is_counted_limit() const {
  return supports(codec::feature::permit_queues) && actor_.type == limit_type;
}

void handler_run::count_permit_waits(shard_write& w, bool is_deleted) {
  const auto waits_in = [](actor_tables& rows) {
    const auto row = rows.get(permit_turns_table, permit_waits_key);
    return row ? decode_row<waiting_requests>(*row) : waiting_requests{};
  };
  actor_tables stored(scope_.view, record_.tables_id, true);
  change_permit_waits(w, actor_, waits_in(stored),
                      is_deleted ? waiting_requests{} : waits_in(rows_));
}

void handler_run::commit_rows_and_timers(shard_write& w) {
  if (is_counted_limit()) count_permit_waits(w, false);
  if (rows_.has_changes() && record_.tables_id == 0) record_.tables_id = w.take_id();
  if (is_of_worker_ && rows_.has_changes()) stamp_tables(w);
  tables_.commit(w, record_.tables_id);
  rows_.commit(w, record_.tables_id);
  for (const auto& [name, change] : timers_) {
    if (change.stored) remove_timer(w, *change.stored);
    if (change.next) add_timer(w, *change.next);
  }
}

void handler_run::charge(std::uint64_t added, std::uint64_t replaced) {
  const auto total = written_bytes_ - replaced + added;
  if (total > bytes_max_) {
    throw handler_failure(error_code::too_large,
                          "the handler writes more than " + std::to_string(bytes_max_) +
                              " bytes; split the work into several messages");
  }
  written_bytes_ = total;
}

std::uint64_t handler_run::hash(char purpose, std::uint64_t number) const {
  std::string input(1, purpose);
  append_number(input, ordinal_);
  append_number(input, number);
  return codec::checksum64(scope_.entry_id, input);
}

std::int64_t handler_run::now_ms() const {
  return static_cast<std::int64_t>(scope_.shard.status.now_ms);
}

std::uint64_t handler_run::random() {
  return hash('r', random_numbers_++);
}

void handler_run::warn_if_destroyed(std::string_view what, std::string_view name) {
  if (!is_destroyed_ || !warning_.empty()) return;
  warning_ = "wrote " + std::string(what) + " '" + printable(name) +
             "' after destroy(), which discards it; to start afresh, send the actor a message";
}

void handler_run::require_feature(codec::feature needed, std::string_view what) const {
  if (!supports(needed)) {
    throw handler_failure(error_code::refused, needs_level_message(needed, what));
  }
}

void handler_run::log(std::string_view text) {
  if (log_.size() > log_lines_max) return;
  log_.push_back(log_.size() < log_lines_max ? escaped_for_log(text)
                                             : "(further lines of this handler are dropped)");
}

void handler_run::post(work_item message) {
  message.time_ms = std::max(message.time_ms, scope_.shard.status.now_ms);
  message.sender = actor_;
  message.trace = trace_;
  charge(size_of(message));
  messages_.push_back(std::move(message));
}

void handler_run::send(const actor_definition& to, std::string_view key,
                       const handler_definition& handler, std::string message) {
  post({.actor = {to.name, std::string(key)}, .name = handler.name, .payload = std::move(message)});
}

std::uint64_t handler_run::request(const actor_definition& to, std::string_view key,
                                   const handler_definition& handler, std::string message) {
  post({.kind = work_kind::request,
        .id = next_id_,
        .actor = {to.name, std::string(key)},
        .name = handler.name,
        .payload = std::move(message)});
  ++results_;
  return new_id();
}

void handler_run::send_at(std::int64_t due_ms, const actor_definition& to, std::string_view key,
                          const handler_definition& handler, std::string message) {
  require_feature(codec::feature::schedules, "a delayed send");
  post({.id = new_id(),
        .time_ms = static_cast<std::uint64_t>(std::max(due_ms, now_ms())),
        .actor = {to.name, std::string(key)},
        .name = handler.name,
        .payload = std::move(message)});
}

void handler_run::set_deadline(std::uint64_t request_id, std::int64_t due_ms) {
  require_feature(codec::feature::schedules, "a request with a deadline");
  const auto request = std::find_if(messages_.rbegin(), messages_.rend(), [&](const auto& one) {
    return one.kind == work_kind::request && one.id == request_id;
  });
  const bool is_open = request != messages_.rend() && !request->has_deadline();
  const auto* const name = is_open ? response_name_for(scope_.app, *request) : nullptr;
  if (name == nullptr) {
    throw handler_failure(error_code::invalid_argument, "a deadline needs a new request");
  }
  work_item timeout{
      .kind = work_kind::response,
      .id = request_id,
      .time_ms = static_cast<std::uint64_t>(std::max(due_ms, now_ms())),
      .actor = actor_,
      .sender = request->actor,
      .name = *name,
      .failure = {error_code::outcome_unknown,
                  "no response came before the deadline; the request may still be handled",
                  {}},
      .timer_name = std::string(deadline_mark),
      .trace = trace_,
      .tag = request->tag};
  charge(size_of(timeout));
  request->timer_name = deadline_mark;
  deadlines_.push_back(std::move(timeout));
}

void handler_run::change_timer(std::string_view name, std::optional<work_item> next) {
  auto at = timers_.find(name);
  timer_change first;
  if (at == timers_.end() && record_.timers > 0) {
    first.stored = find_timer(scope_.view, actor_, name);
  }
  const auto& before = at == timers_.end() ? first.stored : at->second.next;
  if (!before && !next) return;
  const auto count = timer_count_ + (next ? 1 : 0) - (before ? 1 : 0);
  if (count > scope_.limits.actor_timers_max) {
    throw handler_failure(
        error_code::too_large,
        "an actor may have at most " + std::to_string(scope_.limits.actor_timers_max) + " timers");
  }
  charge(next ? size_of(*next) : 0, at != timers_.end() && before ? size_of(*before) : 0);
  timer_count_ = count;
  if (at == timers_.end()) at = timers_.emplace(name, std::move(first)).first;
  at->second.next = std::move(next);
}

void handler_run::start_timer(std::string_view name, std::uint64_t due_ms, std::string schedule,
                              const handler_definition& handler, std::string message) {
  warn_if_destroyed("timer", name);
  change_timer(name, work_item{.kind = work_kind::timer,
                               .id = new_id(),
                               .time_ms = due_ms,
                               .actor = actor_,
                               .name = handler.name,
                               .payload = std::move(message),
                               .timer_name = std::string(name),
                               .trace = trace_,
                               .schedule = std::move(schedule)});
}

void handler_run::set_timer(std::string_view name, std::int64_t due_ms,
                            const handler_definition& handler, std::string message) {
  const auto time_ms = static_cast<std::uint64_t>(std::max(due_ms, now_ms()));
  start_timer(name, time_ms, {}, handler, std::move(message));
}

void handler_run::set_repeating_timer(std::string_view name, std::string schedule,
                                      const handler_definition& handler, std::string message) {
  require_feature(codec::feature::schedules, "a repeating timer");
  if (scope_.mode.supports(codec::feature::plain_cron) && schedule.starts_with("cron ")) {
    schedule = "cron " + plain_cron(std::string_view(schedule).substr(5));
  }
  const auto now = scope_.shard.status.now_ms;
  const auto due_ms = next_due_ms(schedule, now, now);
  if (!due_ms) {
    throw handler_failure(due_ms.error().code,
                          "timer '" + printable(name) + "': " + due_ms.error().message);
  }
  const auto stored = keeps_schedules_ ? find_timer(scope_.view, actor_, name) : std::nullopt;
  const auto first_ms = stored && stored->schedule == schedule ? stored->time_ms : *due_ms;
  start_timer(name, first_ms, std::move(schedule), handler, std::move(message));
}

void handler_run::cancel_timer(std::string_view name) {
  change_timer(name, std::nullopt);
}

std::uint64_t handler_run::effect(const effect_definition& effect, std::string request) {
  return keyed_effect(effect, std::move(request),
                      hex_of_number(hash('k', next_id_)) + hex_of_number(hash('l', next_id_)), {});
}

std::uint64_t handler_run::keyed_effect(const effect_definition& effect, std::string request,
                                        std::string key, const effect_permit& permit) {
  work_item item{.kind = work_kind::effect,
                 .id = next_id_,
                 .time_ms = scope_.shard.status.now_ms,
                 .actor = actor_,
                 .name = effect.name,
                 .payload = std::move(request),
                 .trace = trace_};
  item.effect_key = std::move(key);
  if (!permit.limit.empty()) item.sender = {std::string(limit_type), permit.limit};
  item.tag = permit.tag;
  item.reply_row = permit.request;
  charge(size_of(item));
  effect_bytes_ += size_of(item);
  effects_.push_back(std::move(item));
  ++results_;
  return new_id();
}

void handler_run::cancel_effect(std::uint64_t id) {
  require_feature(codec::feature::effect_outcomes, "cancel_effect");
  charge(row_overhead_bytes);
  cancelled_.push_back(id);
}

bool handler_run::sets_timers() const {
  return std::ranges::any_of(timers_, [](const auto& one) { return one.second.next.has_value(); });
}

void handler_run::publish(std::string event) {
  charge(row_overhead_bytes + actor_.key.size() + event.size());
  events_.push_back(std::move(event));
}

void handler_run::add_dead_letter(std::string_view name, std::string why) {
  dead_letters_.push_back({.kind = work_kind::effect,
                           .time_ms = scope_.shard.status.now_ms,
                           .actor = actor_,
                           .name = std::string(name),
                           .reason = as_final({error_code::refused, std::move(why), {}})});
}

void handler_run::add_dead_message(std::string_view name, std::string_view message,
                                   std::string why) {
  add_dead_letter(name, std::move(why));
  dead_letters_.back().kind = work_kind::message;
  dead_letters_.back().payload = message;
}

std::optional<std::string> handler_run::get_row(std::string_view table,
                                                std::string_view key) const {
  return rows_.get(table, key);
}

void handler_run::scan_rows(std::string_view table, std::string_view from,
                            const row_visitor& visit) const {
  rows_.scan(table, from, false, visit);
}

void handler_run::scan_rows_reverse(std::string_view table, std::string_view before,
                                    const row_visitor& visit) const {
  rows_.scan(table, before, true, visit);
}

std::uint64_t handler_run::count_rows(std::string_view table) const {
  require_feature(codec::feature::table_records, "counting a table");
  return rows_.count(table);
}

void handler_run::clear_rows(std::string_view table) {
  require_feature(codec::feature::table_records, "clearing a table");
  charge(row_overhead_bytes + table.size());
  rows_.clear(table);
}

void handler_run::change_row(std::string_view table, std::string_view key,
                             std::optional<std::string> value) {
  const auto key_bytes = row_overhead_bytes + sizeof(std::uint16_t) + table.size() + key.size();
  const auto before = rows_.written_size(table, key);
  charge(key_bytes + (value ? value->size() : 0), before ? key_bytes + *before : 0);
  rows_.change(table, key, std::move(value));
}

void handler_run::put_row(std::string_view table, std::string_view key, std::string value) {
  warn_if_destroyed("table", table);
  change_row(table, key, std::move(value));
}

void handler_run::erase_row(std::string_view table, std::string_view key) {
  if (record_.tables_id == 0 && !rows_.written_size(table, key)) return;
  change_row(table, key, std::nullopt);
}

bool awaits_cpp_run(const app_definition& app, const work_item& item) {
  if (item.kind != work_kind::request || item.name != run_result_name) return false;
  const auto* const type = app.find_actor(item.actor.type);
  return type != nullptr && type->is_workflow;
}

const std::string* response_name_for(const app_definition& app, const work_item& request) {
  if (app.has_workers || awaits_cpp_run(app, request)) return &request.name;
  const auto* const type = app.find_actor(request.actor.type);
  const auto* const handler = type == nullptr ? nullptr : type->find_handler(request.name);
  return handler == nullptr ? nullptr : &handler->response_name;
}

error check_address(const schema& active, const actor_address& actor) {
  if (auto found = find_actor(active, actor.type); !found) return std::move(found).error();
  return check_key("actor key", actor.key);
}

error check_own_address(const run_scope& scope, const schema& active, const actor_address& actor) {
  auto problem = check_address(active, actor);
  if (problem.code != error_code::ok) return problem;
  if (!scope.tenant.empty()) return check_tenant(active, actor, scope.tenant);
  return check_owner(active, actor, scope.shard.status.place);
}

raft::expected<public_handler, error> check_request(const app_definition& app, const schema& active,
                                                    const actor_address& actor,
                                                    std::string_view name, std::string_view message,
                                                    bool is_query) {
  auto described = find_public_handler(active, actor.type, name);
  if (!described) return raft::unexpected(std::move(described).error());
  const auto invalid = [&](std::string_view why) {
    return raft::unexpected(
        error{error_code::invalid_argument, actor.type + "." + std::string(name).append(why), {}});
  };
  if ((*described)->is_query != is_query) {
    return invalid(is_query ? " is a command, not a query" : " is a query, not a command");
  }
  auto problem = check_value(active, (*described)->message, message);
  if (problem.code != error_code::ok) return raft::unexpected(std::move(problem));
  if (app.has_workers) return public_handler{};
  const auto* type = app.find_actor(actor.type);
  const auto* handler = type == nullptr ? nullptr : type->find_handler(name);
  if (handler == nullptr) return invalid(" is missing from this node's program");
  return public_handler{type, handler};
}

raft::expected<public_handler, error> check_call(const run_scope& scope, const call_command& call) {
  const auto check = [&](std::string_view name, std::string_view message) {
    return check_request(scope.app, scope.running(), call.actor, name, message, false);
  };
  const bool is_again = is_start_again(call.name);
  const auto needed = is_again ? codec::feature::key_reuse : codec::feature::start_signals;
  if (!is_extended_start(call.name) || !scope.mode.supports(needed)) {
    return check(call.name, call.message);
  }
  if (auto found = find_called_handler(scope.running(), call.actor.type, call.name); !found) {
    return raft::unexpected(std::move(found).error());
  }
  if (scope.mode.has_workers && !is_live_type(scope.running(), call.actor.type)) {
    const std::string what = is_again ? "reusing a run's key" : "a start with a signal";
    return raft::unexpected(
        error{error_code::refused,
              what + " needs live runs; upgrade the SDK, and raise the app's version",
              {}});
  }
  if (is_again && call.idempotency_key.empty() && call.id.lane.empty()) {
    return raft::unexpected(
        error{error_code::invalid_argument,
              "start-again needs an Idempotency-Key, or a retry could start a second run",
              {}});
  }
  const auto parts = parts_of_call(call.name, call.message);
  if (parts.size() > 1) {
    if (auto checked = check(parts.back().name, parts.back().message); !checked) return checked;
  }
  return check("start", parts.front().message);
}

}  // namespace troupe::durable
