#include "http/actors/app_administration.hpp"

#include <limits>

#include "codec/feature.hpp"
#include "durable/encoding/json.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/trace_link.hpp"
#include "durable/workers/table_json.hpp"
#include "http/actors/across_shards.hpp"
#include "http/actors/app_operations.hpp"
#include "http/actors/app_status.hpp"
#include "http/actors/run_export.hpp"
#include "http/actors/run_operations.hpp"
#include "http/actors/tenant_choice.hpp"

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
  // A worker's response has the name of its request. That of a C++ actor is no wire name.
  if (item.kind == durable::work_kind::response) {
    const auto requested = durable::find_handler(active, item.sender.type, item.name);
    if (requested && item.name.find('<') == std::string::npos) return &(*requested)->result;
  }
  const auto type = active.actors.find(item.actor.type);
  if (type == active.actors.end()) return nullptr;
  const auto found = type->second.handlers.find(durable::handler_behind(item.name));
  return found == type->second.handlers.end() ? nullptr : &found->second.message;
}

using progress_by_id = std::map<std::uint64_t, durable::effect_progress>;

/// Nulls if the effect's leader has not responded.
json describe_progress(const progress_by_id& known, std::uint64_t id) {
  json out{{"attempts", nullptr}, {"overdue", nullptr}, {"last_error", nullptr}};
  const auto found = known.find(id);
  if (found == known.end()) return out;
  out["attempts"] = found->second.attempts;
  out["overdue"] = found->second.is_overdue;
  if (!found->second.last_error.empty()) out["last_error"] = found->second.last_error;
  return out;
}

/// A payload that cannot be decoded is shown as null: it may be why the item is a dead letter.
std::string describe_work(const durable::schema& active, const durable::work_item& item,
                          const progress_by_id* progress, durable::json_form form,
                          std::size_t& json_bytes_left) {
  json out{{"kind", name_of(item.kind)},
           {"name", item.name},
           {"actor", describe_address(item.actor)},
           {"sender", describe_address(item.sender)},
           {"time_ms", item.time_ms}};
  if (item.kind == durable::work_kind::effect) out["id"] = item.id;
  if (progress != nullptr) out.update(describe_progress(*progress, item.id));
  if (item.has_deadline()) {
    out["has_deadline"] = true;
  } else if (!item.timer_name.empty()) {
    out["timer"] = item.timer_name;
  }
  if (!item.schedule.empty()) out["schedule"] = item.schedule;
  if (!item.effect_key.empty()) out["effect_key"] = item.effect_key;
  if (const auto parent = durable::parent_in(item.trace)) out["trace_id"] = parent->trace_id;
  if (item.failure.code != error_code::ok) out["error"] = describe_failure(item.failure);
  if (item.dead_letter_id != 0) {
    out["id"] = item.dead_letter_id;
    out["failed_ms"] = item.failed_ms;
    out["reason"] = describe_failure(item.reason);
    out["can_retry"] = item.can_retry;
  } else if (item.reason.code != error_code::ok) {
    out["reason"] = describe_failure(item.reason);
  }
  const auto* const type = payload_type(active, item);
  if (type == nullptr) return with_json_member(out, "value", "null");
  const auto value = durable::value_to_json(active, *type, item.payload, json_bytes_left, form);
  if (value) {
    json_bytes_left -= value->size();
  } else if (value.error().code == error_code::too_large) {
    json_bytes_left = 0;  // or each later item could take as long
  }
  return with_json_member(out, "value", value ? *value : "null");
}

std::string describe_work(const durable::schema& active,
                          const std::vector<durable::work_item>& items, durable::json_form form,
                          const progress_by_id* progress = nullptr) {
  std::vector<std::string> described;
  described.reserve(items.size());
  auto json_bytes_left = durable::json_output_bytes_max;
  for (const auto& item : items) {
    described.push_back(describe_work(active, item, progress, form, json_bytes_left));
  }
  return json_array_of(described);
}

json describe_backlog(const durable::backlog& backlog) {
  json pause;
  if (backlog.pause != durable::pause_reason::none) {
    pause = {{"reason", name_of(backlog.pause)}, {"since_ms", backlog.paused_ms}};
  }
  return {{"pause", pause},
          {"inbox_items", backlog.inbox.count},
          {"inbox_bytes", backlog.inbox.bytes},
          {"message_bytes", backlog.message_bytes},
          {"effect_bytes", backlog.effect_bytes}};
}

