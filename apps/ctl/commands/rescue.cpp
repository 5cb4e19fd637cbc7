// troupectl rescue: lets the surviving nodes continue after a majority is permanently lost. Gets
// the plan from a survivor, shows what may be lost, and has that node carry out the confirmed plan.
// docs/how-to/backup.md#lost-quorum.
#include <algorithm>
#include <iostream>
#include <thread>

#include "apps/ctl/backup/job_calls.hpp"
#include "apps/ctl/backup_report.hpp"
#include "apps/ctl/discovery.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"
#include "backup/best_survivor.hpp"
#include "codec/bounded_json.hpp"
#include "codec/short_listing.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds rescue_pause{100};

struct rescue_arguments {
  bool is_confirmed = false;
  bool adopts = false;
  bool recreates = false;
};

struct offered_plan {
  std::string endpoint;  ///< of the node that has made it
  json shown;            ///< docs/specification/administration.md
  std::vector<discovered_node> nodes{};
};

raft::unexpected<failure> not_yet(std::string why) {
  return raft::unexpected<failure>({exit_unreachable, std::move(why), true});
}

/// "2, 3"
std::string node_list_text(const json& numbers) {
  std::string text;
  for (const auto& number : numbers) text += (text.empty() ? "" : ", ") + cell(number);
  return text;
}

bool has_node(const json& numbers, std::uint64_t id) {
  return std::find(numbers.begin(), numbers.end(), id) != numbers.end();
}

// ---- the plan ----------------------------------------------------------------------------------

/// A node sees only the nodes that it reaches, but the endpoints may be on both sides of a
/// partition. So this leaves out those on other sides than that of the directory's best log.
raft::expected<std::vector<job_node>, failure> surviving_side(std::vector<job_node> nodes) {
  std::vector<rescue_view> members;
  std::vector<raft::node_id> reached;
  for (const auto& [endpoint, view, trouble] : nodes) {
    // A node that has just started has no links yet, so the others take it for lost.
    if (trouble) return raft::unexpected(*trouble);
    if (!view) continue;
    members.push_back(*view);
    reached.insert(reached.end(), view->reached.begin(), view->reached.end());
  }
  if (members.empty()) return nodes;
  const auto best = groups::best_survivor(members, reached);
  if (!best) return not_yet(best.error());
  std::erase_if(nodes, [&side = members[*best].reached](const job_node& node) {
    return !node.directory || std::ranges::count(side, node.directory->self) == 0;
  });
  return nodes;
}

outcome check_lost_nodes(const json& plan, const std::vector<job_node>& nodes) {
  for (const auto& [endpoint, view, trouble] : nodes) {
    if (!view || !has_node(plan.at("lost"), view->self.value())) continue;
    return not_yet("node " + to_string(view->self) + " runs at " + endpoint +
                   ", but the survivors cannot reach it: check the network and --members");
  }
  return {};
}

/// Discovery only adds nodes to ask. Which nodes are lost is decided by the survivors' own links.
raft::expected<offered_plan, failure> ask_for_plan(session& s, const rescue_arguments& given) {
  auto discovered = discover_nodes(s.client);
  const auto nodes = nodes_by_directory(s);
  const auto side = surviving_side(nodes);
  if (!side) return raft::unexpected(side.error());
  const auto target = "/admin/v1/rescue/plan?adopt=" + json(given.adopts).dump() +
                      "&recreate=" + json(given.recreates).dump();
  failure reported;
  for (const auto& node : *side) {
    const auto body = call_job(s, node.endpoint, {"GET", target, {}, {}});
    if (!body) {
      reported = more_telling(reported, body.error());
      if (reported.code.empty() || is_missing_route(reported)) continue;
      break;
    }
    offered_plan plan{node.endpoint, read_json<json>(*body).value, std::move(discovered)};
    if (auto fits = check_lost_nodes(plan.shown, nodes); !fits) {
      return raft::unexpected(fits.error());
    }
    return plan;
  }
  return raft::unexpected(reported);
}

