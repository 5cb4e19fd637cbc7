// troupectl rescue: the nodes that are left go on without a majority that is lost for good. Asks
// all of them, says what may be lost, and has each group rescued where its log is most up to date.
// docs/rescue.md.
#include <algorithm>
#include <iostream>
#include <set>
#include <thread>

#include "apps/ctl/group_change.hpp"
#include "apps/ctl/table.hpp"
#include "codec/bounded_json.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;
using node_numbers = std::set<std::uint64_t>;

constexpr std::chrono::milliseconds rescue_pause{100};

struct rescue_arguments {
  bool is_confirmed = false;
};

/// What one node has of one group.
struct remnant {
  std::string group;
  std::string endpoint;
  std::uint64_t node = 0;
  std::string quorum;
  std::pair<std::uint64_t, std::uint64_t> log_end;  ///< term and index: Raft §5.4.1
  node_numbers reached;
  node_numbers lost;
  std::string plan;
  bool is_copy = false;

  friend bool operator==(const remnant&, const remnant&) = default;
};
using remnants = std::vector<remnant>;

std::string nodes_text(const node_numbers& nodes) {
  std::string text;
  for (const auto node : nodes) text += (text.empty() ? "" : ", ") + std::to_string(node);
  return text;
}

raft::unexpected<failure> not_yet(std::string why) {
  return raft::unexpected<failure>({exit_unreachable, std::move(why), true});
}

/// The most up-to-date log. If its group is to be rescued, all survivors must have been heard: one
/// that was not may hold more.
raft::expected<remnant, failure> best_remnant(const remnants& all) {
  const auto& best = *std::max_element(
      all.begin(), all.end(), [](const auto& a, const auto& b) { return a.log_end < b.log_end; });
  for (const auto& each : all) {
    const bool is_member = best.reached.contains(each.node) || best.lost.contains(each.node);
    if (is_member || each.quorum != "present") continue;
    return not_yet(each.group + ": node " + std::to_string(each.node) +
                   " was given up and runs in a second cluster: stop it");
  }
  node_numbers heard;
  for (const auto& each : all) heard.insert(each.node);
  // A copy votes only once it has heard every voter. The last survivor needs no vote but its own.
  const bool is_last = heard.size() == 1 && best.quorum != "present";
  for (const auto& each : all) {
    if (!each.is_copy || is_last) continue;
    return not_yet(each.group + ": node " + std::to_string(each.node) +
                   " runs on a copy of its data directory and has no leader. If no other node can "
                   "be started, create the file accept-copy in it and restart the node, or use "
                   "troupectl restore");
  }
  if (best.quorum == "present") return best;
  for (const auto& each : all) {
    const auto who = each.group + ": node " + std::to_string(each.node);
    if (each.quorum == "fading") return not_yet(who + " still knows a leader");
    if (best.lost.contains(each.node)) {
      return not_yet(who + " runs, but node " + std::to_string(best.node) +
                     " does not reach it: look at the network, and at --members");
    }
    for (const auto other : each.reached) {
      if (heard.contains(other)) continue;
      return not_yet(who + " reaches node " + std::to_string(other) +
                     ": name it in --endpoints, or stop it if it has no data");
    }
  }
  return best;
}

class rescue_run {
 public:
  explicit rescue_run(session& s) : session_(s) {}

  outcome carry_out(const rescue_arguments& given) {
    const auto plan = patiently([&] { return survey(); });
    if (!plan) return raft::unexpected<failure>(plan.error());
    if (plan->empty()) return tell({}, "nothing to do: every group has a quorum");
    warn(*plan);
    if (!given.is_confirmed) {
      if (auto confirmed = confirm(*plan); !confirmed) return confirmed;
    }
    for (const auto& each : *plan) {
      const auto done = ask(each.endpoint, {"POST",
                                            group_target(each.group) + "/rescue",
                                            json{{"plan", each.plan}}.dump(),
                                            {{"Content-Type", "application/json"}}});
      if (!done) return unfinished(done.error());
    }
    for (const auto& each : *plan) {
      const auto done = patiently([&] { return goes_on(each); });
      if (!done) return unfinished(done.error());
    }
    return tell(*plan,
                "rescued. Keep what is left of the lost nodes' data, which may have later writes. "
                "Add nodes with empty data directories: troupectl member add");
  }

