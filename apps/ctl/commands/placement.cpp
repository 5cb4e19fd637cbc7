// troupectl placement and group move: which nodes hold which groups.
#include <algorithm>
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/placement/reasons.hpp"
#include "apps/ctl/quotas.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "http/wire/text_forms.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// A longer list of groups is printed only on request.
constexpr std::size_t placed_groups_shown_max = 40;

struct placement_arguments {
  std::uint32_t replicas = 0;  ///< 0: unchanged
  std::string repair_after;    ///< empty: unchanged
  bool shows_all = false;
};

struct kind_arguments {
  std::string kind;
  std::uint32_t replicas = 0;
  std::vector<std::string> zones;
  bool one_per_zone = false;
  bool resets = false;
  quota_arguments limits;
};

struct move_arguments {
  std::string group;
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::vector<std::uint64_t> voters;
  bool cancels = false;
};

/// A number without a unit would be too easy to misread.
parsed<std::uint64_t> parse_repair_after(const std::string& text) {
  auto ms = parse_quantity(text, unit::milliseconds, 1'000, 30ULL * 86'400'000);
  if (ms && text.find_first_not_of("0123456789. ") != std::string::npos) return ms;
  return raft::unexpected<std::string>("must be from 1s to 30d, with a unit: 90s, 5min, 2h");
}

std::string duration_text(std::uint64_t ms) {
  constexpr std::uint64_t minute_ms = 60'000;
  if (ms >= minute_ms && ms % minute_ms == 0) return std::to_string(ms / minute_ms) + " min";
  return ms % 1'000 == 0 ? std::to_string(ms / 1'000) + " s" : std::to_string(ms) + " ms";
}

std::string mib_cell(const json& bytes) {
  return bytes.is_null() ? "-" : std::to_string(bytes.get<std::uint64_t>() >> 20U);
}

std::string settings_text(const json& placement) {
  if (placement.at("mode") == "disabled") {
    return "placement is disabled: every node holds every group";
  }
  return "placement is " + cell(placement.at("mode")) + ": " + cell(placement.at("replicas")) +
         " replicas per group, repair after " + duration_text(placement.at("repair_after_ms"));
}

/// `wanted` has the members of the route's body.
std::string kind_placement_text(const std::string& kind, const json& wanted) {
  std::string zones;
  for (const auto& zone : wanted.at("zones")) zones += (zones.empty() ? "" : ", ") + cell(zone);
  const auto& replicas = wanted.at("replicas");
  return "kind " + kind + ": " + (replicas == 0 ? "the usual number of" : cell(replicas)) +
         " replicas per group, " + (zones.empty() ? "in any zone" : "only in " + zones) +
         (wanted.at("one_per_zone") == true ? ", one per zone" : "");
}

std::string kind_quota_text(const std::string& kind, const json& limits) {
  return "kind " + kind + ": each group has " + quota_text(limits);
}

void warn_if_stale(const json& shown) {
  if (shown.at("current") == true) return;
  std::cerr << "troupectl: warning: this node reaches no quorum of the directory, so its view may "
               "be out of date\n";
}

void print_placed_nodes(const json& nodes) {
  table lines({"NODE", "ADDRESS", "ZONE", "WEIGHT", "GROUPS", "LEADS", "MIB", "FREE MIB", "STATE"});
  for (const auto& node : nodes) {
    const auto zone = cell(node.at("zone"));
    const auto state = cell(node.at("state"));
    lines.add({cell(node.at("id")), cell(node.at("address")), zone.empty() ? "-" : zone,
               cell(node.at("weight")), cell(node.at("shards")), cell(node.at("leaders")),
               mib_cell(node.at("bytes")), mib_cell(node.at("disk_free_bytes")),
               state + (node.at("draining") == true ? ", draining" : "")},
              state == "up" ? tone::good : tone::bad);
  }
  lines.print(std::cout);
}

/// Empty for a group that is at rest and healthy.
std::string state_of_placed_group(const json& group) {
  std::vector<std::string> parts;
  if (group.at("leader").is_null()) parts.emplace_back("no leader");
  if (const auto& move = group.at("move"); !move.is_null()) {
    std::string text = "moving";
    if (!move.at("from").empty()) text += " from " + id_list(move.at("from"));
    if (!move.at("to").empty()) text += " to " + id_list(move.at("to"));
    parts.push_back(text + ": " + cell(move.at("message")));
  } else if (group.at("converged") == false) {
    parts.emplace_back("changing members");
  }
  for (const auto& fault : group.at("faults")) {
    if (fault == "zone_majority") parts.emplace_back("one zone has a majority");
    if (fault == "missing_replica") parts.emplace_back("missing a replica");
    if (fault == "misplaced") parts.emplace_back("in a zone that its kind does not allow");
  }
  if (!group.at("retiring").empty()) {
    parts.push_back("deleting on " + id_list(group.at("retiring")));
  }
  return some_names(parts);
}

