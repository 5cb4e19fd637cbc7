#include "durable/shard/types/type_options.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/app_definition.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/storage/garbage.hpp"
#include "durable/shard/types/indexed_fields.hpp"
#include "durable/shard/types/stored_run.hpp"
#include "durable/type_pauses.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {

namespace {

/// An actor that is past its expiry but has work is looked at again no sooner than this.
constexpr std::uint64_t busy_recheck_ms = 60'000;

std::string options_key(std::string_view type) {
  return row_key(row_kind::type_options).append(type);
}

std::string idle_key(std::uint64_t time_ms, const actor_address& actor) {
  auto key = row_key(row_kind::idle_index, time_ms);
  append_sized(key, actor.type);
  return key.append(actor.key);
}

/// A step writes several rows for each actor.
bool is_step_over(const shard_write& w, std::uint64_t actors, std::uint64_t bytes) {
  return actors > w.limits.tick_rows_max / 8 || bytes >= w.limits.entry_written_bytes_max;
}

void set_idle_check(shard_write& w, const actor_address& actor, actor_record& record,
                    std::uint64_t time_ms) {
  if (record.idle_check_ms != 0) w.batch.erase(idle_key(record.idle_check_ms, actor));
  record.idle_check_ms = time_ms;
  if (time_ms == 0) return;
  w.batch.put(idle_key(time_ms, actor), encode_fields(actor));
  w.record.next_idle_ms = std::min(w.record.next_idle_ms, time_ms);
}

/// The row may be early, because take_idle_actors() then moves it. So most calls leave it alone.
void update_idle_check(shard_write& w, std::uint64_t expiry_ms, const actor_address& actor,
                       actor_record& record) {
  if (expiry_ms == 0) {
    record.active_ms = 0;
    return set_idle_check(w, actor, record, 0);
  }
  if (record.active_ms == 0) record.active_ms = w.now_ms();
  const auto due_ms = record.active_ms + expiry_ms;
  if (record.idle_check_ms == 0 || record.idle_check_ms > due_ms) {
    set_idle_check(w, actor, record, due_ms);
  }
}

void count_run(shard_status& status, const actor_record& record, bool is_added) {
  if (record.run == counted_run::none) return;
  auto& counts = runs_of_version(status.runs, record.run_version);
  auto& count = record.run == counted_run::stuck ? counts.stuck : counts.running;
  is_added ? ++count : --count;
  if (record.run == counted_run::waiting) {
    is_added ? ++status.restart_waits.count : --status.restart_waits.count;
  }
  std::erase_if(status.runs, [](const workflow_runs& c) { return c.running + c.stuck == 0; });
}

/// `state` is empty if the actor is no run of a workflow.
void update_run(shard_write& w, const schema& active, const actor_address& run,
                const schema_actor& type, actor_record& record, std::string_view state) {
  const bool may_end =
      (record.run != counted_run::none && record.run != counted_run::held) || record.revision == 0;
  auto& waits = w.record.status.restart_waits;
  if (record.run == counted_run::waiting && waits.run == run.type + '/' + run.key) {
    waits = {waits.count};
  }
  count_run(w.record.status, record, false);
  record.run = counted_run::none;
  record.run_version = 0;
  if (state.empty()) return;
  constexpr std::array<std::string_view, 3> names{"phase", "version", "error"};
  const auto values = field_values(active, type, names, state);
  const auto phase = decode_value<std::string>(values[0]);
  if (may_end && phase && run_phase::is_final(*phase)) {
    w.summary.ended_runs.push_back({run.type, *phase});
  }
  if (!phase) return;
  // Most writes are of a running run without an error, whose header need not be read.
  const bool may_be_marked =
      *phase == "completed" || (*phase == "running" && values[2] != encode_value(std::string()));
  auto facts = may_be_marked && w.supports(codec::feature::workflow_rules) ? read_stored_run(state)
                                                                           : stored_run();
  if (*phase != "running" && *phase != "stuck" && !facts.is_held) return;
  const auto version = decode_value<std::uint32_t>(values[1]);
  record.run = *phase == "stuck" ? counted_run::stuck : counted_run::running;
  if (facts.is_held) record.run = counted_run::held;
  if (facts.waits_long) {
    record.run = counted_run::waiting;
    waits = {waits.count, run.type + '/' + run.key, std::move(facts.error)};
  }
  record.run_version = version ? *version : 0;
  count_run(w.record.status, record, true);
}

void update_indexes(shard_write& w, const schema& active, const schema_actor& type,
                    const std::vector<field_index>& indexes, const std::string& key,
                    std::string_view old_state, std::string_view new_state) {
  if (indexes.empty() || old_state == new_state) return;
  std::vector<std::string_view> names;
  names.reserve(indexes.size());
  for (const auto& index : indexes) names.emplace_back(index.field);
  const auto values_in = [&](std::string_view state) {
    return state.empty() ? std::vector<std::string>() : field_values(active, type, names, state);
  };
  const auto before = values_in(old_state);
  const auto after = values_in(new_state);
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    if (!before.empty() && !after.empty() && before[i] == after[i]) continue;
    if (!before.empty()) w.batch.erase(index_prefix(indexes[i].id, before[i]) + key);
    if (!after.empty()) w.batch.put(index_prefix(indexes[i].id, after[i]) + key, {});
  }
}