response describe_actor(const durable::schema& active, const durable::actor_address& actor,
                        const durable::inspect_reply& reply, durable::json_form form,
                        const std::string& tables, std::string_view tenant) {
  const auto backlog = reply.backlog.value_or(durable::backlog{});
  const bool has_backlog = backlog.pause != durable::pause_reason::none ||
                           backlog.inbox.count != 0 || backlog.message_bytes != 0;
  if (!reply.exists && reply.pending.empty() && !has_backlog) {
    return answer_of(404, "not_found", "actor " + actor.type + '/' + actor.key + " does not exist");
  }
  std::string state = "null";
  if (reply.exists) {
    auto converted = json_of_value(active, active.actors.at(actor.type).state, reply.state,
                                   durable::json_output_bytes_max, form);
    if (!converted) return answer_of(converted.error());
    state = *std::move(converted);
  }
  json head{{"version", reply.version}, {"truncated", reply.is_truncated}};
  if (!tenant.empty()) head["tenant"] = tenant;
  if (reply.backlog) head.update(describe_backlog(backlog));
  auto text = with_json_member(head, "state", state);
  append_json_member(text, "pending", describe_work(active, reply.pending, form));
  if (!tables.empty()) append_json_member(text, "tables", tables);
  return json_text_response(std::move(text));
}

/// list_work() has checked the parameters.
response describe_page(const exchange_ptr& call, const app_ptr& app,
                       const durable::work_reply& page, const progress_by_id* progress) {
  const auto form = parameters_of_read(call->request()).value().form;
  // The shards may be at different versions.
  const auto stored = app->definition().has_workers ? app->active_schema(0) : nullptr;
  const auto& newest = stored ? *stored : app->definition().schema;
  return json_text_response(with_json_member({{"next", page.has_more ? json(page.next) : json()}},
                                             "items",
                                             describe_work(newest, page.items, form, progress)));
}

template <class Query>
void list_work(const exchange_ptr& call, const app_ptr& app, completion done) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto from = read_number(given->query, "from", 0, work_id_max, 0);
  if (!from) return call->respond(from.error());
  const auto limit = read_page_limit(given->query);
  if (!limit) return call->respond(limit.error());
  query_all_shards(*app, Query{*from, *limit}, *limit, given->options, std::move(done));
}

void list_dead_letters(const exchange_ptr& call, const app_ptr& app) {
  const auto render = [call, app](const auto& page) {
    return describe_page(call, app, page, nullptr);
  };
  list_work<durable::dead_letters_query>(
      call, app, respond_to_read<durable::work_reply>(call, render, values_inline_bytes_max));
}

void respond_with_progress(const exchange_ptr& call, const app_ptr& app, durable::work_reply read) {
  const auto page = std::make_shared<const durable::work_reply>(std::move(read));
  std::vector<std::uint64_t> ids;
  ids.reserve(page->items.size());
  for (const auto& item : page->items) ids.push_back(item.id);
  app->progress_of_effects(ids, [call, app, page](progress_by_id known) {
    post_aside(call, [call, app, page, progress = std::move(known)] {
      call->respond(describe_page(call, app, *page, &progress));
    });
  });
}

void list_effects(const exchange_ptr& call, const app_ptr& app) {
  list_work<durable::effects_query>(call, app, [call, app](const result& r) {
    if (!r) return call->respond(answer_of(r.error()));
    post_aside(call, [call, app, r] {
      respond_with_progress(call, app, reply_in<durable::work_reply>(*r));
    });
  });
}

response describe_paused(const durable::paused_reply& paused) {
  auto items = json::array();
  for (const auto& backlog : paused.actors) {
    json item{{"actor", describe_address(backlog.actor)}};
    item.update(describe_backlog(backlog));
    items.push_back(std::move(item));
  }
  return json_answer({{"items", std::move(items)}});
}

void list_paused(const exchange_ptr& call, const app_ptr& app) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto limit = read_page_limit(given->query);
  if (!limit) return call->respond(limit.error());
  query_all_shards(*app, durable::paused_query{*limit}, given->options,
                   respond_to_read<durable::paused_reply>(call, &describe_paused));
}

void start_app(const exchange_ptr& call, const app_ptr& app, const app_source::check& check) {
  check(app->definition().name, [call, app](const error& why) {
    if (why.code != error_code::ok) return call->respond(answer_of(why));
    call->post([call, app] { command_all_shards(call, app, durable::start_command{}); });
  });
}

/// Empty without the header, and while the shards cannot store it: operators need their commands
/// during an upgrade too.
or_refusal<std::string> read_control_key(const request& r, codec::group_level level) {
  const auto key = r.header("Idempotency-Key");
  if (!key) return std::string();
  const auto problem = durable::check_key("Idempotency-Key", *key);
  if (problem.code != error_code::ok) return raft::unexpected(answer_of(problem));
  return codec::supports(level, codec::feature::control_keys) ? std::string(*key) : std::string();
}