void print_placed_groups(const json& groups, bool shows_all) {
  const bool is_short = shows_all || groups.size() <= placed_groups_shown_max;
  table lines({"GROUP", "VOTERS", "LEADER", "MIB", "STATE"});
  std::size_t shown = 0;
  for (const auto& group : groups) {
    const auto state = state_of_placed_group(group);
    if (!is_short && (state.empty() || shown == placed_groups_shown_max)) continue;
    ++shown;
    const bool is_bad = group.at("leader").is_null() || !group.at("faults").empty();
    lines.add({cell(group.at("name")), id_list(group.at("voters")), cell(group.at("leader")),
               mib_cell(group.at("bytes")), state.empty() ? "ok" : state},
              is_bad ? tone::bad : tone::plain);
  }
  if (shown > 0) lines.print(std::cout);
  if (shown == groups.size()) return;
  const auto busy = std::count_if(groups.begin(), groups.end(), [](const json& group) {
    return !state_of_placed_group(group).empty();
  });
  std::cout << groups.size() << " groups, of which " << busy
            << " are changing or have a fault; --all lists every group\n";
}

outcome show_placement(session& s, const placement_arguments& given) {
  const auto shown = send_for_json(s, {"GET", "/admin/v1/placement", {}, {}});
  if (!shown) return raft::unexpected(shown.error());
  warn_if_stale(*shown);
  if (s.output == output_format::json) return report(s, *shown, {});
  std::cout << settings_text(*shown) << '\n';
  for (const auto& kind : shown->value("kinds", json::array())) {
    const auto name = cell(kind.at("name"));
    if (kind.contains("placement")) {
      std::cout << printable(kind_placement_text(name, kind.at("placement"))) << '\n';
    }
    if (kind.contains("quota")) {
      std::cout << printable(kind_quota_text(name, kind.at("quota"))) << '\n';
    }
  }
  std::cout << '\n';
  print_placed_nodes(shown->at("nodes"));
  std::cout << '\n';
  print_placed_groups(shown->at("groups"), given.shows_all);
  return {};
}

outcome show_plan(session& s, const placement_arguments& /*given*/) {
  const auto plan = send_for_json(s, {"GET", "/admin/v1/placement/plan", {}, {}});
  if (!plan) return raft::unexpected(plan.error());
  warn_if_stale(*plan);
  if (s.output == output_format::json) return report(s, *plan, {});
  for (const auto& change : plan->at("health")) {
    std::cout << "record node " << change.at("node") << " as " << cell(change.at("state")) << '\n';
  }
  table lines({"ACTION", "GROUP", "FROM", "TO", "REASON"});
  std::size_t steps = 0;
  for (const auto& [list, action] : {std::pair{"cancellations", "cancel move"},
                                     {"moves", "move replica"},
                                     {"transfers", "move leader"}}) {
    for (const auto& step : plan->at(list)) {
      ++steps;
      lines.add({action, cell(step.at("group")), id_list(step.value("from", json())),
                 id_list(step.value("to", json())), cell(step.at("message"))});
    }
  }
  if (steps > 0) lines.print(std::cout);
  if (steps == 0 && plan->at("health").empty()) std::cout << "no new moves\n";
  for (const auto& line : wait_lines(plan->at("waits"))) {
    std::cout << "waiting: " << printable(line) << '\n';
  }
  return {};
}

raft::expected<json, failure> post_json(session& s, const std::string& target, const json& body) {
  return send_for_json(s, {"POST", target, body.dump(), {{"Content-Type", "application/json"}}});
}

outcome change_placement(session& s, const std::string& action, const json& body) {
  const auto done = post_json(s, "/admin/v1/placement/" + action, body);
  if (!done) return raft::unexpected(done.error());
  // The change is committed even if its result cannot be read.
  const auto now = send_for_json(s, {"GET", "/admin/v1/placement?consistency=local", {}, {}});
  return report(s, *done, now ? settings_text(*now) : "accepted");
}

outcome enable_placement(session& s, const placement_arguments& given) {
  auto body = json::object();
  if (given.replicas != 0) body["replicas"] = given.replicas;
  if (!given.repair_after.empty()) {
    body["repair_after_ms"] = *parse_repair_after(given.repair_after);
  }
  return change_placement(s, "enable", body);
}

outcome pause_placement(session& s, const placement_arguments& /*given*/) {
  return change_placement(s, "pause", json::object());
}

outcome resume_placement(session& s, const placement_arguments& /*given*/) {
  return change_placement(s, "resume", json::object());
}