bool has_actors_of(const state_view& view, std::string_view type) {
  bool is_found = false;
  view.scan(actor_key(type, {}), {}, [&](auto /*key*/, auto /*value*/) {
    is_found = true;
    return false;
  });
  return is_found;
}

void end_fill(type_options& options) {
  options.fill_from.reset();
  for (auto& index : options.indexes) index.is_filled = true;
}

void adopt_type(shard_write& w, const schema& active, const std::string& name,
                const schema_actor& type) {
  auto before = load_options(w.batch, w.record, name);
  type_options after{
      {}, std::min(type.expiry_ms, calendar_ms_max), type.is_workflow, before.fill_from};
  bool is_changed = after.expiry_ms != before.expiry_ms || after.is_workflow != before.is_workflow;
  if (type.is_workflow && w.supports(codec::feature::run_retention)) {
    after.retention_ms = active.workflow_retention_ms;
    // A run handles a longer retention itself, when its timer fires.
    is_changed = is_changed || before.retention_ms == 0 || after.retention_ms < before.retention_ms;
  }
  for (const auto& field : type.indexes) {
    if (after.indexes.size() == actor_indexes_max || !indexable_field(active, type, field)) {
      continue;
    }
    const auto kept = std::ranges::find(before.indexes, field, &field_index::field);
    const bool is_new = kept == before.indexes.end();
    after.indexes.push_back(is_new ? field_index{field, w.take_id()} : *kept);
    if (!is_new) before.indexes.erase(kept);
    is_changed = is_changed || is_new;
  }
  for (const auto& dropped : before.indexes) discard_rows(w, row_key(row_kind::index, dropped.id));
  if (is_changed) has_actors_of(w.batch, name) ? void(after.fill_from = "") : end_fill(after);
  w.record.is_filling = w.record.is_filling || after.fill_from;
  w.batch.put(options_key(name), encode_fields(after));
}

/// Moves the timer that deletes a finished run, if it is later than the retention allows.
void shorten_retention(shard_write& w, const actor_address& run, std::string_view state,
                       std::uint64_t retention_ms) {
  const auto facts = read_stored_run(state);
  if (!facts.ended_ms) return;
  const auto timer = find_timer(w.batch, run, facts.is_live ? live_prefix : wake_timer);
  // Not in the past, so that a timer that already waits in the inbox stays where it is.
  const auto due_ms = std::max(*facts.ended_ms + retention_ms, w.now_ms());
  if (!timer || timer->time_ms <= due_ms) return;
  auto moved = *timer;
  moved.time_ms = due_ms;
  remove_timer(w, *timer);
  add_timer(w, moved);
}

/// One bounded step.
void fill_type(shard_write& w, const schema& active, const std::string& name,
               type_options options) {
  auto unfilled = options;
  std::erase_if(unfilled.indexes, [](const field_index& index) { return index.is_filled; });
  const auto prefix = actor_key(name, {});
  const auto from = prefix + *std::exchange(options.fill_from, std::nullopt);
  std::uint64_t actors = 0;
  std::uint64_t bytes = 0;
  w.batch.scan(prefix, from, [&](std::string_view key, std::string_view value) {
    const actor_address actor{name, std::string(key.substr(prefix.size()))};
    if (is_step_over(w, actors++, bytes)) {
      options.fill_from = actor.key;
      return false;
    }
    bytes += value.size();
    auto record = decode_row<actor_record>(value);
    update_derived(w, active, unfilled, actor, record, {}, record.state);
    if (const auto row = encode_fields(record); row != value) w.batch.put(key, row);
    if (options.retention_ms != 0) shorten_retention(w, actor, record.state, options.retention_ms);
    return true;
  });
  if (!options.fill_from) end_fill(options);
  w.batch.put(options_key(name), encode_fields(options));
}

bool has_work(shard_write& w, const actor_address& actor, const actor_record& record) {
  const auto& own = backlog_of(w, actor);
  return record.timers > 0 || own.inbox.count > 0 || own.awaited > 0 || own.message_bytes > 0 ||
         own.effect_bytes > 0 || own.pause != pause_reason::none;
}

