// troupectl actor: calls, watches, lists, inspects and controls durable actors.
#include <iostream>

#include "apps/ctl/actor_requests.hpp"
#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

outcome call_actor(session& s, const actor_arguments& given) {
  const auto value = send_to_actor(s, given);
  if (!value) return raft::unexpected<failure>(value.error());
  return report(s, *value, printable(value->dump()));
}

outcome watch_actor(session& s, const actor_arguments& given) {
  return follow_events(s, given.target() + "/events?", given.cursor, given.limit,
                       [&s](const json& event) {
                         static_cast<void>(report(s, event, printable(event.at("value").dump())));
                       });
}

outcome list_actors(session& s, const actor_arguments& given) {
  const bool is_json = s.output == output_format::json;
  std::uint64_t count = 0;
  auto states = json::array();
  const auto print = [&](const json& key, const json& state) {
    if (is_json) {
      std::cout << (count++ == 0 ? R"({"keys":[)" : ",") << key;
      if (given.wants_states) states.push_back(state);
    } else {
      std::cout << printable(cell(key))
                << (given.wants_states ? '\t' + printable(state.dump()) : "") << '\n';
    }
  };
  auto listed = visit_actors(s, given, print);
  if (!listed || !is_json) return listed;
  std::cout << (count == 0 ? R"({"keys":[])" : "]")
            << (given.wants_states ? R"(,"states":)" + states.dump() : "") << "}\n";
  return {};
}

void print_backlog(const json& actor) {
  if (const auto pause = actor.value("pause", json()); !pause.is_null()) {
    std::cout << "paused: " << printable(cell(pause.at("reason"))) << ", since "
              << utc_cell(pause.at("since_ms")) << '\n';
  }
  for (const auto& item : actor.at("pending")) {
    if (!item.contains("reason")) continue;
    std::cout << "retrying " << cell(item.at("name")) << ": "
              << printable(cell(item.at("reason").at("message"))) << '\n';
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

void print_tables(const json& actor) {
  const auto all = actor.value("tables", json::object());
  for (const auto& [name, page] : all.items()) {
    std::cout << "\ntable " << printable(name);
    if (page.is_null()) {
      std::cout << ": show it with --table\n";
      continue;
    }
    std::cout << ": " << page.at("count") << " rows\n";
    for (const auto& row : page.at("rows")) {
      std::cout << printable(cell(row.at(0))) << '\t' << printable(row.at(1).dump()) << '\n';
    }
    if (page.at("more").get<bool>()) std::cout << "more rows follow; use --table and --after\n";
  }
}

outcome show_actor(session& s, const actor_arguments& given) {
  auto target = given.target();
  const auto add = [&target](const char* name, const std::string& value) {
    if (value.empty()) return;
    target += target.find('?') == std::string::npos ? '?' : '&';
    target.append(name).append("=").append(http::percent_encode(value));
  };
  add("table", given.table);
  add("after", given.cursor);
  add("tenant", given.tenant);
  add("limit", given.limit == actor_arguments{}.limit ? "" : std::to_string(given.limit));
  const auto actor = send_for_values(s, {"GET", target, {}, {}, true});
  if (!actor) return raft::unexpected<failure>(actor.error());
  if (s.output == output_format::json) return report(s, *actor, {});
  std::cout << printable(actor->at("state").dump()) << '\n';
  print_backlog(*actor);
  print_tables(*actor);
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
  if (!given.tenant.empty()) target += "&tenant=" + http::percent_encode(given.tenant);
  const auto reply = send_for_json(s, {"POST", target, {}, {}, true});
  if (!reply) return raft::unexpected<failure>(reply.error());
  const auto name = given.type + '/' + given.key;
  auto text = printable(reply->value("not_found", false)
                            ? "there is no actor " + name + "; check its type and key"
                            : done + ' ' + name);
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
    add_address_arguments(*added, *given, run != list_actors);
    return std::pair{added, given};
  };

  const auto [call, called] = add("call", "run a command or query of an actor", call_actor);
  call->add_option("name", called->name, "the command or query")->required();
  call->add_option("message", called->message, "its fields as JSON; - reads stdin (default {})");
  add_idempotency_option(*call, *called);

  const auto [watch, watched] = add("watch", "print an actor's events", watch_actor);
  watch->add_option("--cursor", watched->cursor, "start after this cursor (default: now)");
  watch->add_option("--limit", watched->limit, "exit after this many events")
      ->check(CLI::PositiveNumber);

  const auto [list, listed] = add("list", "list the keys of an actor type", list_actors);
  add_list_options(*list, *listed);
  list->add_option("--where", listed->conditions,
                   "only actors whose indexed FIELD=VALUE; repeatable")
      ->allow_extra_args(false)
      ->check([](const std::string& text) {
        return text.find('=') == std::string::npos ? "must have the form FIELD=VALUE" : "";
      });
  list->add_flag("--states", listed->wants_states, "print each actor's state too");

  const auto [show, shown] =
      add("show", "show an actor's state, timers and pending work", show_actor);
  show->add_option("--table", shown->table, "only this table of a worker's actor");
  show->add_option("--after", shown->cursor, "the rows after this key")->needs("--table");
  show->add_option("--limit", shown->limit, "rows of each table (default: 20)")
      ->check(CLI::Range(1, 1000));
  add("pause", "reject an actor's commands, and keep other work in its inbox", pause_actor);
  auto* const resume = add("resume", "end an actor's pause", resume_actor).first;
  resume->footer(
      "This also resets a count of waiting bytes that is over its limit, so an actor\n"
      "that still loops adds as much to its inbox again.");
  auto* const purge = add("purge", "discard the work in an actor's inbox", purge_actor).first;
  purge->footer(
      "A workflow run keeps its timers, its permits and the results of its steps,\n"
      "because it could not end without them. They are still included in the count.");
  const auto [erase, erased] =
      add("delete", "delete an actor's state, tables, timers, inbox, events and dead letters",
          delete_actor);
  constexpr const char* tenant_help = "for a troupe_limit in an app with a group for each tenant";
  list->add_option("--tenant", listed->tenant, tenant_help);
  show->add_option("--tenant", shown->tenant, tenant_help);
  erase->add_option("--tenant", erased->tenant, tenant_help);
  const auto [cancel, cancelled] = add("cancel-timer", "cancel a timer", cancel_actor_timer);
  cancel->add_option("timer", cancelled->timer, "name of the timer")->required();
}

}  // namespace troupe::apps
