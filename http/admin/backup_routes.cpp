#include "http/admin/backup_routes.hpp"

#include "backup/backup_saver.hpp"
#include "backup/backup_services.hpp"
#include "backup/rules/saved_layouts.hpp"
#include "durable/trace_link.hpp"
#include "http/admin/control_routes.hpp"
#include "http/admin/erasure_routes.hpp"
#include "http/admin/kind_routes.hpp"
#include "http/admin/rescue_routes.hpp"
#include "http/admin/resharding_routes.hpp"
#include "http/admin/streaming_route.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"
#include "node/node_internals.hpp"

namespace troupe::http {

namespace {

using groups::restore_plan;
using groups::restore_progress;
using groups::wanted_restore;
using json = nlohmann::ordered_json;

/// Read from the query string, because the body may contain any bytes.
std::optional<std::uint64_t> number_in(const exchange_ptr& call, std::string_view name) {
  parameters query;
  const auto text =
      query.add_form(call->request().query) ? query.find(name) : std::optional<std::string_view>{};
  return text ? parse_number(*text, 0, UINT64_MAX) : std::nullopt;
}

error stream_backup(node& on, durable::app_views& views, std::string_view body,
                    const message_sender& send) {
  auto order = groups::decode_order(body.empty() ? "{}" : body);
  if (order) return groups::save_backup(on, views, *std::move(order), send);
  return {error_code::invalid_argument,
          R"(body: must be {"groups":["…"],"timeout_ms":30000}, and may have the "head" of a )"
          R"(backup with the number of its groups that are "saved")",
          {}};
}

response list_shard_counts(const durable::app_views& views) {
  json body{{"apps", json::object()}};
  for (const auto& app : views.apps()) {
    if (app.is_kind()) {
      body["kinds"][app.name] = {{"version", app.version}};
      body["kinds"][app.name].update(json(groups::describe_layout(app)));
      continue;
    }
    body["apps"][app.name] = app.shard_count;
    if (app.has_workers) body["worker_apps"].push_back(app.name);
  }
  return json_answer(body);
}

json shown(const restore_progress& p) {
  json body{{"state", name_of(p.state)},
            {"backup", p.backup},
            {"groups", p.groups},
            {"restored", p.restored},
            {"message", p.why}};
  if (p.created > 0) body["created"] = p.created;
  return body;
}

std::optional<wanted_restore> read_wanted(std::string_view body) {
  const auto read = parse_json(body);
  const auto is_text = [](const auto& value) { return value.is_string(); };
  const bool fits = read.is_object() && read.contains("backup") && read["backup"].is_string() &&
                    read.contains("groups") && read["groups"].is_array() &&
                    std::all_of(read["groups"].begin(), read["groups"].end(), is_text);
  if (!fits) {
    return std::nullopt;
  }
  const auto replace = read.value("replace", nlohmann::json(false));
  const auto optional = read.value("optional", nlohmann::json::array());
  if (!replace.is_boolean() || !optional.is_array() ||
      !std::all_of(optional.begin(), optional.end(), is_text)) {
    return std::nullopt;
  }
  wanted_restore wanted{read["backup"].get<std::string>(),
                        read["groups"].get<std::vector<std::string>>(), replace == true,
                        optional.get<std::vector<std::string>>()};
  try {
    wanted.level = read.value("level", std::uint32_t{0});
    wanted.may_reshard = read.value("reshard", false);
    wanted.replaces_accounts = read.value("accounts", false);
    for (const auto& app : read.value("apps", nlohmann::json::array())) {
      wanted.apps.push_back({app.at("name").get<std::string>(),
                             app.at("shards").get<std::uint32_t>(),
                             app.at("version").get<std::uint32_t>(), app.value("workers", false)});
      groups::read_layout(app, wanted.apps.back());
    }
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
  return wanted;
}

void begin_restore(const exchange_ptr& call, groups::restorer& restorer) {
  auto wanted = read_wanted(call->request().body);
  if (!wanted) {
    return call->respond(
        invalid_argument("body: must be {\"backup\":\"…\",\"groups\":[\"…\"],\"replace\":false}"));
  }
  wanted->allows_failures = number_in(call, "allows_failures") == 1U;
  const auto begun = restorer.begin(*std::move(wanted));
  if (!begun) return call->respond(answer_of(begun.error()));
  auto body = shown(*begun);
  body["left_out"] = begun->left_out;
  call->respond(json_answer(body));
}

response last_restore(const groups::restorer& restorer) {
  const auto plan = restorer.last_plan().value_or(restore_plan{});
  auto groups = json::array();
  for (const auto& g : plan.groups) groups.push_back({{"group", g.name}, {"index", g.at.value()}});
  json body{
      {"backup", plan.backup}, {"verified", std::move(groups)}, {"placed", !plan.attempt.empty()}};
  for (const auto& [group, cause] : plan.failed) {
    body["failed"].push_back({{"group", group}, {"message", cause}});
  }
  if (!plan.with_kept_accounts.empty()) body["with_kept_accounts"] = plan.with_kept_accounts;
  if (!plan.warned.empty()) body["warned"] = plan.warned;
  for (const auto& shard : plan.new_shards) {
    body["new_shards"].push_back({{"group", shard.name},
                                  {"records", shard.records},
                                  {"hash", durable::hex_of_number(shard.hash)}});
  }
  return json_answer(body);
}

void answer(const exchange_ptr& call, const error& e) {
  call->respond(e.code == error_code::ok ? json_answer({{"taken", true}}) : answer_of(e));
}

/// Runs disk work on a worker thread.
template <class Work>
handler aside(const Work& work) {
  return [work](const exchange_ptr& call, const std::string& captured) {
    post_aside(call, [work, call, captured] { work(call, captured); });
  };
}

}  // namespace

std::function<void()> add_backup_routes(router& routes, const view_ptr& view) {
  const auto running = std::dynamic_pointer_cast<node>(view);
  const auto services = running ? groups::backup_services::of(running) : nullptr;
  if (!services) {
    return {};
  }
  const auto work = std::make_shared<actors::blocking_work>(2, 64);
  // Each of these keeps its thread until it ends, and a backup must not hold up a rescue.
  const auto saving = std::make_shared<actors::blocking_work>(4, 8);
  const auto rescuing = std::make_shared<actors::blocking_work>(1, 2);
  add_rescue_routes(routes, running, services->rescuer, work, rescuing);
  const auto stop_erasure = add_erasure_routes(routes, running);
  add_control_routes(routes, running);
  add_kind_routes(routes, running);
  const auto views = services->views;
  const auto restorer = services->restorer;
  // After the restorer, so that a resharding finds a restore that this node resumes.
  const auto stop_resharding = add_resharding_routes(routes, running, work);
  /// POST /admin/v1/backup
  /// With `{"groups":["kv"],"timeout_ms":30000}`, streams those groups, apps and kinds, or all.
  /// `timeout_ms` bounds each wait for a leader. The request may have these further members:
  ///
  /// - `"head":"…","saved":17` continues that backup on any node, after 17 groups. They must end
  ///   with a whole app. No `h` is sent, unless `s` is.
  /// - `"needs_majority":true` fails with `unreachable` when this node reaches no majority of the
  ///   directory, because another one may.
  /// - `"earlier":{"kv":{"index":7,"hash":123}}`: if the group still has that hash, at most 100
  ///   entries later, its `g` has `"unchanged":{"index":9,"term":2}`.
  ///
  /// #### The backup stream
  ///
  /// The response is a sequence of messages, from which the client writes the
  /// [backup file](docs/specification/disk-format.md#backup-file). Each message is
  /// `kind(1) size(4) body`, and numbers are big-endian. These are the kinds:
  ///
  /// - `w`, without a body: the node is at work. It is sent twice a second, unless other messages
  ///   are being written.
  /// - `n`, with `{"name":"kv","warning":"…","doubt":true}`: a warning about something that is left
  ///   out. With `doubt`, the backup is incomplete.
  /// - `h`, with `{"head":"…"}`: the start of the file in Base64, which lists the groups in their
  ///   order. The client sets its time.
  /// - `a`, with `{"app":"shop","held_ms":4,"warning":""}`: all shards of this app follow. A
  ///   `warning` makes the backup incomplete.
  /// - `g`, with `{"group":"kv"}`: the group's parts follow, unless it is `empty` or `unchanged`.
  /// - `p`: a part of the backup file.
  /// - `x`, without a body: the unfinished group or app is sent again from its start.
  /// - `s`, without a body: the whole backup is sent again, with a new head, because its groups
  ///   must be [saved at one moment](docs/internals/backup.md#channels). `earlier` no longer
  ///   applies.
  /// - `z`, with `{"groups":5}`: the end, with the number of groups in the head. Without this
  ///   message there is no backup.
  /// - `f`, with an error: the end of a failed stream. An error before the first message is an
  ///   ordinary response.
  ///
  /// The report comes with each group, so that it outlasts the node. Unless its `outcome` is
  /// `done`, a `g` has that (`warned`, `removed` or `failed`) and a `message`. A kind's group also
  /// has its `id`, and its overrides `size_max` and `write_rate_max`, if any.
  ///
  /// A client that reads slowly holds the node back. One that takes a minute for a mebibyte is
  /// disconnected.
  routes.add("POST", "/admin/v1/backup",
             streaming_route(saving, [running, views](const auto& body, const auto& send) {
               return stream_backup(*running, *views, body, send);
             }));
  /// GET /admin/v1/shard-counts
  /// Returns `{"apps":{"shop":16}}`, from this node's directory. `worker_apps` names those with
  /// workers, if any. `kinds` has the `version` of each kind, its `placement` if that is set, and
  /// `has_zones` if it must stay in certain zones.
  routes.add("GET", "/admin/v1/shard-counts", [views](const exchange_ptr& call, const auto&) {
    call->respond(list_shard_counts(*views));
  });
  /// POST /admin/v1/restore
  /// With `{"backup":"NAME","groups":["kv"],"replace":false,"optional":[]}`, begins a restore, and
  /// returns its status. `left_out` lists the `optional` groups that the cluster does not have.
  ///
  /// To restore shards, the body also needs `"apps":[{"name":"shop","shards":16,"version":1}]`.
  /// Worker apps are listed there with `"workers":true`, and `level` is that of the backup. Another
  /// shard count is rejected without `"reshard":true`. `"accounts":true` replaces
  /// [newer accounts](docs/how-to/backup.md#with-authentication) too. With the parameter
  /// `allows_failures=1`, a kind's group needs only a majority, and only that group fails if it has
  /// none.
  routes.add("POST", "/admin/v1/restore",
             aside([restorer](const auto& call, const auto&) { begin_restore(call, *restorer); }));
  /// GET /admin/v1/restore
  /// Returns the last `backup`, and under `verified` the `index` at which each `group` had its
  /// hash. It has these members where they apply:
  ///
  /// - `placed`: placement was enabled.
  /// - `with_kept_accounts`: the group whose newer accounts were kept. Its hash is not the
  ///   backup's.
  /// - `new_shards`: after a change of a shard count, each new `group` with its `records` and
  ///   `hash`.
  /// - `failed`, `warned`: each failed `group` of a kind with its `message`; the groups of kinds
  ///   with a voter that was down.
  routes.add("GET", "/admin/v1/restore", aside([restorer](const auto& call, const auto&) {
               call->respond(last_restore(*restorer));
             }));
  /// PUT /admin/v1/restore/backup
  /// Uploads the body as the backup's bytes from `offset`, in the state `receiving`. Returns
  /// `{"taken":true}`.
  routes.add("PUT", "/admin/v1/restore/backup", aside([restorer](const auto& call, const auto&) {
               const auto offset = number_in(call, "offset");
               if (!offset) {
                 return call->respond(invalid_argument("offset: missing or not a number"));
               }
               answer(call, restorer->take(*offset, call->request().body));
             }));
  /// POST /admin/v1/restore/commit
  /// Ends the upload, and returns `{"taken":true}`.
  routes.add("POST", "/admin/v1/restore/commit", aside([restorer](const auto& call, const auto&) {
               answer(call, restorer->commit());
             }));
  /// GET /health/restore
  /// Returns a restore's status: `state`, `backup`, `groups`, `restored` and `message`. `created`
  /// counts new groups of kinds. The route needs no authentication, because the restored accounts
  /// may no longer include the caller. With `--auth`, the `message` needs an administrator's token.
  ///
  /// `state` is `none`, `receiving`, `checking`, `restoring`, `done` or `failed`. With `none`,
  /// `backup` names the last restored backup, if any. With `restoring`, a `message` says what the
  /// node is waiting for.
  routes.add("GET", "/health/restore", [restorer](const exchange_ptr& call, const std::string&) {
    auto progress = restorer->progress();
    // The message may name a tenant.
    if (call->is_from_outsider() && !progress.why.empty()) {
      progress.why = "the cause is shown only with an administrator's token";
    }
    call->respond(json_answer(shown(progress)));
  });
  return [work, saving, rescuing, stop_erasure, stop_resharding, running] {
    saving->stop();
    rescuing->stop();
    work->stop();
    stop_erasure();
    stop_resharding();
    running->inside().end_backups();
  };
}

}  // namespace troupe::http