std::vector<work_item> start_messages(shard_write& w, const schema& active) {
  const bool repeats = w.supports(codec::feature::repeated_starts);
  const auto earlier = repeats ? w.batch.get(row_key(row_kind::earlier_schema)) : std::nullopt;
  const auto starts = earlier ? decode_schema(*earlier).value().starts : active.starts;
  std::vector<work_item> messages;
  for (const auto& start : starts) {
    actor_address actor{start.type, start.key};
    // A key that names no tenant is for each of them.
    if (!w.tenant.empty() && tenant_of(active, actor).empty()) actor.key.insert(0, w.tenant);
    if (w.is_foreign(actor) || w.shard_of(actor) != w.record.status.place.index) continue;
    if (!repeats) {
      auto key = row_key(row_kind::start, actor);
      append_sized(key, start.name);
      append_number(key, codec::checksum64(start.message.view()));
      if (w.batch.get(key)) continue;
      w.batch.put(key, {});
    }
    messages.push_back({.time_ms = w.now_ms(),
                        .actor = actor,
                        .name = start.name,
                        .payload = std::string(start.message.view())});
  }
  return messages;
}

}  // namespace

bool has_options(const schema& described) {
  return !described.starts.empty() || std::ranges::any_of(described.actors, [](const auto& one) {
    return !one.second.indexes.empty() || one.second.expiry_ms != 0 || one.second.is_workflow;
  });
}

std::optional<std::string> level_3_type_of(schema described) {
  described.starts.clear();
  described.workflow_retention_ms = schema().workflow_retention_ms;
  for (auto& [name, type] : described.actors) type = {type.state, type.event, type.handlers};
  return level_3_feature_of(described);
}

error check_new_separators(const state_view& view, const schema& stored, const schema& declared) {
  for (const auto& [name, type] : declared.actors) {
    if (type.shard_separator.empty() || stored.actors.contains(name)) continue;
    if (!has_actors_of(view, name)) continue;
    return {error_code::refused,
            "actor type " + name +
                " has actors that were stored without its shard separator; rename the type",
            {}};
  }
  return {};
}

type_options load_options(const state_view& view, const shard_record& shard,
                          std::string_view type) {
  if (!shard.has_options) return {};
  return find_row<type_options>(view, options_key(type)).value_or(type_options{});
}

std::vector<work_item> adopt_options(shard_write& w, const schema& active) {
  auto& status = w.record.status;
  status.options_version = status.schema_version;
  w.record.has_options = w.record.has_options || has_options(active);
  if (w.record.has_options) {
    // Also the types without any, because a missing row is not cached.
    for (const auto& [name, type] : active.actors) adopt_type(w, active, name, type);
  }
  return start_messages(w, active);
}

void fill_options(shard_write& w, const schema& active) {
  if (!std::exchange(w.record.is_filling, false)) return;
  bool has_stepped = false;
  for (const auto& type : active.actors) {
    const auto options = load_options(w.batch, w.record, type.first);
    if (!options.fill_from) continue;
    w.record.is_filling = true;  // the next tick finds out whether it has ended
    if (!std::exchange(has_stepped, true)) fill_type(w, active, type.first, options);
  }
}

void update_derived(shard_write& w, const schema& active, const type_options& options,
                    const actor_address& actor, actor_record& record, std::string_view old_state,
                    std::string_view new_state) {
  if (!w.record.has_options) return;
  const auto type = active.actors.find(actor.type);
  if (type == active.actors.end()) return;
  update_indexes(w, active, type->second, options.indexes, actor.key, old_state, new_state);
  update_idle_check(w, new_state.empty() ? 0 : options.expiry_ms, actor, record);
  update_run(w, active, actor, type->second, record, options.is_workflow ? new_state : "");
}

std::vector<actor_address> take_idle_actors(shard_write& w) {
  std::vector<actor_address> idle;
  if (w.record.next_idle_ms > w.now_ms()) return idle;
  const auto start = row_key(row_kind::idle_index, std::exchange(w.record.next_idle_ms, never_ms));
  std::uint64_t actors = 0;
  std::uint64_t bytes = 0;
  w.batch.scan(row_key(row_kind::idle_index), start, [&](auto key, auto value) {
    if (number_in(key) > w.now_ms() || is_step_over(w, actors++, bytes)) {
      w.record.next_idle_ms = std::min(w.record.next_idle_ms, number_in(key));
      return false;
    }
    const auto actor = decode_row<actor_address>(value);
    const auto row = actor_key(actor.type, actor.key);
    auto record = get_row<actor_record>(w.batch, row);
    bytes += record.state.size();
    const auto expiry_ms = load_options(w.batch, w.record, actor.type).expiry_ms;
    // Clients cannot keep an actor alive while its type is paused.
    const auto paused_ms = paused_ms_since(w.record.status, actor.type, record.active_ms);
    auto due_ms = record.active_ms + expiry_ms + paused_ms;
    if (expiry_ms == 0) {
      due_ms = record.active_ms = 0;
    } else if (is_type_paused(w.record.status, actor.type) ||
               (due_ms <= w.now_ms() && has_work(w, actor, record))) {
      due_ms = w.now_ms() + std::max(expiry_ms, busy_recheck_ms);
    } else if (due_ms <= w.now_ms()) {
      idle.push_back(actor);
      return true;
    }
    set_idle_check(w, actor, record, due_ms);
    w.batch.put(row, encode_fields(record));
    return true;
  });
  return idle;
}

}  // namespace troupe::durable
