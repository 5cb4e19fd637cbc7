// troupectl app: shows and operates the apps of durable actors.
#include <algorithm>
#include <iostream>
#include <map>
#include <optional>

#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/backup_report.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct app_arguments {
  std::string app;
  std::string tenant;
  std::string type;
  std::uint64_t id = 0;
  std::uint32_t limit = 100;
  std::uint32_t version = 0;
  bool is_all = false;
  bool is_dry_run = false;
  std::map<std::string, std::string> filter;  ///< by parameter; empty values were not given

  [[nodiscard]] std::string target(const std::string& rest) const {
    return with_tenant("/admin/v1/apps/" + http::percent_encode(app) + '/' + rest);
  }
  [[nodiscard]] std::string with_tenant(const std::string& path) const {
    if (tenant.empty()) return path;
    return path + (path.contains('?') ? "&tenant=" : "?tenant=") + http::percent_encode(tenant);
  }
  /// For messages.
  [[nodiscard]] std::string subject() const { return tenant.empty() ? app : app + ':' + tenant; }
};

std::string state_of_app(const json& app) {
  if (app.value("restore_unfinished", false)) return "restore unfinished";
  if (app.at("stopped").get<bool>()) return "stopped";
  if (!app.at("problem").is_null()) return cell(app.at("problem"));
  if (!app.contains("workers")) return "running";
  const auto& workers = app.at("workers");
  const auto active = std::count_if(workers.begin(), workers.end(), [&app](const json& worker) {
    return worker.at("version") == app.at("version") && worker.value("problem", json()).is_null();
  });
  return active == 0 ? "no worker" : "running; workers: " + std::to_string(active);
}

/// What needs an operator's attention, to follow the state.
std::string warnings_of_app(const json& app) {
  std::string text;
  const auto add = [&text](const char* what, std::uint64_t count) {
    if (count != 0) text += std::string("; ") + what + ": " + std::to_string(count);
  };
  const auto sum = [&app](const char* name) {
    std::uint64_t total = 0;
    for (const auto& part : app.value(name, json())) total += part.at("count").get<std::uint64_t>();
    return total;
  };
  for (const auto& pause : app.value("paused_types", json())) {
    text += "; paused: " + (pause.at("type").is_null() ? "all types" : cell(pause.at("type")));
  }
  add("stopped tenants", app.value("stopped_tenants", std::uint64_t{0}));
  add("paused actors", sum("paused"));
  add("actors with held work", app.value("held_actors", std::uint64_t{0}));
  add("overdue attempts", sum("overdue_effects"));
  add("results waiting for the schema", app.value("undeclared_results", std::uint64_t{0}));
  add("dead letters lost", app.value("dead_letters_dropped", std::uint64_t{0}));
  return text;
}

std::string tenants_of_app(const json& app) {
  if (app.contains("tenant")) return "; tenant: " + cell(app.at("tenant"));
  return app.contains("tenant_count") ? "; tenants: " + cell(app.at("tenant_count")) : "";
}

outcome list_apps(session& s, const app_arguments& given) {
  const auto all = send_for_json(s, {"GET", given.with_tenant("/admin/v1/apps"), {}, {}});
  if (!all) return raft::unexpected<failure>(all.error());
  if (s.output == output_format::json) return report(s, *all, {});
  table lines(
      {"APP", "VERSION", "ACTORS", "TIMERS", "MESSAGES", "EFFECTS", "DEAD LETTERS", "STATE"});
  for (const auto& app : all->at("apps")) {
    lines.add({cell(app.at("name")), cell(app.at("version")), cell(app.at("actors")),
               cell(app.at("timers")), cell(app.at("messages")), cell(app.at("effects")),
               cell(app.at("dead_letters")),
               state_of_app(app) + tenants_of_app(app) + warnings_of_app(app)});
  }
  lines.print(std::cout);
  return {};
}

