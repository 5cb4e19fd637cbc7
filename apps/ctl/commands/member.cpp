#include <algorithm>
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/group_problems.hpp"
#include "apps/ctl/placement/node_changes.hpp"
#include "apps/ctl/table.hpp"
#include "codec/address.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// What is to be done, one step after the other.
struct wanted_members {
  std::string group;  ///< empty: all groups
  std::vector<member_changes> steps;
  std::string transition;
  std::string done;  ///< what to say of a group where it is done
  std::vector<std::string> ignored{};
};

struct meant_groups {
  std::vector<std::string> names;
  bool is_placed = false;  ///< all groups are meant, and placement decides their members
};

/// The given group, or all groups that are on every node if none is given.
raft::expected<meant_groups, failure> member_groups(session& s, const std::string& group) {
  if (!group.empty()) return meant_groups{{group}};
  const auto answer = groups_of_a_member(s);
  if (!answer) return raft::unexpected<failure>(answer.error());
  meant_groups meant{{}, answer->contains("placement")};
  for (const auto& each : answer->at("groups")) {
    if (meant.is_placed && each.contains("app")) continue;
    // A group that is not founded yet will get the cluster's members.
    const bool is_not_founded =
        each.value("term", std::uint64_t{1}) == 0 && has_problem(each, "not_founded");
    if (!is_not_founded) meant.names.push_back(each.at("name"));
  }
  return meant;
}

/// With placement, only whole nodes are added and removed.
outcome change_placed_members(session& s, const wanted_members& wanted) {
  const auto& step = wanted.steps.front();
  if (step.size() == 1 && step.front().op == member_op::add) {
    return add_placed_node(s, step.front().id, step.front().address, wanted.steps.size() > 1);
  }
  if (step.size() == 1 && step.front().op == member_op::remove) {
    return remove_placed_node(s, step.front().id, wanted.ignored);
  }
  return raft::unexpected<failure>(
      {exit_refused,
       "placement is enabled and chooses the voters; use member add, member remove, node drain "
       "or group move"});
}

void report_groups(const session& s, const meant_groups& groups, const char* result,
                   const std::string& text, const json& error = nullptr) {
  auto all = json::array();
  for (const auto& group : groups.names) {
    all.push_back({{"group", group}, {"result", result}, {"error", error}});
    if (s.output != output_format::json && !text.empty())
      std::cout << group << ": " << text << '\n';
  }
  if (s.output == output_format::json) std::cout << json{{"groups", all}} << '\n';
}

outcome change_members(session& s, const wanted_members& wanted) {
  for (const auto& change : wanted.steps.front()) {
    if (auto checked = check_peer_address(s, change.address); !checked) return checked;
  }
  const auto groups = member_groups(s, wanted.group);
  if (!groups) return raft::unexpected<failure>(groups.error());
  if (wanted.group.empty() &&
      std::ranges::count(wanted.steps.front(), member_op::remove, &member_change::op) > 0) {
    if (auto checked = check_no_unregistered(s, wanted.ignored); !checked) return checked;
  }
  if (groups->is_placed) return change_placed_members(s, wanted);
  bool has_changed = false;
  for (const auto& step : wanted.steps) {
    const auto done = change_roles(s, wanted.group, step, wanted.transition);
    if (!done) {
      report_groups(s, *groups, "failed", {}, done.error().message);
      return raft::unexpected<failure>(done.error());
    }
    has_changed = has_changed || *done;
  }
  report_groups(s, *groups, has_changed ? "done" : "already",
                has_changed ? wanted.done : "nothing to do");
  return {};
}

