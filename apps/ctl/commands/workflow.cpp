// troupectl workflow: lists, shows, starts, signals, cancels and resumes the runs of a workflow.
#include <iostream>

#include "apps/ctl/actor_requests.hpp"
#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

raft::expected<json, failure> send_to_run(session& s, actor_arguments given, std::string name,
                                          std::string message = {}) {
  given.name = std::move(name);
  given.message = std::move(message);
  return send_to_actor(s, given);
}

/// The given workflow type, or all of the app's if none is given.
raft::expected<std::vector<std::string>, failure> find_workflows(session& s,
                                                                 const actor_arguments& given) {
  const auto target = "/actors/v1/" + http::percent_encode(given.app) + "/openapi.json";
  const auto document = send_for_values(s, {"GET", target, {}, {}, true});
  if (!document) return raft::unexpected<failure>(document.error());
  constexpr std::string_view status = "/{key}/status";
  std::vector<std::string> types;
  for (const auto& [path, operations] : document->at("paths").items()) {
    if (!path.ends_with(status) || !operations.at("post").contains("x-troupe-workflow")) continue;
    const auto rest = path.substr(0, path.size() - status.size());
    auto type = rest.substr(rest.rfind('/') + 1);
    if (given.type.empty() || type == given.type) types.push_back(std::move(type));
  }
  if (!types.empty()) return types;
  return raft::unexpected<failure>(
      {exit_refused, "app " + given.app + " has no workflow " + printable(given.type)});
}

/// Before a command, so that an ordinary actor with a handler of the same name never gets it.
outcome require_workflow(session& s, const actor_arguments& given) {
  const auto types = find_workflows(s, given);
  if (!types) return raft::unexpected<failure>(types.error());
  return {};
}

outcome list_runs(session& s, const actor_arguments& given) {
  const auto types = find_workflows(s, given);
  if (!types) return raft::unexpected<failure>(types.error());
  auto wanted = given;
  wanted.wants_states = true;
  auto runs = json::array();
  const bool shows_types = given.type.empty();
  table lines({shows_types ? "TYPE/KEY" : "KEY", "PHASE", "VERSION", "ERROR"});
  const auto add = [&](const json& key, const json& state) {
    --wanted.limit;
    json run{{"key", key}};
    if (shows_types) run["type"] = wanted.type;
    for (const auto* field : {"phase", "version", "error"}) {
      run[field] = state.is_object() ? state.value(field, json()) : json();
    }
    if (s.output == output_format::json) return runs.push_back(std::move(run));
    lines.add({printable((shows_types ? wanted.type + '/' : "") + cell(key)), cell(run["phase"]),
               cell(run["version"]), printable(cell(run["error"]), 80)});
  };
  for (const auto& type : *types) {
    if (wanted.limit == 0) break;
    wanted.type = type;
    if (auto listed = visit_actors(s, wanted, add); !listed) return listed;
  }
  if (s.output == output_format::json) return report(s, {{"runs", std::move(runs)}}, {});
  lines.print(std::cout);
  return {};
}

/// Such as "effect reserve" or "call hold of seat/a1".
std::string step_cell(const json& step) {
  auto text = cell(step.at("kind"));
  if (step.at("name") != "") text += ' ' + cell(step.at("name"));
  if (step.at("target") != "") text += " of " + cell(step.at("target"));
  return printable(text, 60);
}

std::string step_duration_cell(const json& step) {
  if (step.at("ended_ms").is_null()) return "-";
  const auto ms =
      step.at("ended_ms").get<std::int64_t>() - step.at("started_ms").get<std::int64_t>();
  return ms < 10'000 ? std::to_string(ms) + " ms" : std::to_string(ms / 1'000) + " s";
}

