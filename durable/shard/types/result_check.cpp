#include "durable/shard/types/result_check.hpp"

#include "codec/feature.hpp"
#include "durable/app_definition.hpp"
#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/shard/queues/schedule.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {
namespace {

error check_named(std::string_view name, const schema& active, const schema_type& type,
                  std::string_view bytes) {
  auto why = check_value(active, type, bytes);
  if (why.code != error_code::ok) why.message.insert(0, std::string(name) + ": ");
  return why;
}

error check_message(const schema& active, std::string_view type, const worker_action& action,
                    bool may_reuse_keys = false) {
  const bool may_start =
      may_reuse_keys && action.kind == action_kind::send && is_live_type(active, type);
  const auto handler =
      find_handler(active, type, may_start ? handler_behind(action.name) : action.name);
  if (!handler) return handler.error();
  if ((*handler)->is_query) {
    return {error_code::invalid_argument, "name: " + action.name + " is a query", {}};
  }
  return check_named("params", active, (*handler)->message, action.payload);
}

error check_row_action(const schema& active, std::string_view type, const worker_action& action) {
  const auto table = find_table(active, type, action.name);
  if (!table) return table.error();
  if (action.kind == action_kind::clear_table) return {};
  const auto bytes = action.to.key.size();
  if ((*table)->key.empty() ? bytes > row_key_bytes_max : bytes != sizeof(std::int64_t)) {
    return {error_code::invalid_argument,
            "a key of table " + action.name + " has " + std::to_string(bytes) +
                " bytes; the limit is " + std::to_string(row_key_bytes_max),
            {}};
  }
  if (action.kind == action_kind::erase_row) return {};
  return check_named("a row of " + action.name, active, (*table)->element.front(), action.payload);
}

error first_of(const error& first, const error& second) {
  return first.code == error_code::ok ? second : first;
}

}  // namespace

raft::expected<const schema_handler*, error> find_handler(const schema& active,
                                                          std::string_view type,
                                                          std::string_view name) {
  const auto actor = find_actor(active, type);
  if (!actor) return raft::unexpected(actor.error());
  const auto& handlers = (*actor)->handlers;
  if (const auto found = handlers.find(name); found != handlers.end()) return &found->second;
  return raft::unexpected(
      error{error_code::invalid_argument,
            "handler '" + printable(name) + "' is unknown; those of " + std::string(type) +
                " are: " + list_names(handlers, [](const schema_handler&) { return true; }),
            {}});
}

raft::expected<const schema_type*, error> find_table(const schema& active, std::string_view type,
                                                     std::string_view name) {
  const auto actor = find_actor(active, type);
  if (!actor) return raft::unexpected(actor.error());
  const auto& tables = (*actor)->tables;
  if (const auto found = tables.find(name); found != tables.end()) return &found->second;
  return raft::unexpected(
      error{error_code::invalid_argument,
            "table '" + printable(name) + "' is unknown; those of " + std::string(type) +
                " are: " + list_names(tables, [](const schema_type&) { return true; }),
            {}});
}

error check_tables_at(const schema& described, codec::group_level level) {
  if (codec::supports(level, codec::feature::worker_tables)) return {};
  for (const auto& [name, type] : described.actors) {
    if (type.tables.empty()) continue;
    return {error_code::refused,
            "the tables of " + name +
                " need feature level 4. Upgrade every node, then run troupectl finish-upgrade",
            {}};
  }
  return {};
}

std::string schedule_of(const worker_action& timer) {
  if (timer.every_ms != 0) return "every " + std::to_string(timer.every_ms) + " ms";
  return timer.cron.empty() ? "" : "cron " + timer.cron;
}

error check_action(const schema& active, std::string_view type, const worker_action& action,
                   bool may_reuse_keys) {
  switch (action.kind) {
    case action_kind::send:
    case action_kind::request:
      return first_of(check_key("the receiver's key", action.to.key),
                      check_message(active, action.to.type, action, may_reuse_keys));
    case action_kind::set_timer:
      if (const auto schedule = schedule_of(action); !schedule.empty()) {
        if (const auto due = next_due_ms(schedule, 0, 0); !due) return due.error();
      }
      return first_of(check_key("the timer's name", action.label),
                      check_message(active, type, action));
    case action_kind::cancel_timer:
      return check_key("the timer's name", action.label);
    case action_kind::publish: {
      const auto actor = find_actor(active, type);
      if (!actor) return actor.error();
      if ((*actor)->event.kind == type_kind::nothing) {
        return {error_code::invalid_argument, "event: " + std::string(type) + " declares none", {}};
      }
      return check_named("event", active, (*actor)->event, action.payload);
    }
    case action_kind::put_row:
    case action_kind::erase_row:
    case action_kind::clear_table:
      return check_row_action(active, type, action);
    case action_kind::destroy:
      break;
  }
  return {};
}

error check_result(const schema& active, std::string_view type, std::string_view handler,
                   const item_result& given, bool may_reuse_keys) {
  const auto actor = find_actor(active, type);
  if (!actor) return actor.error();
  error why;
  if (!handler.empty()) {
    const auto found = find_handler(active, type, handler);
    why = found ? check_named("value", active, (*found)->result, given.value) : found.error();
  }
  if (why.code == error_code::ok && !given.state.empty()) {
    why = check_named("state", active, (*actor)->state, given.state);
  }
  for (auto at = given.actions.begin(); why.code == error_code::ok && at != given.actions.end();
       ++at) {
    why = check_action(active, type, *at, may_reuse_keys);
  }
  return why;
}

/// Not invalid_argument, which would blame the caller's message.
error invalid_result(const error& fault) {
  const auto code = fault.code == error_code::too_large ? fault.code : error_code::refused;
  return as_final({code, "the handler's result is invalid: " + fault.message, {}});
}

}  // namespace troupe::durable
