// troupectl rescue: lets the surviving nodes continue after a majority is permanently lost. Queries
// all survivors, shows what may be lost, and rescues each group on the node with the most
// up-to-date log.
// docs/how-to/recover.md.
#include <algorithm>
#include <functional>
#include <iostream>
#include <set>
#include <span>
#include <thread>

#include "apps/ctl/backup_report.hpp"
#include "apps/ctl/discovery.hpp"
#include "apps/ctl/rescue_survey.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"
#include "codec/group_name.hpp"
#include "codec/short_listing.hpp"

namespace troupe::apps {
namespace {

using groups::rescue_action;
using nlohmann::json;

constexpr std::chrono::milliseconds rescue_pause{100};

struct rescue_arguments {
  bool is_confirmed = false;
  groups::rescue_decisions choices;
};

/// What the operator confirms.
struct rescue_plan {
  json groups = json::array();  ///< as in the JSON output
  groups::node_set lost{};
  bool is_placed = false;
  // Groups that the directory does not know.
  std::vector<std::string> adopted{};
  std::vector<std::string> unknown{};
  // Shards without survivors.
  std::vector<std::string> recreated{};
  std::vector<std::string> abandoned{};

  friend bool operator==(const rescue_plan&, const rescue_plan&) = default;
};

raft::unexpected<failure> not_yet(std::string why) {
  return raft::unexpected<failure>({exit_unreachable, std::move(why), true});
}

template <class Nodes>
std::set<std::uint64_t> numbers_of(const Nodes& nodes) {
  std::set<std::uint64_t> numbers;
  for (const auto id : nodes) numbers.insert(id.value());
  return numbers;
}

/// "2, 3"
std::string node_list_text(const json& numbers) {
  std::string text;
  for (const auto& number : numbers) text += (text.empty() ? "" : ", ") + cell(number);
  return text;
}

/// Without placement, the directory is shown only if it is all that needs a rescue.
json describe_rescues(std::vector<groups::due_rescue> rescues, bool is_placed) {
  const auto is_other = [](const auto& each) { return each.group != codec::directory_group_name; };
  const auto others = std::ranges::stable_partition(rescues, std::not_fn(is_other));
  auto shown = json::array();
  for (const auto& [group, best] :
       is_placed || others.empty() ? std::span(rescues) : std::span(others)) {
    shown.push_back({{"group", codec::split_exact_name(group).name},
                     {"members", numbers_of(best.reached)},
                     {"lost", numbers_of(best.lost)},
                     {"node", best.self.value()},
                     {"last_index", best.last_index.value()}});
  }
  return shown;
}

class rescue_run {
 public:
  rescue_run(session& s, const rescue_arguments& given)
      : session_(s), is_confirmed_(given.is_confirmed), decided_(given.choices) {}

  outcome run() {
    if (auto planned = make_plan(); !planned) return planned;
    if (needs_.due.empty() && !needs_.needs_reset) {
      if (!needs_.troubles.empty()) return report_troubles();
      warn_of_remains();
      if (cluster_.is_paused) {
        std::cerr << "Placement is paused until: troupectl placement resume\n";
      }
      return plan_.abandoned.empty() ? print_result("nothing to do: every group has a quorum")
                                     : without_survivors();
    }
    warn();
    if (auto confirmed = is_confirmed_ ? outcome() : confirm(); !confirmed) return confirmed;
    decided_.lost = plan_.lost;
    const auto last = carry_out();
    line_.clear();
    if (!last) return unfinished(last.error());
    if (*last == rescue_action::fail) return report_troubles();
    const auto recreated = std::set(plan_.recreated.begin(), plan_.recreated.end());
    plan_.abandoned.clear();
    for (const auto& [group, nodes] : cluster_.facts.without_survivors) {
      if (!recreated.contains(group)) plan_.abandoned.push_back(group);
    }
    if (!plan_.abandoned.empty()) return without_survivors();
    return print_result(
        std::string("rescued. Keep what is left of the lost nodes' data, which may have later "
                    "writes. Add nodes with empty data directories: troupectl member add") +
        (plan_.is_placed ? ". Then: troupectl placement resume" : ""));
  }

 private:
  [[nodiscard]] cluster_client::clock::time_point timeout_from_now() const {
    return cluster_client::clock::now() + session_.client.timeout();
  }

  outcome survey() {
    auto found = survey_cluster(session_, decided_.adopts);
    if (!found) return raft::unexpected(found.error());
    cluster_ = *std::move(found);
    return {};
  }

