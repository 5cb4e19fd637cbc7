#include "http/actors/run_listing.hpp"

#include <map>
#include <utility>

#include "durable/workflow/public_errors.hpp"

namespace troupe::http {
namespace {

response run_page_response(const char* name, nlohmann::ordered_json items, const run_page& page) {
  nlohmann::ordered_json next;
  if (!page.next.empty()) next = page.next;
  return json_answer({{name, std::move(items)}, {"next", std::move(next)}});
}

response describe_runs(const run_page& page, bool is_public) {
  const auto time = [](const std::optional<std::uint64_t>& ms) {
    return ms ? nlohmann::ordered_json(*ms) : nlohmann::ordered_json();
  };
  auto runs = nlohmann::ordered_json::array();
  for (const auto& run : page.runs) {
    runs.push_back(
        {{"key", run.key},
         {"phase", run.phase},
         {"version", run.version},
         {"error", is_public ? durable::public_run_error(run.phase, run.error) : run.error},
         {"started_ms", time(run.started_ms)},
         {"ended_ms", time(run.ended_ms)}});
  }
  return run_page_response("runs", std::move(runs), page);
}

response describe_run_counts(const run_page& page) {
  std::map<std::pair<std::uint32_t, std::string>, std::uint64_t> counted;
  for (const auto& run : page.runs) ++counted[{run.version, run.phase}];
  auto counts = nlohmann::ordered_json::array();
  for (const auto& [kind, count] : counted) {
    counts.push_back({{"version", kind.first}, {"phase", kind.second}, {"count", count}});
  }
  return run_page_response("counts", std::move(counts), page);
}

}  // namespace

void list_runs(const exchange_ptr& call, const app_ptr& app, const std::string& type,
               const read_parameters& given, bool is_public) {
  const auto wanted = given.query.values.find("runs");
  const bool is_list = wanted == "list";
  if (!is_list && wanted != "count") {
    return call->respond(invalid_argument("runs: is neither list nor count"));
  }
  auto known = run_filter_parameters();
  known.insert(known.end(), {"runs", "from", "consistency", "int64", "held"});
  if (is_list) known.emplace_back("limit");
  const auto query = read_only_these(call->request(), known);
  if (!query) return call->respond(query.error());
  auto filter = read_run_filter(type, *query);
  if (!filter) return call->respond(filter.error());
  if (const auto held = query->values.find("held")) {
    if (*held != "true") return call->respond(invalid_argument("held: is not true"));
    filter->is_held = true;
  }
  const auto limit = read_page_limit(*query);
  if (!limit) return call->respond(limit.error());
  search_runs(call, app,
              {*std::move(filter), std::string(query->values.find("from").value_or("")),
               is_list ? *limit : searched_runs_max, given.options},
              [call, is_list, is_public](const run_page& page) {
                call->respond(is_list ? describe_runs(page, is_public) : describe_run_counts(page));
              });
}

}  // namespace troupe::http
