// troupectl rescue: lets the surviving nodes continue after a majority is permanently lost. Queries
// all survivors, shows what may be lost, and rescues each group on the node with the most
// up-to-date log.
// docs/how-to/recover.md.
#include <algorithm>
#include <iostream>
#include <map>
#include <set>
#include <span>
#include <thread>

#include "apps/ctl/discovery.hpp"
#include "apps/ctl/group_change.hpp"
#include "apps/ctl/rescue_placement.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"
#include "backup/best_survivor.hpp"
#include "codec/bounded_json.hpp"
#include "codec/group_name.hpp"
#include "codec/short_listing.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds rescue_pause{100};

struct rescue_arguments {
  bool is_confirmed = false;
  placement_choices choices;
};

/// One surviving node's replica of one group.
struct survivor {
  std::string group;
  std::string endpoint;
  std::uint64_t node = 0;
  std::string quorum;
  std::pair<std::uint64_t, std::uint64_t> log_end;  ///< term and index: Raft §5.4.1
  node_numbers reached;
  node_numbers lost;
  std::string plan;
  bool is_copy = false;

  friend bool operator==(const survivor&, const survivor&) = default;
};
using survivors = std::vector<survivor>;

struct rescue_plan {
  survivors groups;  ///< the best of each group that has no quorum; the directory comes first
  placement_remains placement;

  [[nodiscard]] node_numbers lost() const {
    auto nodes = placement.lost;
    for (const auto& each : groups) nodes.insert(each.lost.begin(), each.lost.end());
    return nodes;
  }
  friend bool operator==(const rescue_plan&, const rescue_plan&) = default;
};

raft::unexpected<failure> not_yet(std::string why) {
  return raft::unexpected<failure>({exit_unreachable, std::move(why), true});
}

std::vector<raft::node_id> node_ids_of(const node_numbers& numbers) {
  std::vector<raft::node_id> ids;
  for (const auto number : numbers) ids.emplace_back(number);
  return ids;
}

raft::expected<survivor, failure> best_survivor(const survivors& all,
                                                const node_numbers& without_replica) {
  std::vector<rescue_view> views;
  for (const auto& each : all) {
    auto quorum = each.quorum == "fading" ? quorum_state::fading : quorum_state::lost;
    if (each.quorum == "present") quorum = quorum_state::present;
    views.push_back({raft::node_id{each.node}, quorum, raft::log_index{each.log_end.second},
                     raft::term{each.log_end.first}, node_ids_of(each.reached),
                     node_ids_of(each.lost), each.plan, each.is_copy});
  }
  const auto best = groups::best_survivor(views, node_ids_of(without_replica));
  if (!best) return not_yet(all.front().group + ": " + best.error());
  return all[*best];
}

class rescue_run {
 public:
  rescue_run(session& s, const rescue_arguments& given) : session_(s), given_(given) {}

  outcome run() {
    const auto plan = with_retries([&] { return survey(); });
    if (!plan) return raft::unexpected<failure>(plan.error());
    const auto& placement = plan->placement;
    if (plan->groups.empty() && !placement.needs_reset()) {
      warn_of_remains(placement);
      if (placement.is_paused) {
        std::cerr << "Placement is paused until: troupectl placement resume\n";
      }
      return placement.abandoned.empty()
                 ? print_result(*plan, "nothing to do: every group has a quorum")
                 : without_survivors(placement);
    }
    warn(*plan);
    if (!given_.is_confirmed) {
      if (auto confirmed = confirm(*plan); !confirmed) return confirmed;
    }
    if (auto done = carry_out(*plan); !done) return unfinished(done.error());
    if (!placement.abandoned.empty()) return without_survivors(placement);
    return print_result(
        *plan,
        std::string("rescued. Keep what is left of the lost nodes' data, which may have later "
                    "writes. Add nodes with empty data directories: troupectl member add") +
            (placement.is_enabled ? ". Then: troupectl placement resume" : ""));
  }

 private:
  /// Nodes need an election timeout to detect lost peers, and some time to load their groups.
  template <class Attempt>
  [[nodiscard]] auto with_retries(const Attempt& attempt) const -> decltype(attempt()) {
    const auto end = cluster_client::clock::now() + session_.client.timeout();
    for (;;) {
      auto done = attempt();
      if (done || !done.error().may_pass || cluster_client::clock::now() > end) return done;
      std::this_thread::sleep_for(rescue_pause);
    }
  }

