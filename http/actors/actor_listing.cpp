#include "http/actors/actor_listing.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>

#include "durable/shard/types/indexed_fields.hpp"
#include "http/actors/across_shards.hpp"
#include "http/actors/run_listing.hpp"

namespace troupe::http {
namespace {

/// Before a field's name, it makes a condition even of a field that is named like a parameter.
constexpr std::string_view condition_mark = "where.";

bool is_list_parameter(std::string_view name, const parameters& all) {
  constexpr std::array<std::string_view, 9> names{"prefix",      "from",          "limit",
                                                  "states",      "consistency",   "timeout_ms",
                                                  "accessToken", "Authorization", "int64"};
  if (name == "username" || name == "password") return all.find("username") && all.find("password");
  return std::ranges::find(names, name) != names.end();
}

/// A string stands for itself. Any other value is JSON, where an enum's name needs no quotes.
durable::encoded_outcome value_in_query(const durable::schema& active,
                                        const durable::schema_type& type, const std::string& text) {
  const auto& scalar = type.kind == durable::type_kind::optional ? type.element.front() : type;
  if (scalar.kind == durable::type_kind::text) return durable::encode_value(text);
  const auto is_name_part = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  auto value = durable::value_from_json(active, type, text);
  if (value || !std::ranges::all_of(text, is_name_part)) return value;
  return durable::value_from_json(active, type, '"' + text + '"');
}

or_refusal<durable::field_condition> read_condition(const durable::schema& active,
                                                    const std::string& type, std::string_view name,
                                                    const std::string& text) {
  const bool is_unset = name == "unset";
  if (name.starts_with(condition_mark)) name.remove_prefix(condition_mark.size());
  if (is_unset) name = text;
  const auto field = durable::find_indexed_field(active, type, name);
  if (!field) return raft::unexpected(answer_of(field.error()));
  const auto& wanted = (*field)->type;
  auto value = is_unset ? durable::value_from_json(active, wanted, "null")
                        : value_in_query(active, wanted, text);
  if (!value) return malformed_part(std::string(name) + ": " + value.error().message);
  return durable::field_condition{std::string(name), *std::move(value)};
}

/// Such as a cache buster. Without indexes, only the name of a field can be meant as a condition.
bool is_unrelated(const durable::schema& active, const std::string& type, std::string_view name) {
  const auto actor = active.actors.find(type);
  return actor != active.actors.end() && actor->second.indexes.empty() && name != "unset" &&
         !name.starts_with(condition_mark) &&
         !active.structs.at(actor->second.state.name).contains(name);
}

or_refusal<durable::actors_query> read_list_query(const durable::schema& active,
                                                  const std::string& type,
                                                  const query_string& given) {
  const auto limit = read_page_limit(given);
  if (!limit) return raft::unexpected(limit.error());
  const auto& all = given.values;
  durable::actors_query query{type, std::string(all.find("from").value_or("")), *limit,
                              std::string(all.find("prefix").value_or(""))};
  const auto states = all.find("states").value_or("false");
  if (states != "true" && states != "false") return malformed_part("states: is not true or false");
  query.wants_states = states == "true";
  std::set<std::string> fields;
  for (const auto& [name, text] : all.all()) {
    if (is_list_parameter(name, all)) {
      if (text == all.find(name)) continue;
      return malformed_part((name + ": has two values; for a field, write where.").append(name));
    }
    if (name.empty() && text.empty()) continue;
    if (is_unrelated(active, type, name)) continue;
    auto condition = read_condition(active, type, name, text);
    if (!condition) return raft::unexpected(condition.error());
    if (!fields.insert(condition->field).second) {
      return malformed_part(condition->field + ": has more than one condition");
    }
    query.conditions.push_back(*std::move(condition));
  }
  return query;
}

response describe_keys(const durable::actors_reply& page) {
  nlohmann::ordered_json next;
  if (!page.next.empty()) next = page.next;
  return json_answer({{"keys", page.keys}, {"next", std::move(next)}});
}

/// The page ends before a state that does not fit. One that fits no page is null.
response describe_states(const durable::schema& active, const std::string& type,
                         durable::actors_reply page, durable::json_form form) {
  std::vector<std::string> states;
  auto bytes_left = durable::json_output_bytes_max;
  for (const auto& state : page.states) {
    auto text = json_of_value(active, active.actors.at(type).state, state, bytes_left, form);
    if (!text && !states.empty()) {
      page.next = page.keys.at(states.size());
      page.keys.resize(states.size());
      break;
    }
    bytes_left = text ? bytes_left - text->size() : 0;
    states.push_back(text ? *std::move(text) : "null");
  }
  auto out = describe_keys(page);
  append_json_member(out.body, "states", json_array_of(states));
  return out;
}

}  // namespace

void list_actors(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                 const guard& door) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto active = app->active_schema(0);
  const bool is_workflow = is_workflow_in(*active, path.actor.type);
  if (given->query.values.find("runs") && is_workflow) {
    return list_runs(call, app, path.actor.type, *given, hides_exceptions(door, *call));
  }
  const auto query = read_list_query(*active, path.actor.type, given->query);
  if (!query) return call->respond(query.error());
  if (query->wants_states && is_workflow && call->end_user()) {
    return call->respond(answer_of(
        403, "forbidden", "an end user cannot list the states of runs; use runs=list instead"));
  }
  const auto with_states = [app, type = path.actor.type,
                            form = given->form](durable::actors_reply page) {
    return describe_states(*output_schema(app, 0), type, std::move(page), form);
  };
  // A few bytes of a state can become megabytes of JSON, so those are never written inline.
  auto respond = query->wants_states ? respond_to_read<durable::actors_reply>(call, with_states, 0)
                                     : respond_to_read<durable::actors_reply>(call, &describe_keys);
  query_all_shards(*app, *query, given->options, std::move(respond));
}

}  // namespace troupe::http