  /// Discovery only adds nodes to ask. Which nodes are lost is decided by the survivors' own links.
  outcome try_plan() {
    nodes_ = discover_nodes(session_.client);
    if (auto surveyed = survey(); !surveyed) return surveyed;
    const auto& facts = cluster_.facts;
    if (!facts.is_placed && (decided_.adopts || decided_.recreates)) {
      return raft::unexpected<failure>(
          {exit_refused, "--adopt and --recreate-empty apply only when placement is enabled"});
    }
    needs_ = groups::assess_rescue(facts, decided_, history_);
    if (needs_.is_hopeless) {
      return raft::unexpected<failure>({exit_refused, needs_.obstacle + "; see troupectl restore"});
    }
    if (!needs_.obstacle.empty()) return not_yet(needs_.obstacle);
    plan_ = {describe_rescues(needs_.due, facts.is_placed), needs_.lost, facts.is_placed};
    (decided_.adopts ? plan_.adopted : plan_.unknown) = facts.unknown;
    for (const auto& [group, nodes] : facts.without_survivors) {
      (decided_.recreates ? plan_.recreated : plan_.abandoned).push_back(group);
    }
    return {};
  }

  /// Nodes need an election timeout to detect lost peers, and some time to load their groups.
  outcome make_plan() {
    for (const auto end = timeout_from_now();; std::this_thread::sleep_for(rescue_pause)) {
      auto done = try_plan();
      const bool is_final = done ? needs_.troubles.empty() : !done.error().may_pass;
      if (is_final || cluster_client::clock::now() > end) return done;
    }
  }

  /// The prompt may stay open for a long time, so check that the confirmed plan still holds.
  outcome confirm() {
    if (auto confirmed = ask_to_confirm("remove them"); !confirmed) return confirmed;
    const auto shown = plan_;
    if (try_plan() && plan_ == shown) return {};
    return not_yet(
        "the cluster changed after the plan was shown. Nothing was changed; run the command again");
  }

  /// Returns the step that ends the rescue. The timeout counts from the last progress.
  raft::expected<rescue_action, failure> carry_out() {
    auto end = timeout_from_now();
    std::size_t fewest_troubles = SIZE_MAX;
    for (outcome surveyed;; surveyed = survey()) {
      if (!surveyed && (!surveyed.error().may_pass || cluster_client::clock::now() > end)) {
        return raft::unexpected(surveyed.error());
      }
      groups::rescue_step step{rescue_action::wait};
      if (surveyed) step = groups::next_rescue_step(cluster_.facts, decided_, history_);
      needs_ = step.needs;
      line_.show(history_.rescued.size(), plan_.groups.size(),
                 std::to_string(history_.rescued.size()) + " groups rescued");
      if (step.action != rescue_action::wait) {
        const auto is_taken = take(step.action);
        if (!is_taken) return raft::unexpected(is_taken.error());
        if (!*is_taken) return step.action;
        end = timeout_from_now();
        fewest_troubles = SIZE_MAX;
      } else if (surveyed && needs_.troubles.size() < fewest_troubles) {
        fewest_troubles = needs_.troubles.size();
        end = timeout_from_now();
      } else if (surveyed && cluster_client::clock::now() > end) {
        if (!needs_.obstacle.empty()) return not_yet(step.why);
        history_.has_timed_out = true;
      }
      std::this_thread::sleep_for(rescue_pause);
    }
  }

  /// False if the step is the last.
  raft::expected<bool, failure> take(rescue_action action) {
    outcome done;
    if (action == rescue_action::rescue) {
      const auto refused = rescue_groups(session_, cluster_, needs_.due);
      if (!refused) return raft::unexpected(refused.error());
      history_.note(needs_.due, *refused);
    } else if (action == rescue_action::pause_placement) {
      done = send_step("pause", history_.has_paused);
    } else if (action == rescue_action::reset_placement) {
      done = send_step("reset", history_.has_reset);
    } else if (action == rescue_action::remove_nodes) {
      done = remove_lost_nodes();
    } else {
      return false;
    }
    if (!done) return raft::unexpected(done.error());
    return true;
  }

  /// Only the groups that were confirmed are adopted or recreated.
  raft::expected<json, failure> send_step(const std::string& step) {
    json body{{"lost", numbers_of(plan_.lost)}};
    if (step != "pause") body.update({{"adopt", plan_.adopted}, {"recreate", plan_.recreated}});
    return send_for_json(
        session_,
        {"POST", "/admin/v1/rescue/" + step, body.dump(), {{"Content-Type", "application/json"}}});
  }

  outcome send_step(const std::string& step, bool& is_done) {
    const auto sent = send_step(step);
    is_done = sent.has_value();
    return sent ? outcome() : raft::unexpected(sent.error());
  }

