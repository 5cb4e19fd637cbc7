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
  /// GET /admin/v1/apps
  /// Lists the `apps`. Each has the members below. Its `shards` has them for each shard, from the
  /// `node` that `leads` it or else from any replica. The node waits up to 1 s for the others. A
  /// shard without a response has the `node` `null` and a `problem`, and one whose leader does not
  /// respond has a `problem` that starts with `unknown`.
  ///
  /// - `version`, `types`, `shard_count`: the app.
  /// - `stopped`, `problem`, `restore_unfinished`, `channel_gaps`, `clocks`: its state, and that of
  ///   the clocks.
  /// - Queue lengths, `overdue_effects`, `undeclared_results`, `dead_letters_dropped`: its work.
  ///   `outgoing` counts the messages queued for other shards, which an actor's `pending` shows
  ///   only at their sender.
  /// - `paused`: its paused actors, with `count` and `since_ms` by reason: `operator`, `own_sends`,
  ///   `shard_full` or `exception`.
  /// - `dead_letters_full`, only for a shard: it rejects calls, because its dead letters are at
  ///   their [limit](docs/reference/limits.md#dead-letters).
  /// - `paused_types`: its paused types, with `type`, or `null` for the whole app, and `since_ms`.
  /// - `workflow_runs`: its `running` and `stuck` runs, by `version`. A completed child that may
  ///   still be undone counts as running.
  ///
  /// A worker app has more members, and its backlog is `inbox_items`. A shard has all but the first
  /// three items, as `null` if its leader does not respond, and a `worker_count` of the workers
  /// with its version. Only a shard's leader has the times, so they start again after a change of
  /// leader.
  ///
  /// - `workers`: each with `name`, `version`, `running_turns`, the `node` to which it is
  ///   connected, and the `problem` for which it gets no work, or `null`.
  /// - `newest_version`, `pinned_version`: above `version` after going back; 0 without a pin.
  /// - `turns`: the 100 oldest running turns, each with `actor`, `worker`, `age_ms`, and its first
  ///   item's `handler` and `attempt`.
  /// - `running_turns`: their number. That of a shard is without queries.
  /// - `waiting_actors`, `waiting_ms`: actors that wait for a turn; the longest wait of one of
  ///   them, or of an item that began in the last 30 s.
  /// - `retrying_actors`: actors that wait for the end of a retry's pause, and live runs with a
  ///   step that is being retried.
  /// - `retried_actor`, `retried_ms`: the actor whose item has been retried longest, or `null`; the
  ///   time since its first retry.
  /// - `retry_error`: if that actor is a live run, its step, attempt and error; otherwise `null`.
  /// - `held_actors`, `held_actor`, `held_for`: actors and runs with work that the active version
  ///   cannot run; one of them, or `null`; what the version lacks.
  ///
  /// An app with tenants has the sums of all tenants, their `tenant_count`, and no `shards`.
  /// `stopped_tenants` counts those that are stopped, and `stopped` means that all are. With the
  /// parameter `tenant`, the route lists only the apps that have this tenant, each with the
  /// tenant's own figures and its name as `tenant`.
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
  /// GET /admin/v1/apps/{app}/effects
  /// Takes `from` and `limit`. Returns the pending effects as `items`, by `id`, and `next`.
  /// `attempts`, `overdue` and `last_error` come from the shard's current leader, and are `null` if
  /// it does not respond.
  add("GET", "effects", list_effects);
  /// GET /admin/v1/apps/{app}/dead-letters
  /// Takes `from` and `limit`. Returns `items` with `id`, `reason` and `can_retry`, and `next`.
  add("GET", "dead-letters", list_dead_letters);
  /// GET /admin/v1/apps/{app}/dead-letter-count
  /// Takes the filter of `retry`, or `all=true`. Returns the `count` of matching letters, how many
  /// of them `can_retry`, and an opaque `until`.
  add("GET", "dead-letter-count", count_dead_letters);
  /// GET /admin/v1/apps/{app}/paused
  /// Returns the longest pauses as `items`, up to `limit` for each reason. Each has `actor`,
  /// `pause`, `inbox_items`, `inbox_bytes`, and the `message_bytes` and `effect_bytes` of its
  /// waiting sends. Inspecting an actor with waiting work returns these too. An item whose handler
  /// throws has that error as its `reason`.
  add("GET", "paused", list_paused);
  /// GET /admin/v1/apps/{app}/versions
  /// Returns a worker app's active `version`, its `stored_versions`, and its last 100
  /// `activations`. Each has `version`, `time_ms`, `by` (`worker` or `operator`), `account` and
  /// `worker`.
  add("GET", "versions", list_app_versions, tenant_need::one_or_all);
  /// GET /admin/v1/apps/{app}/journal
  /// Returns the journal of the run with this `type` and `key`, in any phase, from a linearizable
  /// read. It has the form of a line of `troupectl workflow export`, which
  /// `durable/workers/journal_json.hpp` describes.
  ///
  /// A response has about 1 MiB of the stored journal, or up to 16,384 records. If more follows,
  /// its first member is `next`; repeat the request with that as `from`. A later page has only
  /// `records`, `rows` or `unreadable`, and perhaps `next`. The list is always the last member, so
  /// pages can be joined as text. The first page fixes where the journal ends, so they fit while
  /// the run goes on.
  ///
  /// It fails with `not_found` if there is no such run, and with `invalid_argument` for an unknown
  /// parameter or a type that is no workflow. `refused` means that the run has been restarted,
  /// deleted or restored since the first page.
  add("GET", "journal", export_journal);
  /// GET /admin/v1/apps/{app}/activate
  /// POST /admin/v1/apps/{app}/activate
  /// `POST` [activates](docs/how-to/release-an-app.md#switch-workers) the `version` of a worker
  /// app: a stored one, or that of a connected worker. It returns the `version`, the `previous`
  /// one, its `workers`, and whether it is `pinned`. Repeat it after `outcome_unknown`.
  ///
  /// `GET` changes nothing. It returns the same with what is missing in that version (`lacks`), the
  /// number of unfinished `later_runs`, and the lifetimes that it `shortens`.
  for (const bool is_preview : {true, false}) {
    add(
        is_preview ? "GET" : "POST", "activate",
        [is_preview](const exchange_ptr& call, const app_ptr& app) {
          activate_app_version(call, app, is_preview);
        },
        tenant_need::one_or_all);
  }
  /// POST /admin/v1/apps/{app}/cancel-effect
  /// Ends the pending effect with this `id`. Its actor gets `outcome_unknown`.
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
  /// POST /admin/v1/apps/{app}/pause
  /// [Pauses](docs/how-to/release-an-app.md#pause-an-app-or-a-type) the app, or only its `type`, in
  /// every shard.
  post("pause", set_app_paused, true, tenant_need::one_or_all);
  /// POST /admin/v1/apps/{app}/resume
  /// Ends the pause of the app, or of its `type`. Without `type`, it also lets every actor that a
  /// shard paused try again, and returns the `count` of shards in which the app was paused.
  post("resume", set_app_paused, false, tenant_need::one_or_all);
  /// POST /admin/v1/apps/{app}/pause-actor
  /// POST /admin/v1/apps/{app}/resume-actor
  /// POST /admin/v1/apps/{app}/purge-actor
  /// POST /admin/v1/apps/{app}/delete-actor
  /// These [control the actor](docs/how-to/repair-apps.md#unblock-an-actor) with this `type` and
  /// `key`. They return the `count` of items removed from its inbox. `delete-actor` adds
  /// `"not_found":true` if there was no such actor.
  post_once("pause-actor", control_actor, durable::actor_action::pause);
  post_once("resume-actor", control_actor, durable::actor_action::resume);
  post_once("purge-actor", control_actor, durable::actor_action::purge);
  post_once("delete-actor", control_actor, durable::actor_action::erase);
  /// POST /admin/v1/apps/{app}/cancel-timer
  /// Cancels the `timer` of the actor with this `type` and `key`. From level 8, it rejects that of
  /// a workflow's run.
  post_once("cancel-timer", control_actor, durable::actor_action::cancel_timer);
  /// POST /admin/v1/apps/{app}/cancel-runs
  /// POST /admin/v1/apps/{app}/resume-runs
  /// POST /admin/v1/apps/{app}/terminate-runs
  /// POST /admin/v1/apps/{app}/retry-runs
  /// POST /admin/v1/apps/{app}/retry-now-runs
  /// POST /admin/v1/apps/{app}/delete-runs
  /// These control runs of the workflow `type`. They take exactly one of `key`, `all=true`, and the
  /// [filters of a list](docs/reference/http.md#workflow-runs).
  ///
  /// With `key`, a run that rejects the command gives that error, and a missing one gives 404.
  /// Otherwise a request reads one page of up to `limit` matching runs, starting at `from`, and
  /// then sends the command to each. The filter is not checked again at that point. `cancel-runs`
  /// and `terminate-runs` reach a finished run only by its `key`, or if `phase` names its phase.
  /// The response has these members:
  ///
  /// - `count`: the runs that accepted the command, including those on an SDK's own engine whose
  ///   `cancel` or `resume` waits for a worker.
  /// - `failures`: one for each reason, with `code`, `message`, the `count` of its runs, and the
  ///   `key` of one. After 20 reasons, further rejections are counted together.
  /// - `interrupted`: whether it stopped early, after a failure that is retriable or
  ///   `outcome_unknown`. Repeat the request with the same `from`.
  /// - `next`: `from` for the next page, or `null` after the last.
  post_once("cancel-runs", operate_runs, run_operation::cancel);
  post_once("resume-runs", operate_runs, run_operation::resume);
  post_once("terminate-runs", operate_runs, run_operation::terminate);
  post_once("retry-runs", operate_runs, run_operation::retry);
  post_once("retry-now-runs", operate_runs, run_operation::retry_now);
  post_once("delete-runs", operate_runs, run_operation::erase);
  /// POST /admin/v1/apps/{app}/retry
  /// POST /admin/v1/apps/{app}/drop
  /// `retry` runs the dead letter with this `id` again, out of order, and `drop` deletes it.
  ///
  /// With a filter of `type`, `key`, `name` and `reason` (part of the message), or with `all=true`,
  /// they do so for all matching letters. They return their `count`, and how many were `skipped`
  /// because they cannot be retried. With the `until` of `dead-letter-count`, they leave out later
  /// letters, so a repeat does not retry those that have failed again. If the work stops halfway,
  /// the error is not `retriable`, and has `count`, `skipped` and `unfinished_shards`.
  post("retry", resolve_dead_letters, true);
  post("drop", resolve_dead_letters, false);
  /// POST /admin/v1/apps/{app}/start
  /// Starts a restored app. It fails with `change_pending` while a node is checking or restoring a
  /// backup of it.
  post("start", start_app, apps.check_start, tenant_need::one_or_all);
  /// POST /admin/v1/apps/{app}/reset-time
  /// Sets the app's [time](docs/concepts/actors.md#time) to cluster time, even if that is earlier.
  post("reset-time", command_all_shards, durable::reset_time_command{}, tenant_need::one_or_all);
}

}  // namespace troupe::http