std::string seconds_cell(const json& ms) {
  const auto tenths = ms.get<std::uint64_t>() / 100;
  return std::to_string(tenths / 10) + '.' + std::to_string(tenths % 10) + " s";
}

void print_turn_counts(const json& app) {
  const auto pinned = app.value("pinned_version", 0U);
  std::cout << "state: " << printable(state_of_app(app))
            << "\nactive version: " << app.at("version")
            << (pinned == 0 ? "" : " (pinned to " + std::to_string(pinned) + ")")
            << "\ninbox items: " << app.at("inbox_items")
            << "\nwaiting actors: " << app.at("waiting_actors")
            << "\nlongest wait: " << seconds_cell(app.at("waiting_ms"))
            << "\nretrying actors: " << app.at("retrying_actors")
            << "\nrunning turns: " << app.at("running_turns") << '\n';
  if (app.value("held_actors", 0U) != 0) {
    std::cout << "actors with held work: " << app.at("held_actors") << ", such as "
              << printable(actor_cell(app.at("held_actor"))) << "; the active version lacks "
              << printable(cell(app.at("held_for"))) << '\n';
  }
  if (app.at("retried_actor").is_null()) return;
  std::cout << "retried longest: " << printable(actor_cell(app.at("retried_actor"))) << ", for "
            << seconds_cell(app.at("retried_ms")) << '\n';
  if (app.value("retry_error", json()).is_null()) return;
  std::cout << "its error: " << printable(cell(app.at("retry_error"))) << '\n';
}

void print_workers(const json& app) {
  if (app.at("workers").empty()) return;
  table lines({"WORKER", "VERSION", "NODE", "TURNS"});
  for (const auto& worker : app.at("workers")) {
    lines.add({cell(worker.at("name")), cell(worker.at("version")), cell(worker.at("node")),
               cell(worker.at("running_turns"))});
  }
  std::cout << '\n';
  lines.print(std::cout);
  for (const auto& worker : app.at("workers")) {
    if (worker.value("problem", json()).is_null()) continue;
    std::cout << printable(cell(worker.at("name")))
              << " gets no work: " << printable(cell(worker.at("problem"))) << '\n';
  }
}

void print_turns(const json& app) {
  const auto& turns = app.at("turns");
  if (turns.empty()) return;
  table lines({"ACTOR", "HANDLER", "AGE", "ATTEMPT", "WORKER"});
  for (const auto& turn : turns) {
    lines.add({actor_cell(turn.at("actor")), cell(turn.at("handler")),
               seconds_cell(turn.at("age_ms")), cell(turn.at("attempt")), cell(turn.at("worker"))});
  }
  std::cout << '\n';
  lines.print(std::cout);
  if (app.at("running_turns") > turns.size()) std::cout << "only the oldest turns are listed\n";
}

outcome show_workers(session& s, const app_arguments& given) {
  const auto all = send_for_json(s, {"GET", "/admin/v1/apps", {}, {}});
  if (!all) return raft::unexpected<failure>(all.error());
  for (const auto& app : all->at("apps")) {
    if (app.at("name") != given.app || !app.contains("workers")) continue;
    if (s.output == output_format::json) return report(s, app, {});
    print_turn_counts(app);
    print_workers(app);
    print_turns(app);
    return {};
  }
  return raft::unexpected<failure>(
      {exit_refused,
       "no worker has registered an app '" + printable(given.app) + "'; see troupectl app list"});
}

outcome list_versions(session& s, const app_arguments& given) {
  const auto all = send_for_json(s, {"GET", given.target("versions"), {}, {}, true});
  if (!all) return raft::unexpected<failure>(all.error());
  if (s.output == output_format::json) return report(s, *all, {});
  std::cout << "active version: " << all->at("version") << "\nstored versions:";
  for (const auto& version : all->at("stored_versions")) std::cout << ' ' << version;
  std::cout << "\n\n";
  table lines({"ACTIVATED", "VERSION", "BY", "ACCOUNT", "WORKER"});
  for (const auto& one : all->at("activations")) {
    lines.add({utc_cell(one.at("time_ms")), cell(one.at("version")), cell(one.at("by")),
               cell(one.at("account")), cell(one.at("worker"))});
  }
  lines.print(std::cout);
  return {};
}