outcome replace_member(session& s, std::uint64_t id, const std::string& address,
                       const std::vector<std::string>& ignored) {
  // The node is removed first, so its address must not turn out to be wrong afterwards.
  if (!address.empty() && !codec::split_address(address)) {
    return raft::unexpected<failure>({exit_usage, "the address " + address + " is not HOST:PORT"});
  }
  if (auto checked = check_peer_address(s, address); !checked) return checked;
  const auto groups = member_groups(s, {});
  if (!groups) return raft::unexpected<failure>(groups.error());
  if (auto checked = check_no_unregistered(s, ignored); !checked) return checked;
  if (groups->is_placed) return replace_placed_node(s, id, address, ignored);
  const auto done = replace_voter(s, id, address, ignored);
  const auto votes = "node " + std::to_string(id) + " is a voter";
  auto all = json::array();
  std::string text;
  for (const auto& group : groups->names) {
    all.push_back({{"group", group}, {"votes", done.has_value()}});
    text.append(text.empty() ? "" : "\n").append(group).append(": ").append(votes);
  }
  if (done) return report(s, {{"groups", all}}, *done ? text : "nothing to do: " + votes);
  if (s.output == output_format::json) std::cout << json{{"groups", all}} << '\n';
  return raft::unexpected<failure>(done.error());
}

void print_configuration(const json& groups) {
  table lines({"GROUP", "MEMBER", "ADDRESS", "ROLE", "STATE", "MATCH", "NEXT", "ACTIVE"});
  for (const auto& group : groups) {
    const auto name = cell(group.at("group")) + (group.at("joint").get<bool>() ? " (joint)" : "");
    for (const auto& member : group.at("members")) {
      lines.add({name, cell(member.at("id")), cell(member.at("address")), cell(member.at("role")),
                 cell(member.at("state")), cell(member.at("match")), cell(member.at("next")),
                 cell(member.at("active"))});
    }
  }
  lines.print(std::cout);
}

outcome list_members(session& s, const std::string& only) {
  const auto groups = member_groups(s, only);
  if (!groups) return raft::unexpected<failure>(groups.error());
  auto shown = json::array();
  for (const auto& group : groups->names) {
    const auto view = best_view(s, group_target(group) + "/members");
    if (!view) return raft::unexpected<failure>(view.error());
    shown.push_back(*view);
  }
  if (s.output == output_format::json) {
    std::cout << json{{"groups", shown}} << '\n';
  } else {
    print_configuration(shown);
    if (groups->is_placed)
      std::cout << "for the groups of apps and kinds: troupectl placement show\n";
  }
  return {};
}

// ---- the command line --------------------------------------------------------------------------

struct member_arguments {
  std::string group;
  std::uint64_t id = 0;
  std::string address;
  bool voter = false;
  bool promote = false;
  std::string transition;
  std::vector<std::string> changes;
  std::vector<std::string> ignored;
};

using arguments_ptr = std::shared_ptr<member_arguments>;

wanted_members wanted_for(const member_arguments& given, member_changes step, std::string done) {
  return {given.group, {std::move(step)}, given.transition, std::move(done), given.ignored};
}

wanted_members wanted_addition(const member_arguments& given) {
  const auto who = std::to_string(given.id);
  auto wanted = wanted_for(
      given, {{member_op::add, given.id, given.address, given.voter || given.promote}},
      "added " + who +
          (given.voter ? ", which becomes a voter once it has caught up" : " as a learner"));
  if (given.promote) {
    wanted.steps.push_back({{member_op::promote, given.id, {}, false}});
    wanted.done = "added " + who + ", which is now a voter";
  }
  return wanted;
}

wanted_members wanted_changes(const member_arguments& given) {
  member_changes step;
  std::string done = "changed";
  for (const auto& text : given.changes) {
    step.push_back(*parse_member_change(text));
    done += " " + to_text(step.back());
  }
  if (given.transition == "explicit")
    done += "; to end the joint configuration: troupectl member leave-joint";
  return wanted_for(given, std::move(step), std::move(done));
}

std::string check_change(const std::string& text) {
  const auto change = parse_member_change(text);
  return change ? "" : change.error();
}

/// A subcommand; `make` says what it wants, once the arguments are there.
std::pair<CLI::App*, arguments_ptr> add_change_command(
    CLI::App& member, const char* name, const char* help, command& selected,
    std::function<wanted_members(const member_arguments&)> make) {
  const auto given = std::make_shared<member_arguments>();
  auto* app = member.add_subcommand(name, help);
  app->add_option("--group", given->group, "only this group (default: all groups)");
  app->callback([&selected, given, make = std::move(make)] {
    selected = [wanted = make(*given)](session& s) { return change_members(s, wanted); };
  });
  return {app, given};
}