/// Nodes need an election timeout to detect lost peers, and some time to load their groups.
raft::expected<offered_plan, failure> await_plan(session& s, const rescue_arguments& given,
                                                 cluster_client::clock::time_point end) {
  for (;; std::this_thread::sleep_for(rescue_pause)) {
    auto plan = ask_for_plan(s, given);
    const bool is_final = plan ? plan->shown.at("failed").empty() : !plan.error().may_pass;
    if (is_final || cluster_client::clock::now() > end) return plan;
  }
}

void warn_of_remains(const json& plan) {
  const auto print = [&plan](const char* what, const char* field) {
    if (!plan.at(field).empty()) std::cerr << what << ": " << names_text(plan.at(field)) << ".\n";
  };
  print("These groups will be added to the directory", "adopted");
  print("The directory does not know these groups; they are kept, and --adopt adds them",
        "unknown");
  print("These groups will be replaced with empty ones, and ALL THEIR DATA IS LOST", "recreated");
  print("These groups have no survivor, and stay unavailable", "abandoned");
}

void warn_of_plan(const offered_plan& offered) {
  const auto& plan = offered.shown;
  table lines({"GROUP", "KEEPS NODES", "REMOVES NODES", "LOG OF NODE", "LAST ENTRY"});
  codec::short_listing listing;
  for (const auto& each : plan.at("groups")) {
    if (!listing.shows(cell(each.at("group")))) continue;
    lines.add({cell(each.at("group")), node_list_text(each.at("members")),
               node_list_text(each.at("lost")), cell(each.at("node")),
               cell(each.at("last_index"))});
  }
  lines.print(std::cerr);
  for (const auto& rest : listing.omissions()) std::cerr << "and " << printable(rest) << '\n';
  for (const auto& node : offered.nodes) {
    if (!has_node(plan.at("lost"), node.id)) continue;
    const auto state = node.endpoint.empty() ? node.problem : "it responds at " + node.endpoint;
    std::cerr << "Gives up node " << node.id << " at "
              << printable(node.peer_address + " (" + state + ")") << '\n';
  }
  if (plan.at("placed") == true) {
    std::cerr << "\nPlacement will be paused meanwhile, and these nodes removed from the cluster: "
              << node_list_text(plan.at("lost")) << ".\n";
    warn_of_remains(plan);
  }
  std::cerr << "\nWrites that only the removed nodes received will be lost, even acknowledged "
               "ones.\nThese nodes must never run with their data again: they would form a second "
               "cluster.\nIf they can be started, start them instead: then nothing is lost.\n";
}

// ---- the result --------------------------------------------------------------------------------

raft::unexpected<failure> unfinished_rescue(const std::string& why) {
  return raft::unexpected<failure>(
      {exit_outcome_unknown, why + ". Some groups may be rescued; run the command again"});
}

/// `result` is the last message of the rescue, or the plan if that needs none.
outcome report_rescue(const session& s, const json& plan, const json& result, std::string text) {
  if (!result.at("failed").empty()) {
    for (const std::string line : result.at("failures")) print_warning(line);
    const auto summary = cell(result.at("summary"));
    return result.at("groups").empty() ? not_yet(summary) : unfinished_rescue(summary);
  }
  if (result.at("paused") == true) {
    std::cerr << "Placement is paused until: troupectl placement resume\n";
  }
  if (!result.at("abandoned").empty()) {
    return raft::unexpected<failure>(
        {exit_refused, "every group has a quorum except " + names_text(result.at("abandoned")) +
                           ". Start one of their nodes, or repeat the command with "
                           "--recreate-empty and then restore the lost data from a backup"});
  }
  json all{{"groups", result.at("groups")}};
  if (plan.at("placed") == true) {
    for (const auto* field : {"adopted", "unknown", "recreated"}) all[field] = plan.at(field);
  }
  if (result.value("has_kinds", false)) {
    for (const std::string line : result.at("warnings")) print_warning(line);
    all["outcomes"] = result.at("outcomes");
    text = cell(result.at("summary")) + text.substr(text.find('.'));
  }
  return report(s, all, text);
}