/// One line for each; empty if there are none.
std::string consequences_of_activation(const json& preview) {
  std::string text;
  const auto add_list = [&](const char* member, const std::string& heading) {
    if (!preview.at(member).empty()) text += heading + ":\n";
    for (const auto& one : preview.at(member)) text += "  " + printable(cell(one)) + '\n';
  };
  if (preview.at("later_runs") != 0) {
    text +=
        "Unfinished runs of later versions, which will wait: " + cell(preview.at("later_runs")) +
        '\n';
  }
  add_list("lacks",
           "Work will wait if it needs what version " + cell(preview.at("version")) + " lacks");
  add_list("shortens", "These lifetimes will be shorter, which may delete data");
  return text;
}

outcome activate_version(session& s, const app_arguments& given) {
  const auto version = std::to_string(given.version);
  const auto target = given.target("activate?version=" + version);
  const auto preview = send_for_json(s, {"GET", target, {}, {}, true});
  if (given.is_dry_run) {
    if (!preview) return raft::unexpected<failure>(preview.error());
    return report(s, *preview,
                  consequences_of_activation(*preview) + "version " + version + " of " + given.app +
                      " can be activated; workers: " + cell(preview->at("workers")));
  }
  // If the preview fails, the activation reports why.
  if (preview) std::cerr << consequences_of_activation(*preview);
  const auto done = send_for_json(s, {"POST", target, {}, {}, true});
  if (!done) return raft::unexpected<failure>(done.error());
  auto text = "version " + version + " of " + given.app + " is active" +
              (done->at("pinned") == true ? " and pinned" : "") +
              "; workers: " + cell(done->at("workers"));
  if (done->at("previous") > given.version) {
    text += "\nThis does not undo what version " + cell(done->at("previous")) +
            " has written, or its migrations. Work that only it can run waits.";
  }
  if (done->at("workers") == 0) text += "\nThe app serves nothing until you start such a worker.";
  return report(s, *done, text);
}

outcome print_openapi(session& s, const app_arguments& given) {
  const auto document = send_for_values(
      s, {"GET", "/actors/v1/" + http::percent_encode(given.app) + "/openapi.json", {}, {}});
  if (!document) return raft::unexpected<failure>(document.error());
  return report(s, *document, document->dump(2, ' ', true));
}

outcome list_dead_letters(session& s, const app_arguments& given) {
  const auto page = send_for_values(
      s, {"GET", given.target("dead-letters?from=" + std::to_string(given.id)), {}, {}, true});
  if (!page) return raft::unexpected<failure>(page.error());
  if (s.output == output_format::json) return report(s, *page, {});
  table lines({"ID", "KIND", "NAME", "ACTOR", "FAILED", "CAN RETRY", "REASON"});
  for (const auto& item : page->at("items")) {
    lines.add({cell(item.at("id")), cell(item.at("kind")), cell(item.at("name")),
               actor_cell(item.at("actor")), utc_cell(item.at("failed_ms")),
               cell(item.at("can_retry")), printable(cell(item.at("reason").at("message")), 100)});
  }
  lines.print(std::cout);
  if (!page->at("next").is_null()) std::cout << "more with --from " << page->at("next") << '\n';
  return {};
}