void print_run(const json& run) {
  std::cout << "phase: " << cell(run.at("phase"))
            << (run.at("cancel_requested").get<bool>() ? ", cancellation requested" : "")
            << "\nversion: " << cell(run.at("version"))
            << "\ninput: " << printable(cell(run.at("input"))) << '\n';
  if (!run.at("result").is_null()) {
    std::cout << "result: " << printable(run.at("result").dump()) << '\n';
  }
  if (run.at("error") != "") std::cout << "error: " << printable(cell(run.at("error"))) << '\n';
  for (const auto& step : run.at("waiting_for")) {
    std::cout << "waiting for: " << step_cell(step)
              << (step.at("due_ms").is_null() ? "" : " until " + utc_cell(step.at("due_ms")))
              << '\n';
  }
  if (run.at("steps").empty()) return;
  table lines({"STEP", "WHAT", "STATE", "STARTED", "TOOK", "RESULT"});
  for (const auto& step : run.at("steps")) {
    lines.add({cell(step.at("number")), step_cell(step), cell(step.at("state")),
               utc_cell(step.at("started_ms")), step_duration_cell(step),
               printable(cell(step.at(step.at("error") == "" ? "result" : "error")), 60)});
  }
  std::cout << '\n';
  lines.print(std::cout);
}

outcome show_run(session& s, const actor_arguments& given) {
  if (auto found = require_workflow(s, given); !found) return found;
  auto run = send_to_run(s, given, "status");
  if (!run) return raft::unexpected<failure>(run.error());
  if (run->at("phase") == "") {
    return raft::unexpected<failure>(
        {exit_refused, "there is no run " + printable(given.type + '/' + given.key)});
  }
  auto& steps = (*run)["steps"] = json::array();
  for (json from = 1; !from.is_null();) {
    const auto page = send_to_run(s, given, "steps", json{{"from", from}}.dump());
    if (!page) return raft::unexpected<failure>(page.error());
    (*run)["input"] = page->at("input");
    steps.insert(steps.end(), page->at("steps").begin(), page->at("steps").end());
    from = page->at("next");
  }
  if (s.output == output_format::json) return report(s, *run, {});
  print_run(*run);
  return {};
}

/// The phase alone does not show that a signal or a cancellation has arrived.
std::string confirmation_of(const std::string& command) {
  if (command == "start" || command == "resume") return {};
  return command == "cancel" ? "requested cancellation; " : "sent signal " + command + "; ";
}

/// Prints the phase afterwards, because a resumed run may be stuck again at once.
outcome command_run(session& s, const actor_arguments& given) {
  if (auto found = require_workflow(s, given); !found) return found;
  if (const auto sent = send_to_actor(s, given); !sent) {
    return raft::unexpected<failure>(sent.error());
  }
  const auto run = given.type + '/' + given.key;
  const auto status = send_to_run(s, given, "status");
  if (!status) return report(s, json(), printable(run + " has accepted " + given.name));
  const auto why = status->at("error") == "" ? "" : ": " + cell(status->at("error"));
  const auto phase = run + " is " + cell(status->at("phase")) + why;
  return report(s, *status, printable(confirmation_of(given.name) + phase));
}

}  // namespace

void add_workflow_commands(CLI::App& app, command& selected) {
  auto* workflow =
      app.add_subcommand("workflow", "inspect and control workflow runs")->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, decltype(&show_run) run) {
    const auto [added, given] = add_command(*workflow, name, help, selected, run);
    add_address_arguments(*added, *given, run != list_runs);
    given->name = name;
    if (run == command_run) add_idempotency_option(*added, *given);
    return std::pair{added, given};
  };

  const auto list = add("list", "list the runs of a workflow", list_runs);
  list.first->get_option("type")->required(false)->description("the workflow (default: all)");
  add_list_options(*list.first, *list.second);
  const auto set_phase = [given = list.second](const std::string& phase) {
    given->conditions = {"phase=" + phase};
  };
  list.first->add_option_function<std::string>("--phase", set_phase, "only runs in this phase")
      ->check(CLI::IsMember({"running", "stuck", "completed", "failed"}));

  add("show", "show a run's status and steps", show_run);
  const auto [start, started] = add("start", "start a run", command_run);
  start->add_option("message", started->message, "its input as JSON; - reads stdin (default {})");
  const auto [signal, signalled] = add("signal", "send a signal to a run", command_run);
  signal->add_option("name", signalled->name, "the signal")->required();
  signal->add_option("message", signalled->message,
                     "its fields as JSON; - reads stdin (default {})");
  add("cancel", "cancel a run, which may then compensate", command_run);
  add("resume", "retry a stuck run", command_run);
}

}  // namespace troupe::apps