  [[nodiscard]] raft::expected<json, failure> ask(const std::string& endpoint,
                                                  const http_request& request) const {
    const auto answer = session_.client.ask(endpoint, request);
    if (!answer) return raft::unexpected<failure>(answer.error());
    if (answer->status == 200) return read_json<json>(answer->body).value;
    auto why = failure_of(request, *answer);
    why.message = endpoint + request.target + ": " + why.message;
    return raft::unexpected<failure>(why);
  }

  outcome carry_out(const rescue_plan& plan) {
    auto rest = std::span(plan.groups);
    if (!rest.empty() && rest.front().group == codec::directory_group_name) {
      if (auto done = rescue_groups(rest.first(1)); !done) return done;
      rest = rest.subspan(1);
    }
    if (!plan.placement.is_enabled) return rescue_groups(rest);
    auto done = pause_for_rescue(session_, plan.lost());
    if (done) done = rescue_groups(rest);
    if (done) done = reset_after_rescue(session_, plan.placement, plan.lost());
    return done;
  }

  [[nodiscard]] outcome rescue_groups(std::span<const survivor> plan) const {
    for (const auto& each : plan) {
      const auto done = ask(each.endpoint, {"POST",
                                            group_target(each.group) + "/rescue",
                                            json{{"plan", each.plan}}.dump(),
                                            {{"Content-Type", "application/json"}}});
      if (!done) return raft::unexpected<failure>(done.error());
    }
    for (const auto& each : plan) {
      if (auto done = with_retries([&] { return accepts_writes(each); }); !done) return done;
    }
    return {};
  }

  /// Discovery only adds nodes to ask. Which nodes are lost is decided by the survivors' own links.
  raft::expected<rescue_plan, failure> survey() {
    nodes_ = discover_nodes(session_.client);
    const auto groups = groups_meant(session_, {});
    if (!groups) return raft::unexpected<failure>(groups.error());
    auto endpoints = session_.client.endpoints();
    std::erase_if(endpoints, [&](const auto& endpoint) {
      return !session_.client.ask(endpoint, {"GET", "/health/live", {}, {}});
    });
    const auto placement = ask_for_remains(session_, endpoints, given_.choices);
    if (!placement) return raft::unexpected<failure>(placement.error());
    if (placement->is_enabled) return survey_placed(*placement, endpoints);
    rescue_plan plan;
    for (const auto& group : *groups) {
      const auto best = survey(group, endpoints);
      if (!best) return raft::unexpected<failure>(best.error());
      if (best->quorum != "present") plan.groups.push_back(*best);
    }
    // The nodes rescue the directory with any other group. The cluster may also have none.
    if (plan.groups.empty()) {
      const auto best = survey(std::string(codec::directory_group_name), endpoints);
      if (best && best->quorum != "present") plan.groups.push_back(*best);
    }
    return plan;
  }

  [[nodiscard]] raft::expected<rescue_plan, failure> survey_placed(
      const placement_remains& placement, const std::vector<std::string>& endpoints) const {
    std::map<std::uint64_t, std::string> endpoint_of;
    for (const auto& endpoint : endpoints) {
      const auto node = ask(endpoint, {"GET", "/admin/v1/node", {}, {}});
      if (!node) return raft::unexpected<failure>(node.error());
      endpoint_of.emplace(node->at("id").get<std::uint64_t>(), endpoint);
    }
    rescue_plan plan{{}, placement};
    const auto directory = survey(std::string(codec::directory_group_name), endpoints);
    if (!directory) return raft::unexpected<failure>(directory.error());
    if (directory->quorum != "present") plan.groups.push_back(*directory);
    for (const auto node : placement.reached) {
      if (endpoint_of.contains(node)) continue;
      return not_yet("node " + std::to_string(node) + " is running: add it to --endpoints");
    }
    for (const auto& [group, nodes] : placement.groups) {
      if (group == codec::directory_group_name || nodes.empty()) continue;
      std::vector<std::string> holders;
      auto others = placement.reached;
      for (const auto node : nodes) {
        if (others.erase(node) > 0) holders.push_back(endpoint_of.at(node));
      }
      const auto best = survey(group, holders, others);
      if (!best) return raft::unexpected<failure>(best.error());
      if (best->quorum != "present") plan.groups.push_back(*best);
    }
    return plan;
  }