outcome list_effects(session& s, const app_arguments& given) {
  const auto page = send_for_values(
      s, {"GET", given.target("effects?from=" + std::to_string(given.id)), {}, {}, true});
  if (!page) return raft::unexpected<failure>(page.error());
  if (s.output == output_format::json) return report(s, *page, {});
  table lines({"NAME", "ACTOR", "CREATED", "KEY", "ID", "ATTEMPTS", "LAST ERROR"});
  for (const auto& item : page->at("items")) {
    const auto field = [&item](const char* name) { return cell(item.value(name, json())); };
    lines.add({cell(item.at("name")), actor_cell(item.at("actor")), utc_cell(item.at("time_ms")),
               cell(item.at("effect_key")), field("id"),
               field("attempts") + (item.value("overdue", json()) == true ? " (overdue)" : ""),
               printable(field("last_error"), 100)});
  }
  lines.print(std::cout);
  if (!page->at("next").is_null()) std::cout << "more with --from " << page->at("next") << '\n';
  return {};
}

/// Keeps "resumed" or an empty list of actors from suggesting that all work runs. The report may
/// still have the pause that has just `ended`: that of a type, or "" for the app's.
void warn_of_pauses(session& s, const app_arguments& given,
                    const std::optional<std::string>& ended) {
  if (s.output == output_format::json) return;
  const auto all = send_for_json(s, {"GET", given.with_tenant("/admin/v1/apps"), {}, {}});
  if (!all) return;
  const auto name = given.tenant.empty() ? given.app : given.app + " --tenant " + given.tenant;
  const auto warn = [&](const std::string& type) {
    if (type == ended) return;
    print_warning(type.empty() ? "the whole app is paused until: troupectl app resume " + name
                               : "type " + type + " is paused until: troupectl app resume " + name +
                                     ' ' + type);
  };
  for (const auto& app : all->at("apps")) {
    if (app.at("name") != given.app) continue;
    for (const auto& pause : app.value("paused_types", json())) {
      warn(pause.at("type").is_null() ? "" : cell(pause.at("type")));
    }
  }
}

outcome list_paused(session& s, const app_arguments& given) {
  const auto page = send_for_json(
      s, {"GET", given.target("paused?limit=" + std::to_string(given.limit)), {}, {}, true});
  if (!page) return raft::unexpected<failure>(page.error());
  if (s.output == output_format::json) return report(s, *page, {});
  table lines({"ACTOR", "REASON", "SINCE", "INBOX", "MESSAGE BYTES", "EFFECT BYTES"});
  std::map<std::string, std::uint32_t> by_reason;
  bool is_full = false;
  for (const auto& item : page->at("items")) {
    const auto reason = cell(item.at("pause").at("reason"));
    if (++by_reason[reason] == given.limit) is_full = true;
    lines.add({actor_cell(item.at("actor")), reason, utc_cell(item.at("pause").at("since_ms")),
               cell(item.at("inbox_items")), cell(item.at("message_bytes")),
               cell(item.at("effect_bytes"))});
  }
  lines.print(std::cout);
  if (is_full) std::cout << "more may be paused; see --limit\n";
  warn_of_pauses(s, given, std::nullopt);
  return {};
}

outcome operate_app(session& s, const std::string& target, const std::string& done) {
  const auto status = send_for_json(s, {"POST", target, {}, {}, true});
  if (!status) return raft::unexpected<failure>(status.error());
  return report(s, *status, done);
}

outcome resolve_letters(session& s, const app_arguments& given, const std::string& route,
                        const std::string& done) {
  std::string selection = given.is_all ? "&all=true" : "";
  for (const auto& [name, value] : given.filter) {
    if (!value.empty()) selection += '&' + name + '=' + http::percent_encode(value);
  }
  if (selection.empty()) {
    const auto id = std::to_string(given.id);
    return operate_app(s, given.target(route + "?id=" + id), done + " dead letter " + id);
  }
  selection.front() = '?';
  const auto reply = send_for_json(s, {"POST", given.target(route + selection), {}, {}, true});
  if (!reply) return raft::unexpected<failure>(reply.error());
  auto text = "dead letters " + done + ": " + cell(reply->at("count"));
  if (reply->at("skipped") != 0) {
    text += "; skipped, because the sender has received the error: " + cell(reply->at("skipped"));
  }
  return report(s, *reply, text);
}

