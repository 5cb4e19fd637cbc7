// troupectl app: shows and operates the apps of durable actors.
#include <iostream>

#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct app_arguments {
  std::string app;
  std::uint64_t id = 0;

  [[nodiscard]] std::string target(const std::string& rest) const {
    return "/admin/v1/apps/" + http::percent_encode(app) + '/' + rest;
  }
};

std::string state_of_app(const json& app) {
  if (app.at("stopped").get<bool>()) return "stopped";
  return app.at("problem").is_null() ? "running" : cell(app.at("problem"));
}

outcome list_apps(session& s, const app_arguments& /*given*/) {
  const auto all = send_for_json(s, {"GET", "/admin/v1/apps", {}, {}});
  if (!all) return raft::unexpected<failure>(all.error());
  if (s.output == output_format::json) return report(s, *all, {});
  table lines(
      {"APP", "VERSION", "ACTORS", "TIMERS", "MESSAGES", "EFFECTS", "DEAD LETTERS", "STATE"});
  for (const auto& app : all->at("apps")) {
    lines.add({cell(app.at("name")), cell(app.at("version")), cell(app.at("actors")),
               cell(app.at("timers")), cell(app.at("messages")), cell(app.at("effects")),
               cell(app.at("dead_letters")), state_of_app(app)});
  }
  lines.print(std::cout);
  return {};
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
  table lines({"NAME", "ACTOR", "CREATED", "KEY"});
  for (const auto& item : page->at("items")) {
    lines.add({cell(item.at("name")), actor_cell(item.at("actor")), utc_cell(item.at("time_ms")),
               cell(item.at("effect_key"))});
  }
  lines.print(std::cout);
  if (!page->at("next").is_null()) std::cout << "more with --from " << page->at("next") << '\n';
  return {};
}

outcome operate_app(session& s, const std::string& target, const std::string& done) {
  const auto status = send_for_json(s, {"POST", target, {}, {}, true});
  if (!status) return raft::unexpected<failure>(status.error());
  return report(s, *status, done);
}

outcome retry_dead_letter(session& s, const app_arguments& given) {
  const auto id = std::to_string(given.id);
  return operate_app(s, given.target("retry?id=" + id), "retried dead letter " + id);
}

outcome drop_dead_letter(session& s, const app_arguments& given) {
  const auto id = std::to_string(given.id);
  return operate_app(s, given.target("drop?id=" + id), "dropped dead letter " + id);
}

outcome start_app(session& s, const app_arguments& given) {
  return operate_app(s, given.target("start"), "started " + given.app);
}

outcome reset_app_time(session& s, const app_arguments& given) {
  return operate_app(s, given.target("reset-time"), "reset the time of " + given.app);
}

outcome remove_app(session& s, const app_arguments& given) {
  const auto done =
      send_for_json(s, {"DELETE", "/admin/v1/apps/" + http::percent_encode(given.app), {}, {}});
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"removed", true}},
                "app " + given.app + " is removed; each node deletes its replicas");
}

}  // namespace

void add_app_commands(CLI::App& app, command& selected) {
  auto* parent =
      app.add_subcommand("app", "show and operate apps of durable actors")->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, decltype(&start_app) run) {
    const auto [added, given] = add_command(*parent, name, help, selected, run);
    added->add_option("app", given->app, "name of the app")->required();
    return std::pair{added, given};
  };

  add_command(*parent, "list", "list apps with their queues", selected, list_apps);
  add("openapi", "print an app's OpenAPI document", print_openapi);
  const auto [effects, pending] = add("effects", "list pending effects", list_effects);
  effects->add_option("--from", pending->id, "start at this ID");
  const auto [letters, listed] =
      add("dead-letters", "list failed messages, timers and effects", list_dead_letters);
  letters->add_option("--from", listed->id, "start at this ID");
  const auto [retry, retried] = add("retry", "run a dead letter again", retry_dead_letter);
  retry->add_option("id", retried->id, "ID of the dead letter")->required();
  const auto [drop, dropped] = add("drop", "delete a dead letter", drop_dead_letter);
  drop->add_option("id", dropped->id, "ID of the dead letter")->required();
  add("start", "start an app after a restore", start_app);
  add("reset-time", "set an app's time back to cluster time", reset_app_time);
  add("remove", "delete an app that no running node registers, with all its data", remove_app);
}

}  // namespace troupe::apps
