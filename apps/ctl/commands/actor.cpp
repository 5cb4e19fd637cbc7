// troupectl actor: calls, watches, lists, inspects and controls durable actors.
#include <algorithm>
#include <iostream>
#include <limits>
#include <random>

#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/input_file.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct actor_arguments {
  std::string app;
  std::string type;
  std::string key;
  std::string name;
  std::string message;
  std::string idempotency_key;
  std::string cursor;
  std::string timer;
  std::uint64_t limit = std::numeric_limits<std::uint64_t>::max();

  [[nodiscard]] std::string type_target() const {
    return "/actors/v1/" + http::percent_encode(app) + '/' + http::percent_encode(type);
  }
  [[nodiscard]] std::string target() const {
    return type_target() + '/' + http::percent_encode(key);
  }
};

std::string limit_parameter(std::uint64_t left) {
  return "limit=" + std::to_string(std::min<std::uint64_t>(left, 1'000));
}

std::string random_idempotency_key() {
  std::random_device source;
  std::string key(32, '0');
  for (auto& digit : key) digit = "0123456789abcdef"[source() % 16];
  return key;
}

outcome call_actor(session& s, const actor_arguments& given) {
  auto message = given.message;
  if (message == "-") {
    auto input = read_input("-");
    if (!input) return raft::unexpected<failure>(input.error());
    message = std::move(*input);
  }
  const auto key = given.idempotency_key.empty() ? random_idempotency_key() : given.idempotency_key;
  const auto value =
      send_for_values(s, {"POST",
                          given.target() + '/' + http::percent_encode(given.name),
                          std::move(message),
                          {{"Content-Type", "application/json"}, {"Idempotency-Key", key}},
                          true});
  if (value) return report(s, *value, printable(value->dump()));
  auto failed = value.error();
  if (failed.exit_code == exit_outcome_unknown) {
    failed.message += "; to retry safely, add --idempotency-key " + key;
  }
  return raft::unexpected<failure>(failed);
}

outcome watch_actor(session& s, const actor_arguments& given) {
  return follow_events(s, given.target() + "/events?", given.cursor, given.limit,
                       [&s](const json& event) {
                         static_cast<void>(report(s, event, printable(event.at("value").dump())));
                       });
}

outcome list_actors(session& s, const actor_arguments& given) {
  const bool is_json = s.output == output_format::json;
  std::string from;
  std::uint64_t count = 0;
  do {
    const auto page =
        send_for_json(s, {"GET",
                          given.type_target() + '?' + limit_parameter(given.limit - count) +
                              "&from=" + http::percent_encode(from),
                          {},
                          {},
                          true});
    if (!page) return raft::unexpected<failure>(page.error());
    if (is_json && from.empty()) std::cout << R"({"keys":[)";
    for (const auto& key : page->at("keys")) {
      if (is_json) std::cout << (count == 0 ? "" : ",") << key;
      if (!is_json) std::cout << printable(cell(key)) << '\n';
      ++count;
    }
    from = page->at("next").is_null() ? "" : page->at("next").get<std::string>();
  } while (!from.empty() && count < given.limit && std::cout.good());
  if (is_json) std::cout << "]}\n";
  return {};
}

/// Older nodes report none of it.
void print_backlog(const json& actor) {
  if (const auto pause = actor.value("pause", json()); !pause.is_null()) {
    std::cout << "paused: " << printable(cell(pause.at("reason"))) << ", since "
              << utc_cell(pause.at("since_ms")) << '\n';
  }
  const auto count = [&actor](const char* name) { return actor.value(name, std::uint64_t{0}); };
  if (count("inbox_items") != 0) {
    std::cout << "inbox: " << count("inbox_items") << " items, " << count("inbox_bytes")
              << " bytes\n";
  }
  if (count("message_bytes") != 0 || count("effect_bytes") != 0) {
    std::cout << "its waiting sends: " << count("message_bytes") << " bytes of messages, "
              << count("effect_bytes") << " bytes of effects\n";
  }
}

outcome show_actor(session& s, const actor_arguments& given) {
  const auto actor = send_for_values(s, {"GET", given.target(), {}, {}, true});
  if (!actor) return raft::unexpected<failure>(actor.error());
  if (s.output == output_format::json) return report(s, *actor, {});
  std::cout << printable(actor->at("state").dump()) << '\n';
  print_backlog(*actor);
  if (actor->at("pending").empty()) return {};
  table lines({"PENDING", "NAME", "ACTOR", "TIME", "VALUE"});
  for (const auto& item : actor->at("pending")) {
    lines.add({cell(item.at("kind")), item.value("timer", cell(item.at("name"))),
               actor_cell(item.at("actor")), utc_cell(item.at("time_ms")),
               printable(item.at("value").dump(), 60)});
  }
  std::cout << '\n';
  lines.print(std::cout);
  if (actor->at("truncated").get<bool>()) std::cout << "more work may be pending\n";
  return {};
}

/// `done` is printed before the actor's name.
outcome operate_actor(session& s, const actor_arguments& given, const std::string& route,
                      const std::string& done) {
  auto target = "/admin/v1/apps/" + http::percent_encode(given.app) + '/' + route +
                "?type=" + http::percent_encode(given.type) +
                "&key=" + http::percent_encode(given.key);
  if (!given.timer.empty()) target += "&timer=" + http::percent_encode(given.timer);
  const auto reply = send_for_json(s, {"POST", target, {}, {}, true});
  if (!reply) return raft::unexpected<failure>(reply.error());
  auto text = printable(done + ' ' + given.type + '/' + given.key);
  if (reply->at("count") != 0) {
    text += "; items removed from its inbox: " + cell(reply->at("count"));
  }
  return report(s, *reply, text);
}

outcome pause_actor(session& s, const actor_arguments& given) {
  return operate_actor(s, given, "pause-actor", "paused");
}

outcome resume_actor(session& s, const actor_arguments& given) {
  return operate_actor(s, given, "resume-actor", "resumed");
}

outcome purge_actor(session& s, const actor_arguments& given) {
  return operate_actor(s, given, "purge-actor", "purged");
}

outcome delete_actor(session& s, const actor_arguments& given) {
  return operate_actor(s, given, "delete-actor", "deleted");
}

outcome cancel_actor_timer(session& s, const actor_arguments& given) {
  return operate_actor(s, given, "cancel-timer", "cancelled timer " + given.timer + " of");
}

}  // namespace

void add_actor_commands(CLI::App& app, command& selected) {
  auto* actor = app.add_subcommand("actor", "call, inspect and control durable actors")
                    ->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, decltype(&call_actor) run) {
    const auto [added, given] = add_command(*actor, name, help, selected, run);
    added->add_option("app", given->app, "name of the app")->required();
    added->add_option("type", given->type, "the actor type")->required();
    if (run != list_actors) {
      added->add_option("key", given->key, "the actor's key")
          ->required()
          ->check([](const std::string& key) { return key.empty() ? "must not be empty" : ""; });
    }
    return std::pair{added, given};
  };

  const auto [call, called] = add("call", "run a command or query of an actor", call_actor);
  call->add_option("name", called->name, "the command or query")->required();
  call->add_option("message", called->message, "its fields as JSON; - reads stdin (default {})");
  call->add_option("--idempotency-key", called->idempotency_key,
                   "calls with the same key take effect once (default: a random key)");

  const auto [watch, watched] = add("watch", "print an actor's events", watch_actor);
  watch->add_option("--cursor", watched->cursor, "start after this cursor (default: now)");
  watch->add_option("--limit", watched->limit, "exit after this many events")
      ->check(CLI::PositiveNumber);

  const auto [list, listed] = add("list", "list the keys of an actor type", list_actors);
  list->add_option("--limit", listed->limit, "maximum number of keys")->check(CLI::PositiveNumber);

  add("show", "show an actor's state, timers and pending work", show_actor);
  add("pause", "reject an actor's commands, and keep other work in its inbox", pause_actor);
  add("resume", "end an actor's pause", resume_actor);
  add("purge", "discard the work in an actor's inbox", purge_actor);
  add("delete", "delete an actor's state, tables, timers and inbox", delete_actor);
  const auto [cancel, cancelled] = add("cancel-timer", "cancel a timer", cancel_actor_timer);
  cancel->add_option("timer", cancelled->timer, "name of the timer")->required();
}

}  // namespace troupe::apps
