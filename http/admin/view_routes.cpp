#include "http/admin/view_routes.hpp"

#include "backup/app_views.hpp"
#include "backup/rules/saved_layouts.hpp"
#include "codec/base64.hpp"
#include "http/admin/blocking_route.hpp"
#include "http/admin/group_batch.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

response list_shard_counts(const durable::app_views& views) {
  nlohmann::ordered_json body{{"apps", nlohmann::ordered_json::object()}};
  for (const auto& app : views.apps()) {
    if (app.is_kind()) {
      body["kinds"][app.name] = {{"version", app.version}};
      body["kinds"][app.name].update(nlohmann::ordered_json(groups::describe_layout(app)));
      continue;
    }
    body["apps"][app.name] = app.shard_count;
    if (app.has_workers) body["worker_apps"].push_back(app.name);
  }
  return json_answer(body);
}

response describe_view(const raft::expected<durable::app_view, error>& view) {
  if (!view) return answer_of(view.error());
  return json_answer({{"view", view->name},
                      {"nodes", groups::json_of(view->holders)},
                      {"version", view->version},
                      {"registered", view->is_registered},
                      {"held_ms", view->held.count()},
                      {"warning", view->warning}});
}

response pin_app(durable::app_views& views, const blocking_request& r) {
  parameters query;
  const bool is_best = query.add_form(r.query) && query.find("replicas") == "best";
  return describe_view(is_best ? views.pin_best_replicas(r.captured) : views.pin(r.captured));
}

/// A group's outcome is not an error of the request.
response export_groups(durable::app_views& views, const blocking_request& r) {
  constexpr std::uint64_t patience_ms_max = 60'000;
  const auto names = group_names_in(r.body);
  if (!names) return invalid_argument(names.error());
  const auto patience = parse_json(r.body).value("wait_ms", nlohmann::json(3'000U));
  if (!patience.is_number_unsigned() || patience > patience_ms_max) {
    return invalid_argument("wait_ms: must be a number from 0 to 60,000");
  }
  const auto exported = views.export_groups(*names, std::chrono::milliseconds(patience.get<int>()));
  if (!exported) return answer_of(exported.error());
  nlohmann::ordered_json body{{"view", exported->view},
                              {"nodes", nlohmann::ordered_json::array()},
                              {"directory_current", exported->is_directory_current},
                              {"groups", nlohmann::ordered_json::array()}};
  for (const auto& group : exported->groups) {
    auto parts = nlohmann::ordered_json::array();
    for (const auto& part : group.parts) parts.push_back(codec::to_base64(part));
    body["nodes"].push_back(group.holder.value());
    body["groups"].push_back({{"outcome", name_of(group.outcome)},
                              {"message", group.message},
                              {"parts", std::move(parts)}});
    if (!group.id.is_none()) body["groups"].back()["id"] = to_string(group.id);
  }
  return json_answer(body);
}

response send_view_part(const durable::app_views& views, const blocking_request& r) {
  parameters query;
  const bool is_form = query.add_form(r.query);
  const auto number = [&](std::string_view name, std::uint64_t least, std::uint64_t most) {
    const auto text = is_form ? query.find(name) : std::nullopt;
    return text ? parse_number(*text, least, most) : std::nullopt;
  };
  const auto holder = number("node", 1, UINT64_MAX);
  const auto shard = number("shard", 0, durable::shard_count_max - 1);
  const auto part = number("part", 0, UINT64_MAX);
  if (!holder || !shard || !part) return invalid_argument("node, shard, part: must be numbers");
  auto bytes =
      views.part(r.captured, raft::node_id{*holder}, static_cast<std::uint32_t>(*shard), *part);
  return bytes ? response{200, *std::move(bytes), "application/octet-stream", {}}
               : answer_of(bytes.error());
}

}  // namespace

void add_view_routes(router& routes, const std::shared_ptr<durable::app_views>& views,
                     const std::shared_ptr<actors::blocking_work>& work) {
  constexpr const char* path = "/admin/v1/views/{view}";
  routes.add("GET", "/admin/v1/shard-counts", [views](const exchange_ptr& call, const auto&) {
    call->respond(list_shard_counts(*views));
  });
  routes.add("POST", "/admin/v1/apps/{app}/views",
             blocking_route(work, [views](const auto& r) { return pin_app(*views, r); }));
  routes.add("POST", "/admin/v1/groups/{group}/views", blocking_route(work, [views](const auto& r) {
               return describe_view(views->pin_group(r.captured));
             }));
  routes.add("POST", "/admin/v1/views",
             blocking_route(work, [views](const auto& r) { return export_groups(*views, r); }));
  routes.add("GET", path,
             blocking_route(work, [views](const auto& r) { return send_view_part(*views, r); }));
  routes.add("PUT", path, blocking_route(work, [views](const auto& r) {
               views->keep(r.captured);
               return json_answer({{"kept", true}});
             }));
  routes.add("DELETE", path, blocking_route(work, [views](const auto& r) {
               views->drop(r.captured);
               return json_answer({{"withdrawn", true}});
             }));
}

}  // namespace troupe::http