void add_id(CLI::App& app, const arguments_ptr& given) {
  app.add_option("id", given->id, "id of the node")
      ->required()
      ->check(CLI::Range(std::uint64_t{1}, (std::uint64_t{1} << 63U) - 1));
}

/// A change of one member by its id alone.
void add_simple(CLI::App& member, const char* name, const char* help, member_op op,
                const char* done, command& selected) {
  const auto [app, given] =
      add_change_command(member, name, help, selected, [op, done](const auto& arguments) {
        return wanted_for(arguments, {{op, arguments.id, {}, false}},
                          done + std::string(" ") + std::to_string(arguments.id));
      });
  add_id(*app, given);
  if (op == member_op::remove) add_ignore_option(*app, given->ignored);
}

void add_add(CLI::App& member, command& selected) {
  const auto [app, given] = add_change_command(
      member, "add", "add a node, started with --join, as a learner", selected, wanted_addition);
  add_id(*app, given);
  app->add_option("address", given->address, "its peer address, host:port")->required();
  auto* voter =
      app->add_flag("--voter", given->voter, "promote it automatically once it has caught up");
  app->add_flag("--promote", given->promote, "wait until it has caught up, then promote it")
      ->excludes(voter);
}

void add_replace(CLI::App& member, command& selected) {
  const auto given = std::make_shared<member_arguments>();
  auto* app = member.add_subcommand(
      "replace", "re-add a node that lost its data and wait until it is a voter");
  add_id(*app, given);
  app->add_option("address", given->address,
                  "its peer address, host:port (default: the previous one)");
  add_ignore_option(*app, given->ignored);
  app->callback([&selected, given] {
    selected = [given](session& s) {
      return replace_member(s, given->id, given->address, given->ignored);
    };
  });
}

void add_change(CLI::App& member, command& selected) {
  const auto [app, given] =
      add_change_command(member, "change", "apply several changes atomically (joint consensus)",
                         selected, wanted_changes);
  app->add_option("changes", given->changes,
                  "add:ID@HOST:PORT, add-voter:ID@HOST:PORT, promote:ID, demote:ID, remove:ID")
      ->required()
      ->check(check_change);
  app->add_option("--transition", given->transition,
                  "automatic (default), implicit, or explicit: joint until leave-joint")
      ->check(CLI::IsMember({"automatic", "implicit", "explicit"}));
  add_ignore_option(*app, given->ignored);
}

}  // namespace

void add_member_commands(CLI::App& app, command& selected) {
  auto* member = app.add_subcommand("member", "manage group membership")->require_subcommand(1);
  member->footer(
      "A command waits until every group has followed, and gives up after --timeout without\n"
      "progress. A change that would leave a group no responding majority is rejected, and "
      "changes\n"
      "none. Repeat an interrupted command to resume it.\n"
      "With placement enabled, only add, remove and replace apply: the planner chooses the voters\n"
      "and moves the groups, and remove drains the node first.");
  auto* list = member->add_subcommand("list", "list group members and their replication progress");
  const auto group = std::make_shared<std::string>();
  list->add_option("--group", *group, "only this group (default: all groups)");
  list->callback(
      [&selected, group] { selected = [group](session& s) { return list_members(s, *group); }; });
  add_add(*member, selected);
  add_simple(*member, "promote", "promote a learner to voter once it has caught up",
             member_op::promote, "promoted", selected);
  add_simple(*member, "demote", "demote a voter to learner", member_op::demote, "demoted",
             selected);
  add_simple(*member, "remove", "remove a node", member_op::remove, "removed", selected);
  add_replace(*member, selected);
  add_change(*member, selected);
  add_change_command(*member, "leave-joint", "leave an explicit joint configuration", selected,
                     [](const auto& given) { return wanted_for(given, {}, "left"); });
}

}  // namespace troupe::apps
