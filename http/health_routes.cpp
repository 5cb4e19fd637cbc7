// Liveness and readiness, docs/specification/administration.md.
#include "http/admin/kind_sums.hpp"
#include "http/public_readiness.hpp"
#include "http/routes.hpp"
#include "http/wire/json_answer.hpp"

namespace troupe::http {

namespace {

/// Readiness needs no authentication, and a problem's own message may quote data or paths.
std::string_view public_summary(problem_kind kind) {
  switch (kind) {
    case problem_kind::not_founded:
      return "waits until every node has its processor";
    case problem_kind::conflict:
      return "stopped: another node contradicts its log";
    case problem_kind::diverged:
      return "its data differs from the majority's";
    case problem_kind::no_majority:
      return "stopped: the replicas differ and no majority agrees";
    case problem_kind::replies_differ:
      return "the replicas return different responses";
    case problem_kind::data_differs:
      return "the replicas hold different data";
    case problem_kind::suspended:
      return "suspended: applying an entry crashed the process";
    case problem_kind::stuck:
      return "the processor does not respond";
    case problem_kind::unsupported_version:
      return "the processor does not support the active version";
    case problem_kind::faulty_query:
      return "an actor's query crashed or hung";
    case problem_kind::out_of_memory:
      return "a command keeps running out of memory";
    case problem_kind::unregistered:
      break;
  }
  return "stored, but no processor is registered for it";
}

nlohmann::ordered_json public_problems(const node_status& node) {
  auto all = nlohmann::ordered_json::array();
  const auto add = [&all](const group_status& g) {
    for (const auto& problem : g.problems) {
      std::string message(public_summary(problem.kind));
      if (!problem.index.is_none()) message += " (entry " + to_string(problem.index) + ")";
      all.push_back(
          {{"group", g.name}, {"kind", troupe::name_of(problem.kind)}, {"message", message}});
    }
  };
  for (const auto& g : node.groups) add(g);
  for (const auto& g : node.unregistered) add(g.stored);
  return all;
}

response readiness_answer(const std::vector<std::string>& reasons, const node_status& node) {
  nlohmann::ordered_json body{{"status", reasons.empty() ? "ready" : "not_ready"}};
  if (!reasons.empty()) body["reasons"] = reasons;
  if (auto problems = public_problems(node); !problems.empty()) {
    body["problems"] = std::move(problems);
  }
  return json_answer(reasons.empty() ? 200 : 503, body);
}

}  // namespace

void add_health_routes(router& routes, const view_ptr& view, const extensions_ptr& extensions) {
  // That this answers at all is the news: the process runs and its I/O threads are free.
  routes.add("GET", "/health/live", [](const exchange_ptr& call, const std::string&) {
    call->respond(json_answer(200, {{"status", "live"}}));
  });
  routes.add(
      "GET", "/health/ready", [view, extensions](const exchange_ptr& call, const std::string&) {
        view->readiness([view, call, extensions](std::vector<std::string> of_groups) {
          call->post([view, call, extensions, reasons = std::move(of_groups)]() mutable {
            for (const auto& e : *extensions) {
              if (e.check_readiness) e.check_readiness(reasons);
            }
            if (call->is_from_outsider()) reasons = without_group_keys(std::move(reasons));
            view->status([call, reasons](node_status node) {
              call->is_from_outsider() ? drop_groups_of_kinds(node) : drop_ordinary_groups(node);
              call->post(
                  [call, answer = readiness_answer(reasons, node)] { call->respond(answer); });
            });
          });
        });
      });
}

}  // namespace troupe::http
