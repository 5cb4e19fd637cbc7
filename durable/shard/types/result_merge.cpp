#include "durable/shard/types/result_merge.hpp"

#include <algorithm>

#include "durable/encoding/exact_merge.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/shard/types/actor_tables.hpp"

namespace troupe::durable {
namespace {

/// `rows` has the changes of the earlier actions.
void merge_row_action(exact_merge& merge, actor_tables& rows, const schema_type& table,
                      worker_action& action) {
  if (action.kind == action_kind::clear_table) {
    if (rows.count(action.name) > 0) merge.remove_unread(table);
    return rows.clear(action.name);
  }
  const auto& type = table.element.front();
  const auto stored = rows.get(action.name, action.to.key);
  if (action.kind == action_kind::erase_row) {
    if (stored) merge.remove(type, *stored);
    return rows.change(action.name, action.to.key, std::nullopt);
  }
  if (stored) {
    action.payload = merge.replace(type, *stored, action.payload);
  } else {
    merge.add(type, action.payload);
  }
  rows.change(action.name, action.to.key, action.payload);
}

}  // namespace

std::optional<item_result> merge_result(const state_view& view, const schema& earlier,
                                        const schema& newest, const actor_record& actor,
                                        const work_item& item, item_result given) {
  if (actor.version <= earlier.version) return given;  // no later version has written it
  const auto& type = earlier.actors.at(item.actor.type);
  exact_merge merge(earlier, newest);
  actor_tables rows(view, actor.tables_id, true);
  const bool destroys =
      std::ranges::count(given.actions, action_kind::destroy, &worker_action::kind) > 0;
  if (destroys) {
    merge.remove(type.state, actor.state);
    for (const auto& [name, table] : type.tables) {
      if (rows.count(name) > 0) merge.remove_unread(table);
    }
  } else {
    given.state = merge.replace_state(type.state, actor.state,
                                      given.state.empty() ? actor.state : given.state);
  }
  // Events and the results of calls leave the app, so they are only a view, as a query's result is.
  if (item.kind == work_kind::request) merge.add(type.handlers.at(item.name).result, given.value);
  auto bytes = given.state.size();
  for (auto& action : given.actions) {
    if (action.kind <= action_kind::set_timer) {
      const auto& to =
          action.kind == action_kind::set_timer ? type : earlier.actors.at(action.to.type);
      merge.add(to.handlers.at(std::string(handler_behind(action.name))).message, action.payload);
    } else if (action.kind >= action_kind::put_row && !destroys) {
      merge_row_action(merge, rows, type.tables.at(action.name), action);
      bytes = std::max(bytes, action.payload.size());
    }
  }
  if (bytes > value_bytes_max || !merge.is_exact()) return std::nullopt;
  return given;
}

}  // namespace troupe::durable