/// The node's last message; null if it has rejected the plan, and changed nothing.
raft::expected<json, failure> carry_out_plan(const session& s, const rescue_arguments& given,
                                             const offered_plan& plan) {
  const json body{{"plan", plan.shown.at("plan")},
                  {"adopt", given.adopts},
                  {"recreate", given.recreates},
                  {"timeout_ms", s.client.timeout().count()}};
  json last;
  progress_line line;
  const auto take = [&](groups::job_message kind, std::string_view text) {
    last = read_json<json>(text).value;
    if (kind == groups::job_message::progress && last.contains("rescued")) {
      const auto& count = last.at("rescued");
      line.show(count, plan.shown.at("groups").size(), cell(count) + " groups rescued");
    }
    return outcome();
  };
  const auto done = call_job(s, plan.endpoint, {"POST", "/admin/v1/rescue", body.dump(), {}}, take);
  if (done) return last;
  const auto& why = done.error();
  if (!last.is_null() || why.exit_code == exit_outcome_unknown) {
    return unfinished_rescue(why.message);
  }
  if (why.code == "refused") return json();
  return raft::unexpected(why);
}

/// The prompt may stay open for long. The node compares the plan again, but only the endpoints can
/// show that a lost node is running.
bool is_still_offered(session& s, const rescue_arguments& given, const offered_plan& confirmed) {
  const auto now = ask_for_plan(s, given);
  return now && now->shown.at("plan") == confirmed.shown.at("plan");
}

outcome rescue_cluster(session& s, const rescue_arguments& given) {
  const auto end = cluster_client::clock::now() + s.client.timeout();
  for (;; std::this_thread::sleep_for(rescue_pause)) {
    const auto offered = await_plan(s, given, end);
    if (!offered) return raft::unexpected(offered.error());
    const auto& plan = offered->shown;
    if (plan.at("needed") != true) {
      warn_of_remains(plan);
      return report_rescue(s, plan, plan, "nothing to do: every group has a quorum");
    }
    warn_of_plan(*offered);
    if (!given.is_confirmed) {
      if (auto confirmed = ask_to_confirm("remove them"); !confirmed) return confirmed;
    }
    const auto result = given.is_confirmed || is_still_offered(s, given, *offered)
                            ? carry_out_plan(s, given, *offered)
                            : json();
    if (!result) return raft::unexpected(result.error());
    if (!result->is_null()) {
      return report_rescue(s, plan, *result,
                           "rescued. Keep what is left of the lost nodes' data, which may have "
                           "later writes. Add nodes with empty data directories: troupectl member "
                           "add");
    }
    if (!given.is_confirmed || cluster_client::clock::now() > end) {
      return not_yet(
          "the cluster changed after the plan was shown. Nothing was changed; run the command "
          "again");
    }
    print_warning("the cluster has changed, so this plan is not carried out");
  }
}

}  // namespace

void add_rescue_command(CLI::App& app, command& selected) {
  const auto [rescue, given] =
      add_command(app, "rescue", "recover after a majority of nodes is permanently lost", selected,
                  rescue_cluster);
  rescue->add_flag("--yes", given->is_confirmed,
                   "do not ask for confirmation, although writes may be lost");
  rescue->add_flag("--adopt", given->adopts,
                   "add the groups that the directory does not know to it");
  rescue->add_flag(
      "--recreate-empty", given->recreates,
      "replace each placed group without survivors with an empty one; its data is lost");
  rescue->footer(
      "Groups that still have a quorum lose no write, and only remove the lost nodes.\n"
      "A survivor that waits for a snapshot of its lost state counts as lost.\n\n"
      "Nothing changes if a survivor still knows a leader, or cannot be reached from\n"
      "the one with the best log; if one of several survivors runs on a copied\n"
      "directory; if given-up nodes are running again; or, without --yes, if the plan\n"
      "has changed since you confirmed it. List every node in --endpoints, so that the\n"
      "command notices one that is only cut off.\n\n"
      "Such an obstacle in a group of a kind stops only that group's rescue. Placement\n"
      "then stays paused, and the exit code is 4, or 3 if nothing has changed. If a\n"
      "shard has no survivor, the others are rescued, and the exit code is 1.");
}

}  // namespace troupe::apps
