#include "http/actors/app_administration.hpp"

#include <limits>

#include "durable/encoding/json.hpp"
#include "durable/trace_link.hpp"
#include "http/actors/across_shards.hpp"
#include "http/actors/app_status.hpp"
#include "http/wire/on_strand.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

constexpr auto work_id_max = std::numeric_limits<std::uint64_t>::max();
/// A few bytes of a value can become megabytes of JSON, so only an empty page is written at once.
constexpr std::size_t values_inline_bytes_max = 8;

json describe_address(const durable::actor_address& actor) {
  return actor.type.empty() ? json() : json{{"type", actor.type}, {"key", actor.key}};
}

json describe_failure(const error& failure) {
  return {{"code", name_of(failure.code)}, {"message", failure.message}};
}

/// Null if the schema has no such handler or effect.
const durable::schema_type* payload_type(const durable::schema& active,
                                         const durable::work_item& item) {
  if (item.kind == durable::work_kind::effect) {
    const auto effect = active.effects.find(item.name);
    return effect == active.effects.end() ? nullptr : &effect->second.request;
  }
  const auto type = active.actors.find(item.actor.type);
  if (type == active.actors.end()) return nullptr;
  const auto found = type->second.handlers.find(item.name);
  return found == type->second.handlers.end() ? nullptr : &found->second.message;
}

/// A payload that cannot be decoded is shown as null: it may be why the item is a dead letter.
std::string describe_work(const durable::schema& active, const durable::work_item& item,
                          std::size_t& json_bytes_left) {
  json out{{"kind", name_of(item.kind)},
           {"name", item.name},
           {"actor", describe_address(item.actor)},
           {"sender", describe_address(item.sender)},
           {"time_ms", item.time_ms}};
  if (!item.timer_name.empty()) out["timer"] = item.timer_name;
  if (!item.effect_key.empty()) out["effect_key"] = item.effect_key;
  if (const auto parent = durable::parent_in(item.trace)) out["trace_id"] = parent->trace_id;
  if (item.failure.code != error_code::ok) out["error"] = describe_failure(item.failure);
  if (item.reason.code != error_code::ok) {
    out["id"] = item.dead_letter_id;
    out["failed_ms"] = item.failed_ms;
    out["reason"] = describe_failure(item.reason);
    out["can_retry"] = item.can_retry;
  }
  const auto* const type = payload_type(active, item);
  if (type == nullptr) return with_json_member(out, "value", "null");
  const auto value = durable::value_to_json(active, *type, item.payload, json_bytes_left);
  if (value) {
    json_bytes_left -= value->size();
  } else if (value.error().code == error_code::too_large) {
    json_bytes_left = 0;  // or each later item could take as long
  }
  return with_json_member(out, "value", value ? *value : "null");
}

std::string describe_work(const durable::schema& active,
                          const std::vector<durable::work_item>& items) {
  std::vector<std::string> described;
  described.reserve(items.size());
  auto json_bytes_left = durable::json_output_bytes_max;
  for (const auto& item : items) {
    described.push_back(describe_work(active, item, json_bytes_left));
  }
  return json_array_of(described);
}

response describe_actor(const durable::schema& active, const durable::actor_address& actor,
                        const durable::inspect_reply& reply) {
  if (!reply.exists && reply.pending.empty()) {
    return answer_of(404, "not_found", "actor " + actor.type + '/' + actor.key + " does not exist");
  }
  std::string state = "null";
  if (reply.exists) {
    auto converted = json_of_value(active, active.actors.at(actor.type).state, reply.state);
    if (!converted) return answer_of(converted.error());
    state = *std::move(converted);
  }
  auto text = with_json_member({{"version", reply.version}, {"truncated", reply.is_truncated}},
                               "state", state);
  append_json_member(text, "pending", describe_work(active, reply.pending));
  return json_text_response(std::move(text));
}

