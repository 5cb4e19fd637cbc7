#include "durable/shard/handler_run.hpp"

#include <algorithm>

#include "codec/checksum.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/shard/backlogs.hpp"
#include "durable/shard/event_log.hpp"
#include "durable/shard/timer_table.hpp"
#include "persistence/shortage.hpp"

namespace troupe::durable {
namespace {

run_result failed_run(error_code code, std::string message) {
  return {handler_report::result::failed, as_final({code, std::move(message), {}})};
}

/// A table row's key without the part that identifies the actor.
std::string row_suffix(std::string_view table, std::string_view key) {
  std::string suffix;
  append_sized(suffix, table);
  suffix.append(key);
  return suffix;
}

}  // namespace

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
                               handler_input input) {
  auto result = run_or_fail(type, handler, std::move(input));
  tables_.hold_back_on_conflict();
  return result;
}

run_result handler_run::run_or_fail(const actor_definition& type, const handler_definition& handler,
                                    handler_input input) {
  input.state = record_.state;
  input.migrate_from = record_.version < version() ? record_.version : 0;
  try {
    auto output = run_handler(scope_.app, type, handler, *this, input);
    if (!output) return {handler_report::result::rejected, as_final(std::move(output).error())};
    charge(output->state.size());
    const auto& field = output->field_set_after_destroy;
    if (!field.empty()) warn_if_destroyed("field", field);
    state_ = std::move((*output).state);
    return {.response = std::move((*output).response)};
  } catch (const handler_failure& e) {
    return failed_run(e.code(), e.what());
  } catch (const std::exception& e) {
    if (persistence::is_shortage(e)) throw;
    return failed_run(error_code::refused, std::string("the handler threw: ") + e.what());
  } catch (...) {
    return failed_run(error_code::refused, "the handler threw");
  }
}

bool handler_run::commit(shard_write& w, outbox& messages) {
  if (state_.empty()) return false;
  w.record.status.next_id = next_id_;
  if (results_ > 0) note_issued_ids(w, actor_, stays_destroyed_);
  for (auto& message : messages_) {
    if (message.kind == work_kind::request) expect_result(w, actor_);
    messages.push(std::move(message));
  }
  for (const auto& pending : effects_) add_effect(w, pending);
  for (auto& event : events_) append_event(w, actor_, record_, std::move(event));

  const bool exists = record_.revision != 0;
  if (is_destroyed_ || stays_destroyed_) {
    if (is_destroyed_) mark_destroyed(w, actor_);
    commit_destruction(w);
    return exists || !events_.empty();
  }
  commit_rows_and_timers(w);
  const bool has_changed = state_ != (exists ? record_.state : encoded_defaults) ||
                           !rows_.empty() || !events_.empty() || (!exists && timer_count_ > 0);
  const bool is_migrated = exists && record_.version < version();
  if (!has_changed && !is_migrated && timer_count_ == record_.timers) return false;
  if (!exists) ++w.record.status.actors;
  if (has_changed) record_.revision = ++w.record.last_revision;
  record_.version = std::max(record_.version, version());
  record_.timers = timer_count_;
  record_.state = std::move(state_);
  w.batch.put(actor_key(actor_.type, actor_.key), encode_fields(record_));
  return has_changed;
}

void handler_run::commit_destruction(shard_write& w) {
  w.record.last_orphan_event = std::max(w.record.last_orphan_event, record_.last_event);
  if (record_.revision == 0) return;
  if (record_.timers > 0) remove_timers_of(w, actor_);
  if (record_.tables_id != 0) {
    // Ticks delete the rows, of which there may be millions. A new actor gets another ID.
    w.batch.put(row_key(row_kind::garbage, w.take_id()),
                row_key(row_kind::table, record_.tables_id));
    ++w.record.garbage;
  }
  w.batch.erase(actor_key(actor_.type, actor_.key));
  --w.record.status.actors;
  record_.revision = 0;
}

void handler_run::commit_rows_and_timers(shard_write& w) {
  if (!rows_.empty() && record_.tables_id == 0) record_.tables_id = w.take_id();
  tables_.commit(w, record_.tables_id);
  for (const auto& [suffix, value] : rows_) {
    const auto row = row_key(row_kind::table, record_.tables_id) + suffix;
    if (value) {
      w.batch.put(row, *value);
    } else {
      w.batch.erase(row);
    }
  }
  for (const auto& [name, change] : timers_) {
    if (change.stored) remove_timer(w, *change.stored);
    if (change.next) add_timer(w, *change.next);
  }
}