  [[nodiscard]] raft::expected<survivor, failure> survey(
      const std::string& group, const std::vector<std::string>& endpoints,
      const node_numbers& without_replica = {}) const {
    survivors all;
    for (const auto& endpoint : endpoints) {
      const auto view = ask(endpoint, {"GET", group_target(group) + "/rescue", {}, {}});
      if (!view) return raft::unexpected<failure>(view.error());
      if (view->at("quorum") == "outside") continue;
      auto& each = all.emplace_back();
      each.group = group;
      each.endpoint = endpoint;
      view->at("node").get_to(each.node);
      view->at("quorum").get_to(each.quorum);
      view->at("last_term").get_to(each.log_end.first);
      view->at("last_index").get_to(each.log_end.second);
      view->at("reached").get_to(each.reached);
      view->at("lost").get_to(each.lost);
      view->at("plan").get_to(each.plan);
      each.is_copy = view->value("copy", false);
    }
    if (!all.empty()) return best_survivor(all, without_replica);
    return raft::unexpected<failure>(
        {exit_refused, group + ": no endpoint is a member with data; see troupectl restore"});
  }

  void warn(const rescue_plan& plan) const {
    table lines({"GROUP", "KEEPS NODES", "REMOVES NODES", "LOG OF NODE", "LAST ENTRY"});
    codec::short_listing listing;
    for (const auto& each : plan.groups) {
      if (!listing.shows(each.group)) continue;
      lines.add({each.group, nodes_text(each.reached), nodes_text(each.lost),
                 std::to_string(each.node), std::to_string(each.log_end.second)});
    }
    lines.print(std::cerr);
    for (const auto& rest : listing.omissions()) std::cerr << "and " << printable(rest) << '\n';
    const auto lost = plan.lost();
    for (const auto& node : nodes_) {
      if (!lost.contains(node.id)) continue;
      const auto state = node.endpoint.empty() ? node.problem : "it responds at " + node.endpoint;
      std::cerr << "Gives up node " << node.id << " at "
                << printable(node.peer_address + " (" + state + ")") << '\n';
    }
    if (plan.placement.is_enabled) {
      std::cerr << "\nPlacement will be paused, and these nodes removed from the cluster: "
                << nodes_text(plan.lost()) << ".\n";
      warn_of_remains(plan.placement);
    }
    std::cerr
        << "\nWrites that only the removed nodes received will be lost, even acknowledged "
           "ones.\nThese nodes must never run with their data again: they would form a second "
           "cluster.\nIf they can be started, start them instead: then nothing is lost.\n";
  }

  /// The prompt may stay open for a long time, so check that the confirmed plan still holds.
  outcome confirm(const rescue_plan& plan) {
    if (auto confirmed = ask_to_confirm("remove them"); !confirmed) return confirmed;
    const auto now = survey();
    if (now && *now == plan) return {};
    return not_yet(
        "the cluster changed after the plan was shown. Nothing was changed; run the command again");
  }

  [[nodiscard]] outcome accepts_writes(const survivor& rescued) const {
    const auto view = ask(rescued.endpoint, {"GET", group_target(rescued.group), {}, {}});
    if (view && view->at("applied") > rescued.log_end.second) return {};
    return not_yet(rescued.group + " does not accept writes yet");
  }

  static outcome unfinished(const failure& why) {
    return raft::unexpected<failure>(
        {exit_outcome_unknown,
         why.message + ". Some groups may be rescued; run the command again"});
  }

  [[nodiscard]] outcome print_result(const rescue_plan& done, const std::string& text) const {
    auto groups = json::array();
    for (const auto& each : done.groups) {
      groups.push_back({{"group", each.group},
                        {"members", each.reached},
                        {"lost", each.lost},
                        {"node", each.node},
                        {"last_index", each.log_end.second}});
    }
    json all{{"groups", groups}};
    if (done.placement.is_enabled) {
      all.update({{"adopted", done.placement.adopted},
                  {"unknown", done.placement.unknown},
                  {"recreated", done.placement.recreated}});
    }
    return report(session_, all, text);
  }

  session& session_;
  const rescue_arguments& given_;
  std::vector<discovered_node> nodes_;  ///< as of the last survey
};

outcome rescue_cluster(session& s, const rescue_arguments& given) {
  return rescue_run(s, given).run();
}

}  // namespace

void add_rescue_command(CLI::App& app, command& selected) {
  const auto [rescue, given] =
      add_command(app, "rescue", "recover after a majority of nodes is permanently lost", selected,
                  rescue_cluster);
  rescue->add_flag("--yes", given->is_confirmed,
                   "do not ask for confirmation, although writes may be lost");
  rescue->add_flag("--adopt", given->choices.adopts,
                   "add the groups that the directory does not know to it");
  rescue->add_flag("--recreate-empty", given->choices.recreates,
                   "replace each shard without survivors with an empty one; its data is lost");
}

}  // namespace troupe::apps