outcome retry_dead_letters(session& s, const app_arguments& given) {
  return resolve_letters(s, given, "retry", "retried");
}

outcome drop_dead_letters(session& s, const app_arguments& given) {
  return resolve_letters(s, given, "drop", "dropped");
}

/// Requires exactly one of an ID, a filter and --all.
void add_letter_selection(CLI::App& to, app_arguments& given) {
  auto* id = to.add_option("id", given.id, "ID of one dead letter");
  auto* all = to.add_flag("--all", given.is_all, "every dead letter")->excludes(id);
  all->disable_flag_override();
  for (const auto& [name, help] : {std::pair{"type", "those for this actor type"},
                                   std::pair{"key", "those for actors with this key"},
                                   std::pair{"name", "those of this message or effect"},
                                   std::pair{"reason", "those whose error contains this text"}}) {
    to.add_option(std::string("--") + name, given.filter[name], help)->excludes(id)->excludes(all);
  }
  to.parse_complete_callback([id, &given] {
    const auto is_given = [](const auto& part) { return !part.second.empty(); };
    if (id->count() == 0 && !given.is_all && std::ranges::none_of(given.filter, is_given)) {
      throw CLI::RequiredError("an ID, a filter or --all");
    }
  });
}

outcome cancel_pending_effect(session& s, const app_arguments& given) {
  const auto id = std::to_string(given.id);
  return operate_app(s, given.target("cancel-effect?id=" + id), "cancelled effect " + id);
}

outcome operate_type(session& s, const app_arguments& given, const std::string& verb) {
  return operate_app(s, given.target(verb + "?type=" + http::percent_encode(given.type)),
                     verb + "d type " + given.type + " of " + given.subject());
}

outcome pause_app(session& s, const app_arguments& given) {
  if (!given.type.empty()) return operate_type(s, given, "pause");
  return operate_app(s, given.target("pause"), "paused " + given.subject());
}

outcome resume_whole_app(session& s, const app_arguments& given) {
  const auto status = send_for_json(s, {"POST", given.target("resume"), {}, {}, true});
  if (!status) return raft::unexpected<failure>(status.error());
  return report(s, *status,
                status->value("count", 0) > 0 ? "resumed " + given.subject()
                                              : "the actors that the shards of " + given.subject() +
                                                    " paused will try again");
}

outcome resume_app(session& s, const app_arguments& given) {
  auto done = given.type.empty() ? resume_whole_app(s, given) : operate_type(s, given, "resume");
  if (done) warn_of_pauses(s, given, given.type);
  return done;
}

outcome start_app(session& s, const app_arguments& given) {
  return operate_app(s, given.target("start"), "started " + given.subject());
}

outcome reset_app_time(session& s, const app_arguments& given) {
  return operate_app(s, given.target("reset-time"), "reset the time of " + given.subject());
}

void add_tenant_option(CLI::App& to, app_arguments& given) {
  // An unset shell variable must not select all tenants.
  to.add_option("--tenant", given.tenant, "only this tenant, in an app with a group for each")
      ->check([](const std::string& name) { return std::string(name.empty() ? "is empty" : ""); });
}

}  // namespace