outcome place_kind(session& s, const kind_arguments& given) {
  const bool restricts = given.replicas != 0 || !given.zones.empty() || given.one_per_zone;
  if (restricts ? given.resets : !given.resets && given.limits.empty()) {
    return raft::unexpected<failure>(
        {exit_usage,
         "give --replicas, --zones or --one-per-zone, or else --reset; or give --size-max or "
         "--write-rate-max"});
  }
  const auto target = "/admin/v1/kinds/" + http::percent_encode(given.kind);
  json shown{{"accepted", true}};
  std::string placed;
  if (restricts || given.resets) {
    const json body{
        {"replicas", given.replicas}, {"zones", given.zones}, {"one_per_zone", given.one_per_zone}};
    const auto text = body.dump(-1, ' ', false, json::error_handler_t::replace);
    const auto done = send_for_json(
        s, {"PUT", target + "/placement", text, {{"Content-Type", "application/json"}}});
    if (!done) return raft::unexpected(done.error());
    placed = kind_placement_text(given.kind, body);
  }
  if (given.limits.empty()) return report(s, shown, placed);
  const auto limits = send_quota(s, target, given.limits);
  if (!limits) {
    auto failed = limits.error();
    if (!placed.empty()) {
      failed.message = "the kind is placed; setting its quota: " + failed.message;
    }
    return raft::unexpected(failed);
  }
  shown["quota"] = *limits;
  return report(s, shown,
                (placed.empty() ? "" : placed + "; ") + kind_quota_text(given.kind, *limits));
}

outcome move_group(session& s, const move_arguments& given) {
  if (!given.cancels && given.from == 0 && given.voters.empty()) {
    return raft::unexpected<failure>({exit_usage, "give --from and --to, --voters or --cancel"});
  }
  const auto target = group_target(given.group) + "/move";
  const auto body = given.voters.empty() ? json{{"from", given.from}, {"to", given.to}}
                                         : json{{"voters", given.voters}};
  const auto done =
      given.cancels ? send_for_json(s, {"DELETE", target, {}, {}}) : post_json(s, target, body);
  if (!done) return raft::unexpected(done.error());
  return report(s, *done,
                "accepted: " + given.group +
                    (given.cancels ? " returns to its previous nodes" : " is moving") +
                    "; see troupectl placement show");
}

}  // namespace

void add_placement_commands(CLI::App& app, command& selected) {
  auto* parent =
      app.add_subcommand("placement", "spread the groups of apps and kinds over the nodes")
          ->require_subcommand(1);
  const auto [enable, settings] = add_command(
      *parent, "enable", "keep each group on some nodes only, and repair and balance automatically",
      selected, enable_placement);
  enable->add_option("--replicas", settings->replicas, "voters per group (at first 3)")
      ->check(CLI::IsMember({3, 5}));
  enable
      ->add_option("--repair-after", settings->repair_after,
                   "replace the replicas of a node that is down this long (at first 5min)")
      ->check([](const std::string& text) {
        const auto ms = parse_repair_after(text);
        return ms ? std::string() : ms.error();
      });
  enable->footer("Placement cannot be disabled again. Repeat the command to change a setting.");
  const auto [kind, wanted] =
      add_command(*parent, "kind", "set the replicas, zones and quota of a kind's groups", selected,
                  place_kind);
  kind->add_option("kind", wanted->kind, "name of the kind")->required();
  kind->add_option("--replicas", wanted->replicas,
                   "voters per group; by default as placement enable has set")
      ->check(CLI::IsMember({3, 5}));
  kind->add_option("--zones", wanted->zones, "the only zones that may hold them: fra,ams,par")
      ->delimiter(',');
  kind->add_flag("--one-per-zone", wanted->one_per_zone,
                 "no zone gets a second replica of a group, not even as a repair");
  kind->add_flag("--reset", wanted->resets, "place the kind like any other again; its quota stays");
  add_quota_options(*kind, wanted->limits);
  kind->footer(
      "--replicas, --zones and --one-per-zone replace the kind's earlier placement as a whole, "
      "and\n"
      "existing groups are moved. Each limit of the quota changes alone, and needs no placement.\n"
      "A size without a unit is in bytes, and GB means the same as GiB.");
  const auto [show, shown] = add_command(
      *parent, "show", "show nodes, groups and moves in progress", selected, show_placement);
  show->add_flag("--all", shown->shows_all, "list every group, even if there are over 40");
  add_command(*parent, "plan", "show the next moves and what the planner waits for, with reasons",
              selected, show_plan);
  add_command(*parent, "pause", "start no more moves, not even repairs", selected, pause_placement);
  add_command(*parent, "resume", "end a pause", selected, resume_placement);
}

void add_move_command(CLI::App& group, command& selected) {
  const auto [move, given] =
      add_command(group, "move", "move a group's replica to another node", selected, move_group);
  const auto is_id = CLI::Range(std::uint64_t{1}, node_id_max);
  move->add_option("group", given->group, "name of the group, such as shop:3")->required();
  auto* from = move->add_option("--from", given->from, "id of a current voter")->check(is_id);
  auto* to = move->add_option("--to", given->to, "id of the node that replaces it")->check(is_id);
  from->needs(to);
  to->needs(from);
  auto* voters = move->add_option("--voters", given->voters, "ids of all new voters: 2,3,4")
                     ->delimiter(',')
                     ->check(is_id)
                     ->excludes(from);
  move->add_flag("--cancel", given->cancels, "cancel the move in progress")->excludes(from, voters);
  move->footer("Needs placement. The planner does not balance the group for the next 30 minutes.");
}

}  // namespace troupe::apps
