#include "http/admin/rescue_routes.hpp"

#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"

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

response rescue_answer(const rescue_result& view) {
  if (!view) return answer_of(view.error());
  const auto numbers = [](const std::vector<raft::node_id>& nodes) {
    auto all = nlohmann::ordered_json::array();
    for (const auto id : nodes) all.push_back(id.value());
    return all;
  };
  return json_answer({{"node", view->self.value()},
                      {"quorum", quorum_name(view->quorum)},
                      {"last_index", view->last_index.value()},
                      {"last_term", view->last_term.value()},
                      {"reached", numbers(view->reached)},
                      {"lost", numbers(view->lost)},
                      {"copy", view->is_copy},
                      {"plan", view->plan}});
}

/// Empty if the body names no plan.
std::string rescue_plan_in(std::string_view body) {
  const auto read = parse_json(body);
  const bool fits = read.is_object() && read.contains("plan") && read["plan"].is_string();
  return fits ? read["plan"].get<std::string>() : std::string{};
}

}  // namespace

void add_rescue_routes(router& routes, const std::shared_ptr<node>& running) {
  constexpr const char* path = "/admin/v1/groups/{group}/rescue";
  const auto ask = [running](const exchange_ptr& call, const std::string& group, std::string plan) {
    rescue(*running, group, std::move(plan),
           [call](const rescue_result& view) { call->respond(rescue_answer(view)); });
  };
  routes.add("GET", path,
             [ask](const exchange_ptr& call, const std::string& group) { ask(call, group, {}); });
  routes.add("POST", path, [ask](const exchange_ptr& call, const std::string& group) {
    auto plan = rescue_plan_in(call->request().body);
    if (plan.empty()) {
      return call->respond(invalid_argument("body: must be {\"plan\":\"…\"}, as GET shows it"));
    }
    ask(call, group, std::move(plan));
  });
}

}  // namespace troupe::http