  /// Each group must first report that it runs without them.
  outcome remove_lost_nodes() {
    for (const auto end = timeout_from_now();; std::this_thread::sleep_for(2 * rescue_pause)) {
      const auto removal = send_step("remove");
      if (!removal) return raft::unexpected(removal.error());
      const auto& in_use = removal->at("in_use");
      history_.has_removed = in_use.empty() || !plan_.abandoned.empty();
      if (history_.has_removed) return {};
      if (cluster_client::clock::now() <= end) continue;
      return not_yet("some groups still count on the nodes " + node_list_text(in_use) +
                     "; see troupectl placement show");
    }
  }

  void warn() const {
    table lines({"GROUP", "KEEPS NODES", "REMOVES NODES", "LOG OF NODE", "LAST ENTRY"});
    codec::short_listing listing;
    for (const auto& each : plan_.groups) {
      if (!listing.shows(cell(each.at("group")))) continue;
      lines.add({cell(each.at("group")), node_list_text(each.at("members")),
                 node_list_text(each.at("lost")), cell(each.at("node")),
                 cell(each.at("last_index"))});
    }
    lines.print(std::cerr);
    for (const auto& rest : listing.omissions()) std::cerr << "and " << printable(rest) << '\n';
    for (const auto& node : nodes_) {
      if (!plan_.lost.contains(raft::node_id{node.id})) continue;
      const auto state = node.endpoint.empty() ? node.problem : "it responds at " + node.endpoint;
      std::cerr << "Gives up node " << node.id << " at "
                << printable(node.peer_address + " (" + state + ")") << '\n';
    }
    if (plan_.is_placed) {
      std::cerr << "\nPlacement will be paused, and these nodes removed from the cluster: "
                << node_list_text(numbers_of(plan_.lost)) << ".\n";
      warn_of_remains();
    }
    std::cerr
        << "\nWrites that only the removed nodes received will be lost, even acknowledged "
           "ones.\nThese nodes must never run with their data again: they would form a second "
           "cluster.\nIf they can be started, start them instead: then nothing is lost.\n";
  }

  void warn_of_remains() const {
    const auto print = [](const char* what, const std::vector<std::string>& names) {
      if (!names.empty()) std::cerr << what << ": " << names_text(names) << ".\n";
    };
    print("These groups will be added to the directory", plan_.adopted);
    print("The directory does not know these groups; they are kept, and --adopt adds them",
          plan_.unknown);
    print("These groups will be replaced with empty ones, and ALL THEIR DATA IS LOST",
          plan_.recreated);
    print("These groups have no survivor, and stay unavailable", plan_.abandoned);
  }

  [[nodiscard]] outcome without_survivors() const {
    return raft::unexpected<failure>(
        {exit_refused, "every group has a quorum except " + names_text(plan_.abandoned) +
                           ". Start one of their nodes, or repeat the command with "
                           "--recreate-empty and then restore the lost data from a backup"});
  }

  static outcome unfinished(const failure& why) {
    return raft::unexpected<failure>(
        {exit_outcome_unknown,
         why.message + ". Some groups may be rescued; run the command again"});
  }

  [[nodiscard]] outcome report_troubles() const {
    const auto outcomes = groups::rescue_outcomes(cluster_.facts, needs_, history_);
    for (const auto& line : outcomes.lines(groups::job_outcome::failed)) print_warning(line);
    const auto why = not_yet(outcomes.summary("rescued"));
    return history_.rescued.empty() ? why : unfinished(outcome(why).error());
  }

  [[nodiscard]] outcome print_result(std::string text) const {
    std::vector<groups::due_rescue> rescued;
    bool has_kinds = false;
    for (const auto& [group, view] : history_.rescued) {
      rescued.push_back({group, view});
      has_kinds =
          has_kinds || cluster_.facts.kinds.contains(std::string(codec::app_of_shard(group)));
    }
    json all{{"groups", describe_rescues(std::move(rescued), plan_.is_placed)}};
    if (plan_.is_placed) {
      all.update(
          {{"adopted", plan_.adopted}, {"unknown", plan_.unknown}, {"recreated", plan_.recreated}});
    }
    if (has_kinds) {
      const auto outcomes = groups::rescue_outcomes(cluster_.facts, needs_, history_);
      for (const auto& line : outcomes.lines(groups::job_outcome::warned)) print_warning(line);
      add_outcomes(outcomes, all);
      text = outcomes.summary("rescued") + text.substr(text.find('.'));
    }
    return report(session_, all, text);
  }

  session& session_;
  const bool is_confirmed_;
  groups::rescue_decisions decided_;
  groups::rescue_history history_;
  rescue_plan plan_;
  // As of the last survey.
  std::vector<discovered_node> nodes_;
  surveyed_cluster cluster_;
  groups::rescue_needs needs_;
  progress_line line_;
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
  rescue->add_flag(
      "--recreate-empty", given->choices.recreates,
      "replace each placed group without survivors with an empty one; its data is lost");
}

}  // namespace troupe::apps
