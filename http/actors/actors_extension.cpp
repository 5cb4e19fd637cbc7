#include "http/actors/actors_extension.hpp"

#include "http/access/end_user_token.hpp"
#include "http/access/guard.hpp"
#include "http/access/token_scope.hpp"
#include "http/actors/actor_calls.hpp"
#include "http/actors/actor_events.hpp"
#include "http/actors/actor_listing.hpp"
#include "http/actors/app_administration.hpp"
#include "http/actors/app_document.hpp"
#include "http/actors/app_metrics.hpp"
#include "http/actors/call_batch.hpp"
#include "http/actors/tenant_choice.hpp"
#include "http/actors/token_issuing.hpp"
#include "http/wire/request_notes.hpp"
#include "http/wire/request_subject.hpp"

namespace troupe::http {

namespace {

response no_actor_route(const request& r) {
  constexpr std::size_t shown_bytes_max = 512;
  return answer_of(404, "not_found",
                   "no route matches " + std::string(r.path.substr(0, shown_bytes_max)) +
                       "; a call is POST /actors/v1/{app}/{type}/{key}/{name}, with any '/' in "
                       "the key written as %2F");
}

response wrong_actor_method(const request& r, const char* allowed) {
  auto out = answer_of(405, "method_not_allowed",
                       std::string(r.method) + " is not allowed; use " + allowed);
  out.headers.emplace_back("Allow", allowed);
  return out;
}

/// The shard whose schema the request needs.
std::uint32_t shard_for(const durable::hosted_app& app, const actor_path& path) {
  return path.segments > 2 ? app.shard_of(path.actor) : 0;
}

void serve_actor_request(const guard& door, const exchange_ptr& call, const app_ptr& app,
                         const actor_path& path) {
  const auto& r = call->request();
  if (r.method == "POST" && path.segments == 4) return call_actor(call, app, path, door);
  if (app->definition().has_workers && !door.confirm(call, actor_need_of(r, path, app.get()))) {
    return;
  }
  if (path.is_of_tokens()) {
    if (r.method == "POST") return issue_end_user_token(call, app, door);
    return call->respond(wrong_actor_method(r, "POST"));
  }
  if (r.method == "POST") return call->respond(wrong_actor_method(r, "GET, HEAD"));
  if (path.is_openapi()) return serve_openapi_document(call, app);
  if (path.segments == 2) return list_actors(call, app, path, door);
  if (path.segments == 3) return inspect_actor(call, app, path);
  if (path.name != "events") return call->respond(wrong_actor_method(r, "POST"));
  watch_actor(call, app, path, door);
}

access_need first_need_of(const app_source& apps, const request& r, const actor_path& path) {
  const auto app = apps.find(path.app);
  // Which permission a request needs depends on the schema, and a node may have to fetch that of
  // a worker app. So it first admits any user, and confirms the permission later.
  if (app && app->definition().has_workers) return need_of_any_caller(mode_of(r.method));
  return actor_need_of(r, path, app.get());
}

/// `counted` and `connection` are the call, or null. The calls of a batch share the slot of its
/// connection.
void route_actor_request(const app_source& apps, const guard& door, const exchange_ptr& call,
                         const std::optional<actor_path>& path, counts_twice* counted,
                         takes_slot_in_route* connection) {
  // `group` is a tenant's, or else empty.
  const auto take_slot_for = [connection](std::string_view group) {
    return connection == nullptr || connection->take_slot_for(group);
  };
  const auto& r = call->request();
  if (!path) return call->respond(no_actor_route(r));
  if (call->end_user() && scope_of_token(call->end_user()->app).app != path->app) {
    return call->respond(answer_of(403, "forbidden", "the token is for another app"));
  }
  if (path->has_unused_key) {
    return call->respond(invalid_argument("key: needs '-' in place of the key in the path"));
  }
  const auto whole = apps.find(path->app);
  if (!whole) {
    if (take_slot_for({})) respond_without_app(apps, call, path->app);
    return;
  }
  if (counted != nullptr && r.method == "POST" && !path->is_of_tokens()) {
    counted->also_count_in(apps.tallies->of(whole));
  }
  auto chosen = tenant_for_path(whole, r, *path);
  if (chosen && call->end_user()) chosen = tenant_for_token(*chosen, call->end_user()->app);
  if (!chosen) return call->respond(chosen.error());
  const auto app = *std::move(chosen);
  if (!take_slot_for(app->tenant_name().empty() ? std::string() : app->group_of(0))) return;
  const auto shard = shard_for(*app, *path);
  if (app->knows_schema(shard)) return serve_actor_request(door, call, app, *path);
  app->fetch_schema(shard, schema_timeout(r), [&door, call, app, path = *path](const error& why) {
    if (why.code != error_code::ok) return call->respond(answer_of(why));
    call->post([&door, call, app, path] { serve_actor_request(door, call, app, path); });
  });
}

/// The batch was admitted for any user.
void route_batched_call(const app_source& apps, const guard& door, const exchange_ptr& call,
                        counts_twice& counted) {
  const auto& r = call->request();
  const auto path = parse_actor_path(r);
  if (!path || path->segments != 4) return call->respond(no_actor_route(r));
  const bool is_checked = door.is_enabled() || call->end_user();
  if (is_checked && !door.confirm(call, first_need_of(apps, r, *path))) return;
  route_actor_request(apps, door, call, path, &counted, nullptr);
}

response app_names_response(const app_source& apps, const request& r) {
  parameters query;
  if (const auto name = query.add_form(r.query) ? query.find("leads") : std::nullopt) {
    const auto app = apps.find(std::string(*name));
    return json_answer({{"leads", app && app->leads_a_shard()}});
  }
  std::vector<std::string> names;
  for (const auto& app : apps.all()) names.push_back(app->definition().name);
  return json_answer({{"apps", names}});
}

}  // namespace

void respond_without_app(const app_source& apps, const exchange_ptr& call,
                         const std::string& name) {
  apps.explain_missing(name, [call](const error& why) { call->respond(answer_of(why)); });
}

extension actors_extension(const app_source& apps) {
  extension added;
  added.add_routes = [apps](router& routes, const guard& door) {
    // The router would decode %2F in a key before the path is split, so the handler parses it.
    for (const auto* method : {"GET", "POST"}) {
      routes.add(method, std::string(actors_prefix) + "{path...}",
                 [apps, &door](const exchange_ptr& call, const std::string&) {
                   route_actor_request(apps, door, call, parse_actor_path(call->request()),
                                       dynamic_cast<counts_twice*>(call.get()),
                                       dynamic_cast<takes_slot_in_route*>(call.get()));
                 });
    }
    const auto source = std::make_shared<const app_source>(apps);
    routes.add("POST", std::string(actors_root), [source, &door](const auto& whole, const auto&) {
      serve_batch(whole, [source, &door](const exchange_ptr& call, counts_twice& counted) {
        route_batched_call(*source, door, call, counted);
      });
    });
    routes.add("GET", std::string(actors_root), [apps](const exchange_ptr& call, const auto&) {
      call->respond(app_names_response(apps, call->request()));
    });
    add_app_routes(routes, apps);
  };
  added.need_of = [apps](const request& r) -> std::optional<access_need> {
    if (r.path == actors_root && r.method == "POST") return need_of_any_caller(access_mode::write);
    if (r.path == actors_root) return access_need{access_class::signed_in, mode_of(r.method)};
    const auto path = parse_actor_path(r);
    if (!path) return std::nullopt;
    return first_need_of(apps, r, *path);
  };
  added.add_metrics = [apps](const node_status& node, std::vector<prometheus::MetricFamily>& all) {
    add_app_metrics(apps.all(), node, all);
  };
  added.drain = [apps] {
    for (const auto& app : apps.all()) app->release_polls();
  };
  return added;
}

}  // namespace troupe::http
