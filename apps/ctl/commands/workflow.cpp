// troupectl workflow: lists, counts, shows, exports, starts, signals and repairs runs of workflows.
#include <algorithm>
#include <iostream>
#include <map>
#include <tuple>

#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/run_export.hpp"
#include "apps/ctl/run_selection.hpp"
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

/// Before a command, so that an ordinary actor with a handler of the same name never gets it.
outcome require_workflow(session& s, const actor_arguments& given) {
  const auto types = find_workflows(s, given);
  if (!types) return raft::unexpected<failure>(types.error());
  return {};
}

std::string page_limit_query(std::uint64_t left, std::uint64_t page_max) {
  return "&limit=" + std::to_string(std::min(left, page_max));
}

/// Calls `each` with a run's key, and its phase, version and error. It must count down the limit.
outcome visit_runs(session& s, run_arguments& wanted, bool needs_times, const actor_visitor& each) {
  if (!needs_times) {  // the runs' states have all the rest
    wanted.wants_states = true;
    if (!wanted.filter.empty()) wanted.conditions = {"phase=" + wanted.filter.at("phase")};
    return visit_actors(s, wanted, each);
  }
  const auto target = [&] {
    return wanted.type_target() + "?runs=list" + wanted.filter_query() +
           page_limit_query(wanted.limit, 1'000);
  };
  return visit_run_pages(s, "GET", target, [&](const json& page) {
    for (const auto& run : page.at("runs")) each(run.at("key"), run);
    return wanted.limit > 0;
  });
}

outcome list_runs(session& s, const run_arguments& given) {
  const auto types = find_workflows(s, given);
  if (!types) return raft::unexpected<failure>(types.error());
  auto wanted = given;
  auto runs = json::array();
  const bool shows_types = given.type.empty();
  const bool shows_times = given.filter.size() > given.filter.count("phase");
  std::vector<std::string> heads{shows_types ? "TYPE/KEY" : "KEY", "PHASE", "VERSION", "ERROR"};
  if (shows_times) heads.insert(heads.end() - 1, "STARTED");
  table lines(heads);
  const auto add = [&](const json& key, const json& state) {
    --wanted.limit;
    auto run = shows_times ? state : json{{"key", key}};
    if (shows_types) run["type"] = wanted.type;
    for (const auto* field : {"phase", "version", "error"}) {
      run[field] = state.is_object() ? state.value(field, json()) : json();
    }
    if (s.output == output_format::json) return runs.push_back(std::move(run));
    std::vector<std::string> cells{printable((shows_types ? wanted.type + '/' : "") + cell(key)),
                                   cell(run["phase"]), cell(run["version"])};
    if (shows_times) {
      cells.push_back(run["started_ms"].is_null() ? "-" : utc_cell(run["started_ms"]));
    }
    cells.push_back(first_line(cell(run["error"]), 80));
    lines.add(std::move(cells));
  };
  for (const auto& type : *types) {
    if (wanted.limit == 0) break;
    wanted.type = type;
    if (auto listed = visit_runs(s, wanted, shows_times, add); !listed) return listed;
  }
  if (s.output == output_format::json) return report(s, {{"runs", std::move(runs)}}, {});
  lines.print(std::cout);
  return {};
}

outcome count_runs(session& s, const run_arguments& given) {
  const auto types = find_workflows(s, given);
  if (!types) return raft::unexpected<failure>(types.error());
  std::map<std::tuple<std::string, std::uint32_t, std::string>, std::uint64_t> counted;
  auto wanted = given;
  const auto target = [&] { return wanted.type_target() + "?runs=count" + given.filter_query(); };
  const auto add = [&](const json& page) {
    for (const auto& one : page.at("counts")) {
      counted[{wanted.type, one.at("version").get<std::uint32_t>(), cell(one.at("phase"))}] +=
          one.at("count").get<std::uint64_t>();
    }
    return true;
  };
  for (const auto& type : *types) {
    wanted.type = type;
    if (auto done = visit_run_pages(s, "GET", target, add); !done) return done;
  }
  auto counts = json::array();
  table lines({"TYPE", "VERSION", "PHASE", "RUNS"});
  for (const auto& [kind, count] : counted) {
    const auto& [type, version, phase] = kind;
    counts.push_back({{"type", type}, {"version", version}, {"phase", phase}, {"count", count}});
    lines.add({type, std::to_string(version), printable(phase), std::to_string(count)});
  }
  if (s.output == output_format::json) return report(s, {{"counts", std::move(counts)}}, {});
  lines.print(std::cout);
  return {};
}

outcome list_run_versions(session& s, const run_arguments& given) {
  const auto all = send_for_json(s, {"GET", "/admin/v1/apps", {}, {}});
  if (!all) return raft::unexpected<failure>(all.error());
  const auto& apps = all->at("apps");
  const auto app = std::find_if(apps.begin(), apps.end(),
                                [&](const json& one) { return one.at("name") == given.app; });
  if (app == apps.end()) {
    return raft::unexpected<failure>({exit_refused, "there is no app " + printable(given.app)});
  }
  // Too low a count would suggest that a version's workers can be stopped.
  if (!app->at("problem").is_null()) {
    return raft::unexpected<failure>(
        {exit_refused, "cannot count the runs: " + printable(cell(app->at("problem")))});
  }
  auto versions = app->value("workflow_runs", json::array());
  table lines({"VERSION", "RUNNING", "STUCK", "WORKERS"});
  for (auto& one : versions) {
    one["active"] = one.at("version") == app->at("version");
    one["workers"] = nullptr;
    if (const auto workers = app->find("workers"); workers != app->end()) {
      one["workers"] = std::count_if(workers->begin(), workers->end(), [&](const json& worker) {
        return worker.at("version") == one.at("version");
      });
    }
    lines.add({cell(one.at("version")) + (one.at("active") == true ? " (active)" : ""),
               cell(one.at("running")), cell(one.at("stuck")), cell(one.at("workers"))});
  }
  if (s.output == output_format::json) return report(s, {{"versions", std::move(versions)}}, {});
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
  constexpr std::size_t outcome_columns_max = 60;
  std::cout << "phase: " << cell(run.at("phase"))
            << (run.at("cancel_requested").get<bool>() ? ", cancellation requested" : "")
            << (run.value("undone", false) ? ", undone" : "")
            << "\nversion: " << cell(run.at("version"))
            << "\ninput: " << printable(cell(run.at("input"))) << '\n';
  if (const auto pause = run.value("pause", json()); !pause.is_null()) {
    std::cout << "paused: " << printable(cell(pause.at("reason"))) << ", since "
              << utc_cell(pause.at("since_ms")) << '\n';
  }
  if (!run.at("result").is_null()) {
    std::cout << "result: " << printable(run.at("result").dump()) << '\n';
  }
  if (!run.value("progress", json()).is_null()) {
    std::cout << "progress: " << printable(run.at("progress").dump()) << '\n';
  }
  if (run.at("error") != "") {
    std::cout << "error: " << indented_lines(cell(run.at("error"))) << '\n';
  }
  for (const auto& step : run.at("waiting_for")) {
    if (run.at("phase") != "running") {
      std::cout << (run.at("phase") == "stuck" ? "resume" : "retry") << " repeats: step "
                << step.at("number") << " (" << step_cell(step) << ")\n";
      continue;
    }
    std::cout << "waiting for: " << step_cell(step)
              << (step.at("due_ms").is_null() ? "" : " until " + utc_cell(step.at("due_ms")))
              << '\n';
  }
  for (const auto& step : run.at("steps")) {
    // The table has only the start of an error.
    const auto why = step.at("error").get<std::string>();
    const bool is_whole = first_line(why, outcome_columns_max) == printable(why);
    if (why.empty() || (is_whole && step.at("state") != "pending")) continue;
    std::cout << "step " << step.at("number") << " (" << step_cell(step)
              << "): " << indented_lines(why) << '\n';
  }
  if (run.at("steps").empty()) return;
  table lines({"STEP", "WHAT", "STATE", "STARTED", "TOOK", "RESULT"});
  for (const auto& step : run.at("steps")) {
    lines.add({cell(step.at("number")), step_cell(step), cell(step.at("state")),
               utc_cell(step.at("started_ms")), step_duration_cell(step),
               first_line(cell(step.at(step.at("error") == "" ? "result" : "error")),
                          outcome_columns_max)});
  }
  std::cout << '\n';
  lines.print(std::cout);
}

/// For an inspected actor: the parameter that names its tenant, after `mark`, or else nothing.
std::string tenant_query(char mark, const json& actor) {
  return actor.contains("tenant") ? mark + ("tenant=" + cell(actor.at("tenant"))) : "";
}

/// The attempts of a C++ run's effects are not in its journal: only its shard's leader knows them,
/// and only administrators may ask. So a failure here just leaves them out.
void add_effect_attempts(session& s, const actor_arguments& given, json& steps) {
  std::vector<json*> pending;
  for (auto& step : steps) {
    const bool is_pending = step.at("state") == "pending" && step.at("error") == "";
    if (is_pending && step.at("kind") == "effect") pending.push_back(&step);
  }
  if (pending.empty()) return;
  const auto actor = send_for_values(s, {"GET", given.target(), {}, {}, true});
  if (!actor) return;
  constexpr int effects_max = 20;
  for (int asked = 0; const auto& item : actor->at("pending")) {
    if (item.at("kind") != "effect") continue;
    const auto step = std::ranges::find_if(pending, [&](const json* one) {
      const auto& arguments = one->at("arguments");
      return one->at("name") == item.at("name") &&
             (arguments.is_null() ||
              json::parse(cell(arguments), nullptr, false) == item.at("value"));
    });
    if (step == pending.end()) continue;
    const auto target = "/admin/v1/apps/" + http::percent_encode(given.app) +
                        "/effects?limit=1&from=" + cell(item.at("id")) + tenant_query('&', *actor);
    const auto page = send_for_values(s, {"GET", target, {}, {}, true});
    if (!page) return;
    for (const auto& effect : page->at("items")) {
      if (effect.at("id") != item.at("id") || effect.at("last_error").is_null()) continue;
      (**step)["error"] = "not done after " + cell(effect.at("attempts")) +
                          " attempts: " + cell(effect.at("last_error"));
    }
    pending.erase(step);
    if (++asked == effects_max) return;
  }
}

/// The run's own pause, or else that of its workflow or app. Like the attempts, these are only for
/// administrators.
json pause_of_run(session& s, const actor_arguments& given) {
  const auto actor = send_for_values(s, {"GET", given.target(), {}, {}, true});
  if (actor && !actor->value("pause", json()).is_null()) return actor->at("pause");
  const auto target = "/admin/v1/apps" + (actor ? tenant_query('?', *actor) : "");
  const auto all = send_for_json(s, {"GET", target, {}, {}});
  if (!all) return {};
  for (const auto& app : all->at("apps")) {
    if (app.at("name") != given.app) continue;
    for (const auto& pause : app.value("paused_types", json::array())) {
      const bool is_of_app = pause.at("type").is_null();
      if (!is_of_app && pause.at("type") != given.type) continue;
      return {{"reason", is_of_app ? "with its app" : "with its workflow"},
              {"since_ms", pause.at("since_ms")}};
    }
  }
  return {};
}

outcome show_run(session& s, const run_arguments& given) {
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
  add_effect_attempts(s, given, steps);
  if (auto pause = pause_of_run(s, given); !pause.is_null()) (*run)["pause"] = std::move(pause);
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
outcome report_phase(session& s, const run_arguments& given, const std::string& confirmation,
                     const json& more = json()) {
  const auto run = given.type + '/' + given.key;
  auto status = send_to_run(s, given, "status");
  if (!status) return report(s, more, printable(run + " has accepted " + given.name));
  if (more.is_object()) status->update(more);
  const auto why = status->at("error") == "" ? "" : ": " + cell(status->at("error"));
  const auto phase = run + " is " + cell(status->at("phase"));
  return report(s, *status, printable(confirmation + phase) + indented_lines(why));
}

outcome command_run(session& s, const run_arguments& given) {
  if (auto found = require_workflow(s, given); !found) return found;
  const auto sent = send_to_actor(s, given);
  if (!sent) return raft::unexpected<failure>(sent.error());
  // Below feature level 8, only a start with --reuse-key says so.
  if (!sent->is_object() || !sent->contains("started")) {
    return report_phase(s, given, confirmation_of(given.name));
  }
  const bool has_begun = sent->at("started") == true;
  return report_phase(s, given, has_begun ? "began a new run; " : "began no new run; ", *sent);
}

std::string operation_target(const run_arguments& given, const std::string& type) {
  return "/admin/v1/apps/" + http::percent_encode(given.app) + '/' + given.name +
         "-runs?type=" + http::percent_encode(type);
}

/// What a command has done to many runs so far.
struct bulk_outcome {
  std::uint64_t count = 0;
  std::uint64_t failed = 0;
  json failures = json::array();
  bool is_interrupted = false;

  void add(const std::string& type, const json& page) {
    count += page.at("count").get<std::uint64_t>();
    is_interrupted = page.at("interrupted").get<bool>();
    for (auto one : page.at("failures")) {
      const auto runs = one.at("count").get<std::uint64_t>();
      failed += runs;
      one["type"] = type;
      const auto same = std::find_if(failures.begin(), failures.end(), [&](const json& known) {
        return known.at("type") == type && known.at("message") == one.at("message");
      });
      if (same == failures.end()) {
        failures.push_back(std::move(one));
      } else {
        (*same)["count"] = same->at("count").get<std::uint64_t>() + runs;
      }
    }
  }

  [[nodiscard]] std::string text(const std::string& command) const {
    const std::map<std::string, std::string> done{
        {"cancel", "cancelled"}, {"resume", "resumed"},           {"terminate", "terminated"},
        {"retry", "retried"},    {"retry-now", "asked to retry"}, {"delete", "deleted"}};
    // A run that is not stuck accepts `resume` too.
    const std::string accepted = command == "resume" ? "asked to resume" : done.at(command);
    auto out = "runs " + accepted + ": " + std::to_string(count);
    for (const auto& one : failures) {
      out += "\nnot " + done.at(command) + ": " + cell(one.at("count")) + ", such as " +
             printable(cell(one.at("type")) + '/' + cell(one.at("key")) + ": " +
                       cell(one.at("message")));
    }
    return out;
  }
};

outcome operate_on_runs(session& s, const run_arguments& given) {
  const auto types = find_workflows(s, given);
  if (!types) return raft::unexpected<failure>(types.error());
  bulk_outcome all;
  outcome visited;
  const auto left = [&] { return all.is_interrupted ? 0 : given.limit - all.count; };
  for (const auto& type : *types) {
    if (!visited || left() == 0) break;
    const auto target = [&] {
      return operation_target(given, type) + (given.is_all ? "&all=true" : given.filter_query()) +
             page_limit_query(left(), 500);
    };
    visited = visit_run_pages(s, "POST", target, [&](const json& page) {
      all.add(type, page);
      return left() > 0;
    });
  }
  static_cast<void>(
      report(s, {{"count", all.count}, {"failures", all.failures}}, all.text(given.name)));
  if (!visited || all.failed == 0) return visited;
  if (!all.is_interrupted) {
    return raft::unexpected<failure>(
        {exit_refused, "runs that rejected the command: " + std::to_string(all.failed)});
  }
  const bool is_unknown = std::any_of(all.failures.begin(), all.failures.end(), [](const json& f) {
    return f.at("code") == "outcome_unknown";
  });
  return raft::unexpected<failure>({is_unknown ? exit_outcome_unknown : exit_refused,
                                    "stopped early; repeat the command for the remaining runs"});
}

outcome operate(session& s, const run_arguments& given) {
  if (given.key.empty()) return operate_on_runs(s, given);
  // The run's own handlers need only the permission to write to it.
  if (given.name == "cancel" || given.name == "resume") return command_run(s, given);
  const auto target =
      operation_target(given, given.type) + "&key=" + http::percent_encode(given.key);
  const auto done = send_for_json(s, {"POST", target, {}, {}, true});
  if (!done) return raft::unexpected<failure>(done.error());
  if (given.name == "retry-now") return report_phase(s, given, "ended any pause before a retry; ");
  if (given.name != "delete") return report_phase(s, given, {});
  return report(s, *done, printable("deleted " + given.type + '/' + given.key));
}

/// Requires exactly one of a key, a filter and --all.
void add_run_selection(CLI::App& to, run_arguments& given) {
  auto* key = to.get_option("key")->required(false)->description("the key of one run");
  auto* all = to.add_flag("--all", given.is_all, "every run")->excludes(key);
  all->disable_flag_override();
  for (auto* option : add_run_filter(to, given)) option->excludes(key)->excludes(all);
  to.add_option("--limit", given.limit, "stop after this many runs accept the command")
      ->check(CLI::PositiveNumber)
      ->excludes(key);
  to.parse_complete_callback([&given] {
    if (given.key.empty() && !given.is_all && given.filter_query().empty()) {
      throw CLI::RequiredError("a key, a filter or --all");
    }
  });
}

void add_repair_notes(CLI::App& workflow) {
  const auto add_note = [&workflow](const char* name, const std::string& note) {
    workflow.get_subcommand(name)->footer(
        note +
        "\n\nNo worker needs to be running. If some runs reject the command, it continues\n"
        "with the others, and exits with 1. A selected run that changes its phase\n"
        "meanwhile still gets the command.");
  };
  add_note("cancel",
           "A filter reaches finished runs only if --phase names their phase. A failed run\n"
           "then stops the effects and children that it has left running.");
  add_note("resume",
           "A run that is not stuck asks again for a lost permit or a child's lost result.\n"
           "It repeats no step, and keeps its version.");
  add_note("terminate",
           "A filter reaches finished runs only if --phase names their phase. They keep\n"
           "their outcome, and stop the effects and children that they have left running.\n"
           "Runs of the earlier engine reject the command.");
  add_note("retry",
           "Rejected once a later step has started, such as an undo step, and for a run\n"
           "that was terminated, was cancelled after it had failed, or is on the earlier\n"
           "engine. Retry a child through its parent. That fails if the child was deleted,\n"
           "has expired or had its start purged, because a new child would repeat its\n"
           "steps.");
  add_note("retry-now",
           "Changes only the time of the next attempt. The step keeps its idempotency key\n"
           "and its limits, and a sleep is not shortened.");
  add_note("delete",
           "This does not stop a completed run's children, nor its effects in C++, so\n"
           "terminate it first. A running step with a limit delays the removal.");
}

}  // namespace

void add_workflow_commands(CLI::App& app, command& selected) {
  auto* workflow =
      app.add_subcommand("workflow", "inspect and control workflow runs")->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, decltype(&show_run) run) {
    const auto [added, given] = add_command(*workflow, name, help, selected, run);
    add_address_arguments(*added, *given, run == show_run || run == command_run || run == operate);
    given->name = name;
    if (run == command_run) add_idempotency_option(*added, *given);
    if (run != command_run && run != show_run) {
      added->get_option("type")->required(false)->description("the workflow (default: all)");
    }
    if (run == operate) add_run_selection(*added, *given);
    return std::pair{added, given};
  };

  const auto [list, listed] = add("list", "list the runs of a workflow", list_runs);
  add_run_filter(*list, *listed);
  list->add_option("--limit", listed->limit, "maximum number of keys")->check(CLI::PositiveNumber);
  const auto [count, counted] = add("count", "count runs by type, version and phase", count_runs);
  add_run_filter(*count, *counted);
  const auto [versions, of_app] =
      add_command(*workflow, "versions", "show the unfinished runs of each version", selected,
                  list_run_versions);
  versions->add_option("app", of_app->app, "name of the app")->required();

  const auto [dump, dumped] =
      add("export", "print the journals of unfinished runs, one line of JSON each", export_runs);
  add_list_options(*dump, *dumped);
  dump->footer(
      "The output is complete only if the exit code is 0. It includes completed\n"
      "children that a parent may still undo, and all tenants unless --prefix names\n"
      "one.");

  add("show", "show a run's status and steps", show_run);
  const auto [start, started] = add("start", "start a run", command_run);
  start->add_option("message", started->message, "its input as JSON; - reads stdin (default {})");
  start->add_flag_callback(
      "--reuse-key", [given = started] { given->name = "start-again"; },
      "begin a new run if the one with this key has ended");
  const auto [signal, signalled] = add("signal", "send a signal to a run", command_run);
  signal->add_option("name", signalled->name, "the signal")->required();
  signal->add_option("message", signalled->message,
                     "its fields as JSON; - reads stdin (default {})");
  for (const auto& [added, given] :
       {add("cancel", "cancel runs, which may then compensate", operate),
        add("resume", "continue stuck runs", operate)}) {
    add_idempotency_option(*added, *given);
    added->get_option("--idempotency-key")->needs("key");
  }
  add("terminate", "end runs at once as failed, without compensation", operate);
  add("retry", "continue failed runs from the steps that failed", operate);
  add("retry-now", "begin the next attempt of failing steps without their pause", operate);
  add("delete", "terminate runs, and remove them", operate);
  add_repair_notes(*workflow);
}

}  // namespace troupe::apps