or_refusal<std::vector<durable::table_read>> wanted_rows(const durable::schema& active,
                                                         const durable::actor_address& actor,
                                                         const query_string& query) {
  constexpr std::uint64_t rows_default = 20;
  const auto limit = read_number(query, "limit", 1, durable::table_page_rows_max, rows_default);
  if (!limit) return raft::unexpected(limit.error());
  const auto text = [&](const char* name) {
    const auto found = query.values.find(name);
    return found ? std::optional(std::string(*found)) : std::nullopt;
  };
  auto reads = durable::reads_for_inspection(
      active, actor, {text("table"), text("after"), static_cast<std::uint32_t>(*limit)});
  if (!reads) return raft::unexpected(answer_of(reads.error()));
  return *std::move(reads);
}

}  // namespace

void inspect_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto shard = app->shard_of(path.actor);
  const auto active = output_schema(app, shard);
  const auto reads = wanted_rows(*active, path.actor, given->query);
  if (!reads) return call->respond(reads.error());
  const auto inspect = [call, app, shard, actor = path.actor, options = given->options,
                        form = given->form](std::string tables) {
    auto render = [=, tables = std::move(tables)](const auto& reply) {
      return describe_actor(*output_schema(app, shard), actor, reply, form, tables,
                            app->tenant_name());
    };
    app->query(shard, durable::inspect_query{actor}, options,
               respond_to_read<durable::inspect_reply>(call, render, values_inline_bytes_max));
  };
  if (reads->empty()) return inspect({});
  app->query(
      shard, durable::query_of({.tables = *reads}), given->options,
      [call, active, inspect, reads = *reads, form = given->form](const result& r) {
        if (!r) return call->respond(answer_of(r.error()));
        post_aside(call, [=] {
          const auto found = durable::decode_turns<durable::found_tables>(r->data.view());
          inspect(durable::write_inspected_tables(*active, reads, found.value().reads, form));
        });
      });
}

void add_app_routes(router& routes, const app_source& apps) {
  routes.add("GET", "/admin/v1/apps", [apps](const exchange_ptr& call, const std::string&) {
    // The survey of an app with tenants visits each of this node's replicas.
    post_aside(call, [call, all = apps.all()] { list_apps(call, all); });
  });
  const auto add = [&](const char* method, const std::string& path,
                       const std::function<void(const exchange_ptr&, const app_ptr&)>& handle,
                       tenant_need need = tenant_need::one) {
    routes.add(method, "/admin/v1/apps/{app}/" + path,
               [apps, handle, need](const exchange_ptr& call, const std::string& name) {
                 const auto app = apps.find(name);
                 if (!app) return respond_without_app(apps, call, name);
                 const auto chosen = tenant_for_operation(app, call->request(), need);
                 chosen ? handle(call, *chosen) : call->respond(chosen.error());
               });
  };
  add("GET", "effects", list_effects);
  add("GET", "dead-letters", list_dead_letters);
  add("GET", "dead-letter-count", count_dead_letters);
  add("GET", "paused", list_paused);
  add("GET", "versions", list_app_versions, tenant_need::one_or_all);
  add("GET", "journal", export_journal);
  for (const bool is_preview : {true, false}) {
    add(
        is_preview ? "GET" : "POST", "activate",
        [is_preview](const exchange_ptr& call, const app_ptr& app) {
          activate_app_version(call, app, is_preview);
        },
        tenant_need::one_or_all);
  }
  add("POST", "cancel-effect", cancel_effect);

  const auto post = [&](const char* path, auto operate, const auto& how,
                        tenant_need need = tenant_need::one) {
    add(
        "POST", path,
        [operate, how](const exchange_ptr& call, const app_ptr& app) { operate(call, app, how); },
        need);
  };
  const auto post_once = [&](const char* path, auto operate, auto how) {
    add("POST", path,
        [operate, how, level = apps.level](const exchange_ptr& call, const app_ptr& app) {
          const auto key = read_control_key(call->request(), level());
          key ? operate(call, app, how, *key) : call->respond(key.error());
        });
  };
  post("pause", set_app_paused, true, tenant_need::one_or_all);
  post("resume", set_app_paused, false, tenant_need::one_or_all);
  post_once("pause-actor", control_actor, durable::actor_action::pause);
  post_once("resume-actor", control_actor, durable::actor_action::resume);
  post_once("purge-actor", control_actor, durable::actor_action::purge);
  post_once("delete-actor", control_actor, durable::actor_action::erase);
  post_once("cancel-timer", control_actor, durable::actor_action::cancel_timer);
  post_once("cancel-runs", operate_runs, run_operation::cancel);
  post_once("resume-runs", operate_runs, run_operation::resume);
  post_once("terminate-runs", operate_runs, run_operation::terminate);
  post_once("retry-runs", operate_runs, run_operation::retry);
  post_once("retry-now-runs", operate_runs, run_operation::retry_now);
  post_once("delete-runs", operate_runs, run_operation::erase);
  post("retry", resolve_dead_letters, true);
  post("drop", resolve_dead_letters, false);
  post("start", start_app, apps.check_start, tenant_need::one_or_all);
  post("reset-time", command_all_shards, durable::reset_time_command{}, tenant_need::one_or_all);
}

}  // namespace troupe::http
