#include "durable/shard/types/held_items.hpp"

#include <algorithm>
#include <set>

#include "codec/feature.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/unknown_fields.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/types/actor_tables.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/shard/types/stored_run.hpp"
#include "durable/turns.hpp"
#include "durable/workflow/held_runs.hpp"

namespace troupe::durable {
namespace {

/// An item that overtakes others rewrites their rows.
constexpr std::uint64_t overtaken_bytes_max = std::uint64_t{4} << 20U;

/// `known` and `extended` are the same type in the two schemas. `seen` has the structs visited.
bool lacks_enum_value(const schema& earlier, const schema& newest, const schema_type& known,
                      const schema_type& extended, std::set<std::string>& seen) {
  if (!known.element.empty() && !extended.element.empty()) {
    return lacks_enum_value(earlier, newest, known.element.front(), extended.element.front(), seen);
  }
  if (known.kind != type_kind::structure) return known.names.size() < extended.names.size();
  if (!seen.insert(known.name + ' ' + extended.name).second) return false;
  return std::ranges::any_of(earlier.structs.at(known.name), [&](const auto& field) {
    return !field.second.is_retired &&
           lacks_enum_value(earlier, newest, field.second.type,
                            newest.structs.at(extended.name).at(field.first).type, seen);
  });
}

}  // namespace

std::string lacked_for_item(const state_view& view, shard_mode mode, const schema& earlier,
                            const work_item& item) {
  if (item.failed_ms >= earlier.version) {
    const auto user = item.kind == work_kind::response ? "the response to " + item.name
                      : is_place_of_timer(item)        ? "a timer"
                                                : "handler " + item.actor.type + '.' + item.name;
    return "a field or enum value in data that " + user + " uses";
  }
  if (is_place_of_timer(item)) {
    return lacked_for_item(view, mode, earlier,
                           find_timer(view, item.actor, item.timer_name).value());
  }
  const bool is_response = item.kind == work_kind::response;
  const auto& type = is_response ? item.sender.type : item.actor.type;
  auto name = "handler " + type + '.' + item.name;
  const auto handler = find_handler(earlier, type, handler_behind(item.name));
  if (!handler) return name;
  if (item.failure.code != error_code::ok) return {};
  const auto found =
      known_part_of(earlier, is_response ? (*handler)->result : (*handler)->message, item.payload);
  if (found.has_unknown_name) return "an enum value for " + name;
  if (!found.has_unknown_field) return {};
  if (!is_response) return "a parameter of " + name;
  return mode.supports(codec::feature::lossless_going_back) ? "a field in the result of " + name
                                                            : "";
}

std::string lacked_for_state(const schema& earlier, const std::string& type,
                             std::string_view state) {
  const auto known = earlier.actors.find(type);
  if (known == earlier.actors.end()) return "the actor type " + type;
  if (state.empty() || !known_part_of(earlier, known->second.state, state).has_unknown_name) {
    return {};
  }
  return "an enum value in the state of " + type;
}

next_item find_next_item(const state_view& view, shard_mode mode, const schema& earlier,
                         const backlog& of, std::string_view state) {
  next_item found{std::nullopt, lacked_for_state(earlier, of.actor.type, state)};
  if (!found.held.empty()) return found;
  if (mode.supports(codec::feature::lossless_going_back) &&
      earlier.actors.at(of.actor.type).is_workflow) {
    const auto version = read_stored_run(state).version;  // on its SDK's own engine
    if (version > earlier.version) return {std::nullopt, code_of_version(version)};
  }
  std::set<actor_address> held_senders;
  const auto count = std::min<std::uint64_t>(of.inbox.count, worker_items_max);
  std::uint64_t bytes = 0;
  for (std::uint32_t offset = 0; offset < count && bytes < overtaken_bytes_max; ++offset) {
    const auto item = item_in_inbox(view, of, offset);
    bytes += size_of(item);
    if (is_obsolete(view, item)) {
      if (offset == 0) return {};  // the shard discards it
      continue;
    }
    if (held_senders.contains(item.sender)) continue;
    auto lacked = lacked_for_item(view, mode, earlier, item);
    if (lacked.empty()) return {offset, std::move(found.held)};
    if (found.held.empty()) found.held = std::move(lacked);
    if (!item.sender.type.empty()) held_senders.insert(item.sender);
  }
  return found;
}

bool may_have_unreadable_rows(const state_view& view, const schema& earlier, const schema& newest,
                              const std::string& type, const actor_record& actor) {
  if (actor.version <= earlier.version) return false;  // no later version has written it
  actor_tables rows(view, actor.tables_id, true);
  const auto& extended = newest.actors.at(type).tables;
  std::set<std::string> seen;
  return std::ranges::any_of(earlier.actors.at(type).tables, [&](const auto& table) {
    const auto same = extended.find(table.first);
    return same != extended.end() && rows.count(table.first) > 0 &&
           lacks_enum_value(earlier, newest, table.second, same->second, seen);
  });
}

bool may_be_valid_later(const work_item& item, const error& rejection) {
  return item.kind != work_kind::call && rejection.code == error_code::invalid_argument;
}

void hold_first_item(shard_write& w, work_item first) {
  first.failed_ms = w.earlier->version;
  w.batch.put(first_inbox_key(backlog_of(w, first.actor)), encode_fields(first));
}

}  // namespace troupe::durable
