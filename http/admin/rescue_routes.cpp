#include "http/admin/rescue_routes.hpp"

#include <algorithm>

#include "backup/cluster_rescue.hpp"
#include "backup/rules/backup_contents.hpp"
#include "cluster/placement/wording.hpp"
#include "http/admin/blocking_route.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

const char* quorum_name(quorum_state quorum) {
  switch (quorum) {
    case quorum_state::present:
      return "present";
    case quorum_state::fading:
      return "fading";
    case quorum_state::lost:
      return "lost";
    case quorum_state::outside:
      break;
  }
  return "outside";
}

nlohmann::ordered_json describe_rescue_view(const rescue_view& view) {
  return {{"node", view.self.value()},
          {"quorum", quorum_name(view.quorum)},
          {"last_index", view.last_index.value()},
          {"last_term", view.last_term.value()},
          {"reached", groups::json_of(view.reached)},
          {"lost", groups::json_of(view.lost)},
          {"copy", view.is_copy},
          {"plan", view.plan}};
}

response rescue_answer(const rescue_result& view) {
  return view ? json_answer(describe_rescue_view(*view)) : answer_of(view.error());
}

response list_survivors(const groups::cluster_rescue& rescuer, const blocking_request& r) {
  parameters query;
  if (!query.add_form(r.query)) return invalid_argument("the query string is malformed");
  const auto page = rescuer.survivors_after(std::string(query.find("after").value_or("")));
  auto shown = nlohmann::ordered_json::array();
  for (const auto& [group, view, trouble] : page) {
    auto& each = shown.emplace_back(describe_rescue_view(view));
    each["group"] = group;
    each["applied"] = view.applied.value();
    if (!trouble.empty()) each["trouble"] = trouble;
  }
  return json_answer({{"groups", std::move(shown)}});
}

response rescue_batch(groups::cluster_rescue& rescuer, std::string_view body) {
  const auto read = parse_json(body);
  const auto plans = read.is_object() ? read.value("plans", nlohmann::json()) : nlohmann::json();
  const auto is_plan = [](const nlohmann::json& plan) { return plan.is_string() && plan != ""; };
  if (!plans.is_object() || plans.size() > groups::groups_per_batch ||
      !std::all_of(plans.begin(), plans.end(), is_plan)) {
    return invalid_argument(R"(body: must be {"plans":{"GROUP":"…"}}, with at most 256 groups)");
  }
  const auto refused = rescuer.rescue_groups(plans.get<groups::text_by_group>());
  return refused ? json_answer({{"committed", true}, {"refused", *refused}})
                 : answer_of(refused.error());
}

/// Empty if the body names no plan.
std::string rescue_plan_in(std::string_view body) {
  const auto read = parse_json(body);
  const bool fits = read.is_object() && read.contains("plan") && read["plan"].is_string();
  return fits ? read["plan"].get<std::string>() : std::string{};
}

response survey_answer(groups::cluster_rescue& rescuer) {
  const auto survey = rescuer.survey();
  if (!survey) return answer_of(survey.error());
  const auto nodes_by_name = [](const auto& all) {
    auto shown = nlohmann::json::object();
    for (const auto& [name, group] : all) shown[name] = groups::json_of(group.nodes);
    return shown;
  };
  auto without_survivors = nlohmann::json::object();
  for (const auto& [name, nodes] : survey->remains.without_survivors) {
    without_survivors[name] = groups::json_of(nodes);
  }
  return json_answer({{"placement", name_of(survey->mode)},
                      {"reached", groups::json_of(survey->reached)},
                      {"given_up", groups::json_of(survey->given_up)},
                      {"groups", nodes_by_name(survey->remains.known)},
                      {"unknown", nodes_by_name(survey->remains.unknown)},
                      {"without_survivors", without_survivors}});
}

response take_rescue_step(groups::cluster_rescue& rescuer, const std::string& step,
                          std::string_view body) {
  groups::rescue_choices chosen;
  try {
    const auto read = parse_json(body);
    chosen = {groups::nodes_in(read.at("lost")), read.value("adopt", std::vector<std::string>{}),
              read.value("recreate", std::vector<std::string>{})};
  } catch (const nlohmann::json::exception&) {
    return invalid_argument(R"(body: must be {"lost":[2,3],"adopt":["…"],"recreate":["…"]})");
  }
  if (step == "remove") {
    const auto left = rescuer.remove(chosen.lost);
    return left ? json_answer({{"in_use", groups::json_of(*left)}}) : answer_of(left.error());
  }
  if (step != "pause" && step != "reset") {
    return invalid_argument("step: must be pause, reset or remove");
  }
  const auto why = step == "pause" ? rescuer.give_up(chosen.lost) : rescuer.reset_placement(chosen);
  return why.code == error_code::ok ? json_answer({{"committed", true}}) : answer_of(why);
}

}  // namespace

void add_rescue_routes(router& routes, const std::shared_ptr<node>& running,
                       const std::shared_ptr<groups::cluster_rescue>& rescuer,
                       const std::shared_ptr<actors::blocking_work>& work) {
  constexpr const char* path = "/admin/v1/groups/{group}/rescue";
  routes.add("GET", path, [running](const exchange_ptr& call, const std::string& group) {
    rescue(*running, group, {},
           [call](const rescue_result& view) { call->respond(rescue_answer(view)); });
  });
  routes.add("POST", path, blocking_route(work, [rescuer](const blocking_request& r) {
               const auto plan = rescue_plan_in(r.body);
               if (plan.empty()) {
                 return invalid_argument("body: must be {\"plan\":\"…\"}, as GET shows it");
               }
               return rescue_answer(rescuer->rescue_group(r.captured, plan));
             }));
  routes.add("GET", "/admin/v1/rescue", blocking_route(work, [rescuer](const blocking_request&) {
               return survey_answer(*rescuer);
             }));
  routes.add("GET", "/admin/v1/survivors", blocking_route(work, [rescuer](const auto& r) {
               return list_survivors(*rescuer, r);
             }));
  routes.add("POST", "/admin/v1/survivors", blocking_route(work, [rescuer](const auto& r) {
               return rescue_batch(*rescuer, r.body);
             }));
  routes.add("POST", "/admin/v1/rescue/{step}",
             blocking_route(work, [rescuer](const blocking_request& r) {
               return take_rescue_step(*rescuer, r.captured, r.body);
             }));
}

}  // namespace troupe::http