template <class Query>
void list_work(const exchange_ptr& call, const app_ptr& app) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto from = read_number(given->query, "from", 0, work_id_max, 0);
  if (!from) return call->respond(from.error());
  const auto limit = read_page_limit(given->query);
  if (!limit) return call->respond(limit.error());
  query_all_shards(*app, Query{*from, *limit}, *limit, given->options,
                   respond_to_read<durable::work_reply>(
                       call,
                       [app](const auto& page) {
                         // The shards may be at different versions.
                         const auto& newest = app->definition().schema;
                         return json_text_response(
                             with_json_member({{"next", page.has_more ? json(page.next) : json()}},
                                              "items", describe_work(newest, page.items)));
                       },
                       values_inline_bytes_max));
}

using command_reader = or_refusal<durable::shard_command> (*)(const query_string&);

template <class Command>
or_refusal<durable::shard_command> read_plain_command(const query_string& /*query*/) {
  return durable::shard_command(Command{});
}

template <bool Retry>
or_refusal<durable::shard_command> read_resolve_command(const query_string& query) {
  if (!query.values.find("id")) return malformed_part("id: is missing");
  const auto id = read_number(query, "id", 0, work_id_max, 0);
  if (!id) return raft::unexpected(id.error());
  return durable::shard_command(durable::resolve_command{*id, Retry});
}

template <command_reader Read>
void operate_app(const exchange_ptr& call, const app_ptr& app) {
  propose_options options;
  const auto query = read_query(call->request(), options.timeout);
  if (!query) return call->respond(query.error());
  const auto command = Read(*query);
  if (!command) return call->respond(command.error());
  options.timeout = query->timeout;
  auto respond = on_strand(
      call,
      [call](const troupe::response& r) {
        const auto status = reply_in<durable::shard_status>(r);
        call->respond(
            json_answer({{"time_ms", status.now_ms}, {"dead_letters", status.dead_letters.count}}));
      },
      [](const error& why) { return answer_of(why); });
  options = with_trace(call, options);
  if (const auto* const resolve = std::get_if<durable::resolve_command>(&*command)) {
    const auto shard = durable::shard_of_id(resolve->id, app->shard_count());
    return app->propose(shard, *command, options, std::move(respond));
  }
  propose_to_all_shards(*app, *command, options, std::move(respond));
}

}  // namespace

void list_actors(const exchange_ptr& call, const app_ptr& app, const actor_path& path) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto limit = read_page_limit(given->query);
  if (!limit) return call->respond(limit.error());
  const std::string from(given->query.values.find("from").value_or(""));
  query_all_shards(*app, durable::actors_query{path.actor.type, from, *limit}, given->options,
                   respond_to_read<durable::actors_reply>(call, [](const auto& page) {
                     return json_answer({{"keys", page.keys},
                                         {"next", page.next.empty() ? json() : json(page.next)}});
                   }));
}

void inspect_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto shard = app->shard_of(path.actor);
  app->query(shard, durable::inspect_query{path.actor}, given->options,
             respond_to_read<durable::inspect_reply>(
                 call,
                 [app, shard, actor = path.actor](const auto& reply) {
                   return describe_actor(*output_schema(app, shard), actor, reply);
                 },
                 values_inline_bytes_max));
}

void add_app_routes(router& routes, const app_source& apps) {
  routes.add("GET", "/admin/v1/apps",
             [apps](const exchange_ptr& call, const std::string&) { list_apps(call, apps.all()); });
  const auto add = [&](const char* method, const std::string& path,
                       void (*handle)(const exchange_ptr&, const app_ptr&)) {
    routes.add(method, "/admin/v1/apps/{app}/" + path,
               [apps, handle](const exchange_ptr& call, const std::string& name) {
                 const auto app = apps.find(name);
                 app ? handle(call, app) : call->respond(unknown_app(name));
               });
  };
  add("GET", "effects", list_work<durable::effects_query>);
  add("GET", "dead-letters", list_work<durable::dead_letters_query>);
  add("POST", "retry", operate_app<read_resolve_command<true>>);
  add("POST", "drop", operate_app<read_resolve_command<false>>);
  add("POST", "start", operate_app<read_plain_command<durable::start_command>>);
  add("POST", "reset-time", operate_app<read_plain_command<durable::reset_time_command>>);
}

}  // namespace troupe::http