void add_app_commands(CLI::App& app, command& selected) {
  auto* parent =
      app.add_subcommand("app", "show and operate apps of durable actors")->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, decltype(&start_app) run) {
    const auto [added, given] = add_command(*parent, name, help, selected, run);
    added->add_option("app", given->app, "name of the app")->required();
    const bool is_of_whole_app = run == show_workers || run == list_versions ||
                                 run == activate_version || run == print_openapi;
    if (!is_of_whole_app) add_tenant_option(*added, *given);
    return std::pair{added, given};
  };

  const auto [list, wanted] =
      add_command(*parent, "list", "list apps with their queues", selected, list_apps);
  add_tenant_option(*list, *wanted);
  add("workers", "show an app's workers, backlog and running turns", show_workers);
  add("versions", "show who has activated which version of a worker app", list_versions);
  const auto [activate, activated] =
      add("activate", "switch a worker app to a new version, or back", activate_version);
  activate->add_option("version", activated->version, "the version whose workers get the work")
      ->required()
      ->check(CLI::Range(1, INT32_MAX));
  activate->add_flag("--dry-run", activated->is_dry_run, "only show what would wait or expire");
  activate->footer(
      "Also pins the app. Repeat the command if it fails halfway, and after a rescue.\n\n"
      "Going back must not delete data, so actors, finished runs and idempotency keys\n"
      "get the longer of the two versions' lifetimes. The later version stays inactive\n"
      "until you activate it, and the next one must keep or retire its fields. Its\n"
      "running handlers, and steps of the earlier engine, run again on the old code.\n\n"
      "Work that the old code could get wrong is held, and a held run returns its\n"
      "permits. A handler may still change its actor's own fields, and add, remove or\n"
      "reorder nested values that it can tell apart. It is held if it writes back a\n"
      "json value with fewer members. A run is held if its json input does not fit the\n"
      "old JSON Schema, even if it is valid, as with a combined Python Flag, input\n"
      "that a validator reshapes, or Zod's prefault.\n\n"
      "Some work fails instead of being held. A client's call with a new member of a\n"
      "union fails validation, and reading a row with a new enum value throws. A\n"
      "response whose method the old code lacks becomes a dead letter. An older run\n"
      "gets stuck if the later version gave it steps without testing w.version.");
  add("openapi", "print an app's OpenAPI document", print_openapi);
  const auto [effects, pending] = add("effects", "list pending effects", list_effects);
  effects->add_option("--from", pending->id, "start at this ID");
  const auto [letters, listed] =
      add("dead-letters", "list failed messages, timers and effects", list_dead_letters);
  letters->add_option("--from", listed->id, "start at this ID");
  const auto [retry, retried] = add("retry", "run dead letters again", retry_dead_letters);
  add_letter_selection(*retry, *retried);
  const auto [drop, dropped] = add("drop", "delete dead letters", drop_dead_letters);
  add_letter_selection(*drop, *dropped);
  const auto [cancel, cancelled] =
      add("cancel-effect", "end a pending effect with an error", cancel_pending_effect);
  cancel->add_option("id", cancelled->id, "ID of the effect")->required();
  const auto [paused, shown] = add("paused", "list paused actors", list_paused);
  paused->add_option("--limit", shown->limit, "maximum number for each reason (default 100)")
      ->check(CLI::Range(1, 1'000));
  for (const auto& [added, given] :
       {add("pause", "make the work of an app or a type wait", pause_app),
        add("resume", "end that pause, and let actors that a shard paused try again",
            resume_app)}) {
    // An unset shell variable must not select the whole app.
    added->add_option("type", given->type, "an actor or workflow type (default: the whole app)")
        ->check(
            [](const std::string& type) { return std::string(type.empty() ? "is empty" : ""); });
  }
  auto* const pause = parent->get_subcommand("pause");
  pause->footer(
      "If the command fails, it may have reached only some shards, so run it again.\n\n"
      "Paused runs return their permits, except those of C++ effects. An effect that\n"
      "may have run before the pause gets no further attempt once it is too old, and\n"
      "its step is then uncertain. In C++, that holds for every pending effect after\n"
      "its shard's leader has changed.\n\n"
      "In an app with tenants, the pause also covers those that sign up or are\n"
      "restored later. A restore brings back a pause of the app or a type, unless the\n"
      "app has tenants besides the restored ones. Then only the restored tenants get\n"
      "their saved pauses.");
  add("start", "start an app after a restore", start_app);
  add("reset-time", "set an app's time back to cluster time", reset_app_time);
  add_app_resharding(*parent, selected);
  add_app_removal(*parent, selected);
}

}  // namespace troupe::apps