 private:
  /// Nodes take an election timeout to notice who is gone, and some time to load their groups.
  template <class Attempt>
  [[nodiscard]] auto patiently(const Attempt& attempt) const -> decltype(attempt()) {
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

  /// The best remnant of each group that has no quorum.
  raft::expected<remnants, failure> survey() {
    const auto groups = groups_meant(session_, {});
    if (!groups) return raft::unexpected<failure>(groups.error());
    auto endpoints = session_.client.endpoints();
    std::erase_if(endpoints, [&](const auto& endpoint) {
      return !session_.client.ask(endpoint, {"GET", "/health/live", {}, {}});
    });
    remnants plan;
    for (const auto& group : *groups) {
      const auto best = survey(group, endpoints);
      if (!best) return raft::unexpected<failure>(best.error());
      if (best->quorum != "present") plan.push_back(*best);
    }
    return plan;
  }

  [[nodiscard]] raft::expected<remnant, failure> survey(
      const std::string& group, const std::vector<std::string>& endpoints) const {
    remnants all;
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
    if (!all.empty()) return best_remnant(all);
    return raft::unexpected<failure>(
        {exit_refused, group + ": no endpoint is a member with data; see troupectl restore"});
  }

  static void warn(const remnants& plan) {
    table lines({"GROUP", "KEEPS NODES", "GIVES UP NODES", "LOG OF NODE", "LAST ENTRY"});
    for (const auto& each : plan) {
      lines.add({each.group, nodes_text(each.reached), nodes_text(each.lost),
                 std::to_string(each.node), std::to_string(each.log_end.second)});
    }
    lines.print(std::cerr);
    std::cerr << "\nWrites that only the nodes given up had received are lost, also acknowledged "
                 "ones.\nThese nodes must never run with their data again: they would be a second "
                 "cluster.\nIf they can be started, start them instead: then nothing is lost.\n";
  }

  /// An operator may think it over for long: what was confirmed has to be still so.
  outcome confirm(const remnants& plan) {
    std::cerr << "Type \"yes\" to give them up: " << std::flush;
    std::string answer;
    std::getline(std::cin, answer);
    answer.erase(answer.find_last_not_of(" \r") + 1);
    if (answer != "yes") {
      return raft::unexpected<failure>({exit_refused, "not confirmed. Nothing was changed"});
    }
    const auto now = survey();
    if (now && *now == plan) return {};
    return not_yet("the cluster is no longer as shown. Nothing was changed; run the command again");
  }

  [[nodiscard]] outcome goes_on(const remnant& rescued) const {
    const auto view = ask(rescued.endpoint, {"GET", group_target(rescued.group), {}, {}});
    if (view && view->at("applied") > rescued.log_end.second) return {};
    return not_yet(rescued.group + " takes no writes yet");
  }

  static outcome unfinished(const failure& why) {
    return raft::unexpected<failure>(
        {exit_outcome_unknown,
         why.message + ". Some groups may be rescued; run the command again"});
  }

  [[nodiscard]] outcome tell(const remnants& done, const std::string& text) const {
    auto groups = json::array();
    for (const auto& each : done) {
      groups.push_back({{"group", each.group},
                        {"members", each.reached},
                        {"lost", each.lost},
                        {"node", each.node},
                        {"last_index", each.log_end.second}});
    }
    return report(session_, {{"groups", groups}}, text);
  }

  session& session_;
};

outcome rescue_cluster(session& s, const rescue_arguments& given) {
  return rescue_run(s).carry_out(given);
}

}  // namespace

void add_rescue_command(CLI::App& app, command& selected) {
  const auto [rescue, given] =
      add_command(app, "rescue", "goes on without a majority of nodes that is lost for good",
                  selected, rescue_cluster);
  rescue->add_flag("--yes", given->is_confirmed, "do not ask, although writes may be lost");
}

}  // namespace troupe::apps