void handler_run::charge(std::uint64_t added, std::uint64_t replaced) {
  const auto total = written_bytes_ - replaced + added;
  if (total > scope_.limits.handler_bytes_max) {
    throw handler_failure(error_code::too_large,
                          "the handler writes more than " +
                              std::to_string(scope_.limits.handler_bytes_max) +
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

void handler_run::post(work_item message) {
  message.time_ms = scope_.shard.status.now_ms;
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

void handler_run::set_timer(std::string_view name, std::int64_t due_ms,
                            const handler_definition& handler, std::string message) {
  warn_if_destroyed("timer", name);
  change_timer(name, work_item{.kind = work_kind::timer,
                               .id = new_id(),
                               .time_ms = static_cast<std::uint64_t>(std::max(due_ms, now_ms())),
                               .actor = actor_,
                               .name = handler.name,
                               .payload = std::move(message),
                               .timer_name = std::string(name),
                               .trace = trace_});
}

void handler_run::cancel_timer(std::string_view name) {
  change_timer(name, std::nullopt);
}

std::uint64_t handler_run::effect(const effect_definition& effect, std::string request) {
  work_item item{.kind = work_kind::effect,
                 .id = next_id_,
                 .time_ms = scope_.shard.status.now_ms,
                 .actor = actor_,
                 .name = effect.name,
                 .payload = std::move(request),
                 .trace = trace_};
  item.effect_key = hex_of_number(hash('k', item.id)) + hex_of_number(hash('l', item.id));
  charge(size_of(item));
  effect_bytes_ += size_of(item);
  effects_.push_back(std::move(item));
  ++results_;
  return new_id();
}

void handler_run::cancel_effect(std::uint64_t id) {
  if (!scope_.shard.status.has_level_3()) {
    throw handler_failure(error_code::refused,
                          "cancel_effect needs feature level 3. Upgrade every node, then run "
                          "troupectl finish-upgrade");
  }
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

std::optional<std::string> handler_run::get_row(std::string_view table,
                                                std::string_view key) const {
  const auto suffix = row_suffix(table, key);
  if (const auto own = rows_.find(suffix); own != rows_.end()) return own->second;
  if (record_.tables_id == 0) return std::nullopt;
  return scope_.view.get(row_key(row_kind::table, record_.tables_id) + suffix);
}

void handler_run::scan_rows(std::string_view table, std::string_view from,
                            const row_visitor& visit) const {
  const auto prefix = row_suffix(table, {});
  auto next = row_suffix(table, from);  // the rows before it have been visited
  bool is_wanted = true;
  const auto pass = [&](std::string_view suffix, std::optional<std::string_view> value) {
    next.assign(suffix).push_back('\0');
    if (value) is_wanted = visit(suffix.substr(prefix.size()), *value);
  };
  // Looks each row up again, and copies its value, because the visitor may write.
  const auto pass_own_rows = [&](std::optional<std::string_view> last) {
    while (is_wanted) {
      const auto own = rows_.lower_bound(next);
      if (own == rows_.end() || !own->first.starts_with(prefix)) return;
      if (last && own->first > *last) return;
      const auto value = own->second;  // NOLINT(performance-unnecessary-copy-initialization)
      pass(own->first, value);
    }
  };
  if (record_.tables_id != 0) {
    const auto owner = row_key(row_kind::table, record_.tables_id);
    scope_.view.scan(owner + prefix, owner + next, [&](std::string_view key, auto value) {
      const auto suffix = key.substr(owner.size());
      pass_own_rows(suffix);
      if (is_wanted && suffix >= next) pass(suffix, value);
      return is_wanted;
    });
  }
  pass_own_rows(std::nullopt);
}

void handler_run::change_row(std::string_view table, std::string_view key,
                             std::optional<std::string> value) {
  auto suffix = row_suffix(table, key);
  const auto size = [&](const std::optional<std::string>& of) {
    return row_overhead_bytes + suffix.size() + (of ? of->size() : 0);
  };
  const auto before = rows_.find(suffix);
  charge(size(value), before == rows_.end() ? 0 : size(before->second));
  rows_.insert_or_assign(std::move(suffix), std::move(value));
}

void handler_run::put_row(std::string_view table, std::string_view key, std::string value) {
  warn_if_destroyed("table", table);
  change_row(table, key, std::move(value));
}

void handler_run::erase_row(std::string_view table, std::string_view key) {
  if (record_.tables_id == 0 && !rows_.contains(row_suffix(table, key))) return;
  change_row(table, key, std::nullopt);
}

void delete_garbage(shard_write& w, std::uint64_t rows_max) {
  if (w.record.garbage == 0 || rows_max == 0) return;
  // A garbage row's value is the key at which the deletion continues.
  const auto start = row_key(row_kind::garbage, w.record.first_garbage);
  w.batch.scan(row_key(row_kind::garbage), start, [&](auto garbage_key, auto from) {
    w.record.first_garbage = number_in(garbage_key);
    std::string resume;
    std::uint64_t bytes = 0;
    const auto erase = [&](std::string_view key, std::string_view value) {
      if (rows_max == 0) {
        resume = key;
        return false;
      }
      w.batch.erase(key);
      // A scan reads the values too.
      bytes += value.size();
      rows_max = bytes < w.limits.entry_written_bytes_max ? rows_max - 1 : 0;
      return true;
    };
    // The rows, and then the types of the tables.
    const auto types = row_key(row_kind::table_type, number_in(from));
    const bool is_at_types = from.starts_with(types);
    if (!is_at_types) w.batch.scan(row_key(row_kind::table, number_in(from)), from, erase);
    if (resume.empty()) w.batch.scan(types, is_at_types ? from : std::string_view(types), erase);
    if (!resume.empty()) {
      w.batch.put(garbage_key, resume);
      return false;
    }
    w.batch.erase(garbage_key);
    --w.record.garbage;
    if (rows_max > 0) --rows_max;
    return rows_max > 0;
  });
}

error check_address(const schema& active, const actor_address& actor) {
  if (auto found = find_actor(active, actor.type); !found) return std::move(found).error();
  return check_key("actor key", actor.key);
}

error check_own_address(const run_scope& scope, const schema& active, const actor_address& actor) {
  auto problem = check_address(active, actor);
  const auto& place = scope.shard.status.place;
  const auto owner = shard_of(actor.type, actor.key, place.count);
  if (problem.code != error_code::ok || owner == place.index) return problem;
  return {error_code::invalid_argument,
          "the actor belongs to shard " + std::to_string(owner) + " of " +
              std::to_string(place.count) + ", not to shard " + std::to_string(place.index),
          {}};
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
  const auto* type = app.find_actor(actor.type);
  const auto* handler = type == nullptr ? nullptr : type->find_handler(name);
  if (handler == nullptr) return invalid(" is missing from this node's program");
  return public_handler{type, handler};
}

}  // namespace troupe::durable
