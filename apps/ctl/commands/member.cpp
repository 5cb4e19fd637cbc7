#include <algorithm>
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/group_change.hpp"
#include "apps/ctl/group_problems.hpp"
#include "apps/ctl/placement/node_changes.hpp"
#include "apps/ctl/table.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// What is to be done in each group, one step after the other.
struct wanted_members {
  std::string group;  ///< empty: all groups
  std::vector<member_changes> steps;
  std::string transition;
  std::string done;  ///< what to say of a group where it is done
  std::vector<std::string> ignored{};
};

raft::expected<group_outcome, failure> take_steps(session& s, const std::string& group,
                                                  const wanted_members& wanted) {
  // What the last step leads to may be there, and steps before it would undo it.
  const auto seen = wanted.steps.size() > 1
                        ? is_done_already(s, group, wanted.steps.back(), wanted.transition)
                        : evidence::none;
  if (seen == evidence::certain) return group_outcome::already;
  auto done = raft::expected<group_outcome, failure>(group_outcome::already);
  for (const auto& step : wanted.steps) {
    done = change_group(s, group, step, wanted.transition);
    if (!done) break;
  }
  if (!done && seen == evidence::likely && may_mean_done(done.error()))
    return group_outcome::already;
  return done;
}

/// If `failed` is about a learner that cannot catch up because it is rejected, the rejection.
std::optional<failure> rejection_behind(const session& s, const failure& failed,
                                        const wanted_members& wanted) {
  if (failed.code != "not_caught_up") return std::nullopt;
  for (const auto& change : wanted.steps.back()) {
    if (change.op != member_op::add && change.op != member_op::promote) continue;
    if (auto rejection = rejection_of(s, change.id)) return rejection;
  }
  return std::nullopt;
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

void report_group(const session& s, const std::string& group,
                  const raft::expected<group_outcome, failure>& done, const wanted_members& wanted,
                  json& report) {
  std::string state = "failed";
  if (done) state = *done == group_outcome::done ? "done" : "already";
  report.push_back({{"group", group},
                    {"result", state},
                    {"error", done ? json(nullptr) : json(done.error().message)}});
  if (s.output == output_format::json) return;
  std::cout << group << ": ";
  if (done) std::cout << (state == "done" ? wanted.done : "nothing to do") << std::endl;
  if (!done) std::cout << "failed: " << done.error().message << std::endl;
}

/// Checks all groups first. Goes on with the other groups when one fails, unless a new node is
/// rejected, and ends with the first failure's code.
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
  if (wanted.group.empty()) {
    if (const auto checked = check_all_groups(s, wanted.steps.front(), wanted.transition);
        !checked) {
      return raft::unexpected<failure>(
          rejection_behind(s, checked.error(), wanted).value_or(checked.error()));
    }
  }
  auto report = json::array();
  std::optional<failure> rejection;
  std::optional<failure> first_failure;
  auto so_far = group_outcome::already;
  const auto change_one = [&](const std::string& group, bool is_shard) {
    if (rejection) return;
    auto done = take_steps(s, group, wanted);
    if (!done && is_shard && done.error().code == "unknown_group") return;  // removed meanwhile
    if (!done) rejection = rejection_behind(s, done.error(), wanted);
    if (rejection) done = raft::unexpected<failure>(*rejection);
    if (!done && !first_failure) first_failure = done.error();
    if (done && *done == group_outcome::done) so_far = *done;
    report_group(s, group, done, wanted, report);
  };
  // Shards do not follow into a joint configuration, so a command changes each as well.
  const bool is_joint = wanted.transition == "explicit" || wanted.steps.back().empty();
  for (const auto& group : is_joint ? groups->names : groups->without_shards()) {
    change_one(group, groups->shards.contains(group));
  }
  if (groups->shards_follow && !is_joint && !first_failure) {
    const auto differing = await_shards(s, wanted.steps.back());
    if (!differing) return raft::unexpected<failure>(differing.error());
    for (const auto& shard : groups->shards) {
      if (!differing->contains(shard)) report_group(s, shard, so_far, wanted, report);
    }
    for (const auto& shard : *differing) change_one(shard, true);
  }
  if (s.output == output_format::json) std::cout << json{{"groups", report}} << '\n';
  if (!first_failure) {
    const bool stays_joint = wanted.transition == "explicit";
    for (const auto& change : wanted.steps.back()) {
      if (change.op == member_op::remove && !stays_joint) await_removal(s, change.id, wanted.group);
    }
    return {};
  }
  first_failure->message = "the change was not applied to every group: " + first_failure->message +
                           ". Run the same command again to resume";
  return raft::unexpected<failure>(*first_failure);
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
      given, {{member_op::add, given.id, given.address, given.voter}},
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
      "A change is retried in each group until --timeout while another change is in progress,\n"
      "there is no leader, or the learner to promote has not caught up. A change that would leave\n"
      "no responding majority is rejected; all groups are checked first. Repeat an interrupted\n"
      "command to resume it.\n"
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
  add_replace_command(*member, selected);
  add_change(*member, selected);
  add_change_command(*member, "leave-joint", "leave an explicit joint configuration", selected,
                     [](const auto& given) { return wanted_for(given, {}, "left"); });
}

}  // namespace troupe::apps
