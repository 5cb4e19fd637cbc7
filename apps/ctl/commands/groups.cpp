#include "apps/ctl/commands/groups.hpp"

#include <iostream>
#include <map>

#include "apps/ctl/actor_requests.hpp"
#include "apps/ctl/backup/app_lists.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/group_problems.hpp"
#include "apps/ctl/placement/placed_groups.hpp"
#include "apps/ctl/placement/reasons.hpp"
#include "apps/ctl/quotas.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "codec/group_name.hpp"
#include "codec/short_listing.hpp"
#include "codec/unnamed_group.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct group_arguments {
  std::string group;
  std::string to;  ///< of a transfer
  bool lists_largest = false;
  bool must_be_new = false;
  std::string idempotency_key;
  quota_arguments limits;
};

/// "2 at 127.0.0.1:7102", or "none".
std::string leader_of(const json& group) {
  const auto& leader = group.at("leader");
  if (leader.is_null()) return "none";
  return cell(leader.at("id")) + " at " + cell(leader.at("address"));
}

/// "2 (supports 1 to 3, pinned to 2)"
std::string version_text(const json& version) {
  const auto pinned = cell(version.at("pinned"));
  return cell(version.at("active")) + " (supports " + cell(version.at("lowest")) + " to " +
         cell(version.at("highest")) + (pinned == "0" ? "" : ", pinned to " + pinned) + ")";
}

void print_problem_lines(const std::vector<shown_problem>& problems) {
  if (!problems.empty()) std::cout << '\n';
  codec::short_listing listing;
  for (const auto& problem : problems) {
    if (!listing.shows(problem.group)) continue;
    const auto how = problem.is_warning() ? tone::plain : tone::bad;
    std::cout << painted(printable(problem_line(problem)), how) << '\n';
  }
  for (const auto& rest : listing.omissions()) std::cout << "and " << printable(rest) << '\n';
}

void print_members(const json& group) {
  table lines({"MEMBER", "ADDRESS", "VOTER", "STATE", "MATCH", "NEXT", "ACTIVE"});
  for (const auto& member : group.at("members")) {
    lines.add({cell(member.at("id")), cell(member.at("address")), cell(member.at("voter")),
               cell(member.at("state")), cell(member.at("match")), cell(member.at("next")),
               cell(member.at("active"))});
  }
  lines.print(std::cout);
}

void add_channels(table& lines, const json& channels) {
  std::string state;
  if (channels.at("frozen") == true) state += ", frozen by a restore";
  if (channels.at("closing") == true) state += ", closed for its removal";
  lines.add({"channels", cell(channels.at("count")) + state});
  lines.add({"queued", cell(channels.at("queued")) + " message(s), " +
                           cell(channels.at("queued_bytes")) + " bytes"});
  lines.add({"gaps", cell(channels.at("gaps"))});
  lines.add({"dropped returns", cell(channels.at("dropped_returns"))});
  for (const auto& one : channels.at("stalled")) {
    const auto seconds = one.at("for_ms").get<std::uint64_t>() / 1'000;
    lines.add({"stalled", "to " + cell(one.at("receiver")) + " for " + std::to_string(seconds) +
                              " s: " + cell(one.at("why"))});
  }
}

void print_group(const json& group) {
  table lines({"group", cell(group.at("name"))});
  lines.add({"leader", leader_of(group)});
  lines.add({"seen as", cell(group.at("role"))});
  for (const auto* field : {"term", "first", "commit", "applied", "stable", "last", "pending",
                            "transferring_to", "available"}) {
    lines.add({field, cell(group.at(field))});
  }
  if (group.contains("version") && !has_problem(group, "unregistered")) {
    lines.add({"version", version_text(group.at("version"))});
    lines.add({"exceptions", cell(group.at("processor_exceptions"))});
  }
  if (group.contains("quota")) {
    lines.add({"size", size_quota_text(group.at("quota"))});
    lines.add({"write rate", rate_quota_text(group.at("quota"))});
  }
  if (group.contains("channels")) add_channels(lines, group.at("channels"));
  lines.print(std::cout);
  std::cout << '\n';
  print_members(group);
}

outcome list_kind(session& s, const std::string& kind) {
  const auto names = ask_for_groups(s, kind);
  if (!names) return raft::unexpected(names.error());
  if (s.output == output_format::json) return report(s, {{"groups", *names}}, {});
  for (const auto& name : *names) std::cout << printable(name) << '\n';
  return {};
}

outcome list_largest(session& s, const std::string& kind) {
  const auto answer = send_for_json(
      s, {"GET", "/admin/v1/overview?limit=0&of=" + http::percent_encode(kind), {}, {}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  if (s.output == output_format::json) return report(s, {{"groups", answer->at("largest")}}, {});
  table lines({"GROUP", "KIB", "LEADER", "VOTERS"});
  for (const auto& group : answer->at("largest")) {
    const auto kib = (group.at("bytes").get<std::uint64_t>() + 1023) / 1024;
    lines.add({cell(group.at("name")), std::to_string(kib), cell(group.at("leader")),
               id_list(group.at("voters"))});
  }
  lines.print(std::cout);
  return {};
}

outcome group_list(session& s, const group_arguments& arguments) {
  if (arguments.lists_largest) return list_largest(s, arguments.group);
  if (!arguments.group.empty()) return list_kind(s, arguments.group);
  auto answer = send_for_json(s, {"GET", "/admin/v1/groups", {}, {}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  std::vector<group_listing> listings{{{}, *answer}};
  if (answer->contains("placement")) {
    listings = list_groups_at(s, s.client.endpoints());
    (*answer)["groups"] = with_other_shards(answer->at("groups"), listings, read_placement(s));
  }
  if (s.output == output_format::json) {
    std::cout << *answer << '\n';
  } else {
    print_groups(answer->at("groups"));
    print_problem_lines(problems_across(listings));
  }
  return {};
}

outcome group_show(session& s, const group_arguments& arguments) {
  const auto view = best_view(s, group_target(arguments.group));
  if (!view) return raft::unexpected<failure>(view.error());
  if (s.output == output_format::json) {
    std::cout << *view << '\n';
  } else {
    print_group(*view);
    // The view is the leader's, and most problems are those of another replica.
    auto problems = problems_across(list_groups_at(s, s.client.endpoints()));
    std::erase_if(problems, [id = codec::stored_id_of(arguments.group)](const auto& problem) {
      return codec::stored_id_of(problem.group) != id;
    });
    print_problem_lines(problems);
  }
  return {};
}

/// For a change that is safe to repeat: does so while its outcome is unknown and there is time.
/// `advice` says how the user can repeat it.
raft::expected<json, failure> send_until_known(session& s, const http_request& request,
                                               const std::string& advice) {
  constexpr int repetitions_max = 3;
  const auto deadline = cluster_client::clock::now() + s.client.timeout() / 2;
  auto first = send_for_json(s, request);
  if (first || first.error().exit_code != exit_outcome_unknown) return first;
  for (int i = 0; i < repetitions_max && cluster_client::clock::now() < deadline; ++i) {
    auto again = send_for_json(s, request);
    if (again || again.error().code == "duplicate_group") return again;
    if (request.method == "DELETE" && again.error().code == "unknown_group") {
      return json{{"removed", true}};
    }
  }
  auto failed = first.error();
  failed.message += "; to retry safely, " + advice;
  return raft::unexpected<failure>(failed);
}

raft::expected<json, failure> send_creation(session& s, const group_arguments& arguments) {
  http_request request{"PUT", group_target(arguments.group), {}, {}, true};
  auto key = arguments.idempotency_key;
  if (key.empty() && !arguments.must_be_new) return send_for_json(s, request);
  if (key.empty()) key = random_idempotency_key();
  request.headers = {{"If-None-Match", "*"}, {"Idempotency-Key", key}};
  return send_until_known(s, request, "add --idempotency-key " + key);
}

outcome group_create(session& s, const group_arguments& arguments) {
  const auto answer = send_creation(s, arguments);
  if (!answer) return raft::unexpected<failure>(answer.error());
  const bool is_new = answer->at("created").get<bool>();
  return report(s, *answer,
                "group " + arguments.group + (is_new ? " is ready" : " already exists"));
}

/// Finds the group's ID first, so that no attempt can reach a later group of that name.
raft::expected<json, failure> send_removal(session& s, std::string group) {
  if (codec::split_exact_name(group).id.is_none()) {
    auto found = send_for_json(s, {"GET", group_target(group) + "/id", {}, {}});
    if (!found && found.error().code == "forbidden") {
      return send_for_json(s,
                           {"DELETE", group_target(group), {}, {}, true});  // names its permission
    }
    // The error quotes a group whose removal is unfinished.
    group = found ? cell(found->at("exact_name"))
                  : std::string(codec::exact_name_quoted_in(found.error().message, group));
    if (group.empty()) return found;
  }
  return send_until_known(s, {"DELETE", group_target(group), {}, {}, true},
                          "run troupectl group remove " + group);
}

outcome group_id(session& s, const group_arguments& arguments) {
  const auto answer = send_for_json(s, {"GET", group_target(arguments.group) + "/id", {}, {}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  return report(s, *answer, cell(answer->at("exact_name")));
}

outcome group_limit(session& s, const group_arguments& arguments) {
  const auto answer = send_quota(s, group_target(arguments.group), arguments.limits);
  if (!answer) return raft::unexpected<failure>(answer.error());
  return report(s, *answer, "group " + arguments.group + ": " + quota_text(*answer));
}

outcome group_remove(session& s, const group_arguments& arguments) {
  if (arguments.group.find(':') != std::string::npos) {
    const auto answer = send_removal(s, arguments.group);
    if (!answer) return raft::unexpected<failure>(answer.error());
    return report(s, *answer, "group " + arguments.group + " is removed");
  }
  // The nodes take up to a minute to free the space of a large state.
  constexpr std::chrono::milliseconds erasing_max{65'000};
  const http_request request{"DELETE", group_target(arguments.group), {}, {}};
  failure last;
  for (const auto& endpoint : s.client.endpoints()) {
    const auto answer = s.client.ask(endpoint, request, s.client.timeout() + erasing_max);
    if (answer && answer->status == 200) {
      return report(s, {{"removed", true}}, "group " + arguments.group + " is removed");
    }
    last = answer ? failure_of(request, *answer) : answer.error();
    if (last.exit_code != exit_unreachable) break;
  }
  return raft::unexpected(last);
}

outcome leader_transfer(session& s, const group_arguments& arguments) {
  const auto& group = arguments.group;
  const auto& to = arguments.to;
  const auto answer = send_for_json(s, {"POST",
                                        group_target(group) + "/transfer",
                                        json{{"to", to}}.dump(),
                                        {{"Content-Type", "application/json"}}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  if (s.output == output_format::json) {
    std::cout << *answer << '\n';
  } else {
    std::cout << "accepted: transferring leadership of " << group << " to " << to
              << "; see troupectl group show " << group << '\n';
  }
  return {};
}

}  // namespace

void print_groups(const json& groups) {
  table lines(
      {"GROUP", "LEADER", "TERM", "ROLE", "COMMIT", "APPLIED", "LAST", "MEMBERS", "VERSION"});
  std::map<std::string, std::pair<std::size_t, std::size_t>> kinds;  // groups, and those led
  for (const auto& group : groups) {
    if (group.contains("kind")) {
      auto& [all, led] = kinds[cell(group.at("kind"))];
      ++all;
      led += group.at("leader").is_null() ? 0 : 1;
      continue;
    }
    lines.add({cell(group.at("name")), leader_of(group), cell(group.at("term")),
               cell(group.at("role")), cell(group.at("commit")), cell(group.at("applied")),
               cell(group.at("last")), std::to_string(group.at("members").size()),
               cell(group.value("version", json::object()).value("active", json()))});
  }
  lines.print(std::cout);
  if (kinds.empty()) return;
  table sums({"KIND", "GROUPS", "WITH LEADER"});
  for (const auto& [name, count] : kinds) {
    sums.add({name, std::to_string(count.first), std::to_string(count.second)},
             count.first == count.second ? tone::good : tone::bad);
  }
  std::cout << '\n';
  sums.print(std::cout);
}

void add_group_commands(CLI::App& app, command& selected) {
  auto* group =
      app.add_subcommand("group", "inspect and manage Raft groups")->require_subcommand(1);
  const auto [list, listed] =
      add_command(*group, "list", "list all groups, as seen by one node", selected, group_list);
  list->add_option("kind", listed->group, "list the names of this kind's groups instead");
  list->add_flag("--largest", listed->lists_largest,
                 "list the ten largest groups, of the kind if one is given");
  const auto [create, created] = add_command(
      *group, "create", "create a group of a kind, unless it exists", selected, group_create);
  create->add_option("group", created->group, "KIND:KEY, such as tenant:acme")->required();
  create->add_flag("--new", created->must_be_new, "fail if the name is taken, as a sign-up must");
  create->add_option("--idempotency-key", created->idempotency_key,
                     "like --new, but succeed if this key has created the group");
  const auto [id, identified] =
      add_command(*group, "id", "print a group's exact name, KIND:KEY@ID", selected, group_id);
  id->add_option("group", identified->group, "KIND:KEY, such as tenant:acme")->required();
  const auto [show, shown] =
      add_command(*group, "show", "show a group and its members", selected, group_show);
  show->add_option("group", shown->group, "name of the group")->required();
  const auto [remove, removed] =
      add_command(*group, "remove", "delete a group with all its data", selected, group_remove);
  remove->add_option("group", removed->group, "name of the group")->required();
  remove->footer(
      "A group of a kind (KIND:KEY) is deleted at once, with the permissions that name it. If\n"
      "that is interrupted, repeat it with the exact name that the error gives. Any other group\n"
      "must no longer be registered, and every node must be running.");
  const auto [limit, limited] = add_command(
      *group, "limit", "override the quota that a group has from its kind", selected, group_limit);
  limit->add_option("group", limited->group, "KIND:KEY, such as tenant:acme")->required();
  add_quota_options(*limit, limited->limits);
  limit->footer(
      "A limit that is not given stays as it is, and inherit returns to that of the kind. Without\n"
      "options, the command shows the quota.");
  add_move_command(*group, selected);
  add_call_commands(*group, selected);
  add_control_commands(*group, selected);

  auto* leader = app.add_subcommand("leader", "manage group leaders")->require_subcommand(1);
  const auto [transfer, wanted] = add_command(
      *leader, "transfer", "transfer leadership to another member", selected, leader_transfer);
  transfer->add_option("group", wanted->group, "name of the group")->required();
  transfer->add_option("--to", wanted->to, "node id or peer address")->required();
}

}  // namespace troupe::apps
