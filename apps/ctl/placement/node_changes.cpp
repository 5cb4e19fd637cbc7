#include "apps/ctl/placement/node_changes.hpp"

#include <algorithm>
#include <iostream>
#include <thread>
#include <utility>

#include "apps/ctl/group_change.hpp"
#include "apps/ctl/placement/reasons.hpp"
#include "apps/ctl/shown_text.hpp"
#include "codec/group_name.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;
using clock = cluster_client::clock;

/// Each poll makes every node report on all of its groups.
constexpr std::chrono::milliseconds survey_interval{500};

/// Prints a line unless it repeats the last one.
class progress_lines {
 public:
  explicit progress_lines(const session& s) : is_silent_(s.output == output_format::json) {}

  /// Whether the line is new.
  bool show(const std::string& line) {
    if (line == last_) return false;
    last_ = line;
    if (!is_silent_) std::cout << printable(line) << '\n' << std::flush;
    return true;
  }

 private:
  bool is_silent_;
  std::string last_;
};

std::string node_text(std::uint64_t id) {
  return "node " + std::to_string(id);
}

bool may_pass_by_itself(const json& obstacles) {
  return std::all_of(obstacles.begin(), obstacles.end(), [](const json& each) {
    return each.at("reason") == "no_leader" || each.at("reason") == "target_retiring" ||
           each.at("reason") == "too_few_reports";
  });
}

raft::expected<json, failure> await_drain(session& s, std::uint64_t id, const http_request& read) {
  progress_lines progress(s);
  for (auto unhindered = clock::now();; std::this_thread::sleep_for(survey_interval)) {
    auto state = send_for_json(s, read);
    if (!state || state->at("done") == true) return state;
    const auto& obstacles = state->at("obstacles");
    if (obstacles.empty()) {
      if (state->at("draining") == false) {
        return raft::unexpected<failure>(
            {exit_refused, "the drain of " + node_text(id) + " was cancelled"});
      }
      unhindered = clock::now();
    } else if (clock::now() > unhindered + s.client.timeout()) {
      return raft::unexpected<failure>(
          {exit_refused, node_text(id) + " is not drained: " + wait_summary(obstacles) +
                             ". The drain continues when it can; to end it: troupectl node drain " +
                             std::to_string(id) + " --cancel"});
    }
    progress.show("draining " + node_text(id) + ": groups left: " + cell(state->at("groups_left")) +
                  ", leaders left: " + cell(state->at("leaders_left")) +
                  (obstacles.empty() ? "" : "; waiting: " + wait_summary(obstacles)));
  }
}

/// A node cannot follow its own removal to the end.
void avoid_endpoints_of(session& s, std::uint64_t id) {
  const auto endpoints = s.client.endpoints();
  for (const auto& endpoint : endpoints) {
    const auto node = ask_for_json(s, endpoint, "/admin/v1/node");
    if (node.contains("id") && node.at("id") == id) s.client.drop(endpoint);
  }
}

/// What keeps a draining node in its groups, followed by a full stop; empty if nothing is known.
std::string drain_obstacles(session& s, std::uint64_t id) {
  const auto state = send_for_json(s, {"GET", node_target(id) + "/drain", {}, {}});
  if (!state || state->at("draining") == false || state->at("done") == true) return {};
  const auto summary = wait_summary(state->at("obstacles"));
  return summary.empty() ? "" : "It waits because " + summary + ". ";
}

std::string ignore_query(const std::vector<std::string>& ignored) {
  std::string query;
  for (const auto& name : ignored) {
    query.append(query.empty() ? "?" : "&").append("ignore=" + http::percent_encode(name));
  }
  return query;
}

/// Repeats an idempotent step, for as long as what it waits for changes within the timeout.
outcome complete_node_change(session& s, const char* method, std::uint64_t id,
                             const std::string& action, const std::string& address) {
  const http_request request{method,
                             node_target(id) + action,
                             address.empty() ? "" : json{{"address", address}}.dump(),
                             {{"Content-Type", "application/json"}}};
  progress_lines progress(s);
  bool has_begun = false;
  for (auto progressed = clock::now();; std::this_thread::sleep_for(survey_interval)) {
    const auto answer = send_for_json(s, request);
    if (answer) return {};
    auto failed = answer.error();
    if (!is_worth_another_try(failed)) return raft::unexpected(std::move(failed));
    has_begun = has_begun || !failed.may_pass;
    if (failed.code == "change_pending" &&
        progress.show(failed.message.substr(failed.code.size() + 2))) {
      progressed = clock::now();
    }
    if (clock::now() < progressed + s.client.timeout()) continue;
    failed.exit_code = has_begun ? exit_outcome_unknown : exit_unreachable;
    failed.message += ". " + (failed.code == "change_pending" ? drain_obstacles(s, id) : "") +
                      "Run the same command again to resume";
    return raft::unexpected(std::move(failed));
  }
}

/// The directory keeps the record of a group that no program has any more. So only the groups that
/// are `running` on a member count.
bool has_caught_up(const json& placement, const json& running, std::uint64_t id) {
  const auto is_running = [&running](const json& name) {
    return cell(name) == codec::directory_group_name ||
           std::any_of(running.begin(), running.end(),
                       [&name](const json& group) { return group.at("name") == name; });
  };
  const auto& groups = placement.at("groups");
  return std::all_of(groups.begin(), groups.end(), [&](const json& group) {
    return !group.at("app").is_null() || has_id(group.at("caught_up"), id) ||
           !is_running(group.at("name"));
  });
}

outcome await_node(session& s, std::uint64_t id) {
  const auto deadline = clock::now() + s.client.timeout();
  for (; clock::now() < deadline; std::this_thread::sleep_for(survey_interval)) {
    const auto placement = send_for_json(s, {"GET", "/admin/v1/placement", {}, {}});
    if (!placement) return raft::unexpected(placement.error());
    const auto listing = send_for_json(s, {"GET", "/admin/v1/groups?kinds=summary", {}, {}});
    if (!listing) return raft::unexpected(listing.error());
    if (has_caught_up(*placement, listing->at("groups"), id)) return {};
  }
  return raft::unexpected(rejection_of(s, id).value_or(
      failure{exit_unreachable, node_text(id) +
                                    " is added but has not caught up yet. It must run with --join "
                                    "and a new data directory; see troupectl member list"}));
}

outcome report_node_change(const session& s, std::uint64_t id, const std::string& text) {
  return report(s, {{"node", id}, {"result", "done"}}, text);
}

/// What happens next to a node that has just been added.
std::string outlook_for_new_node(session& s) {
  const auto shown = send_for_json(s, {"GET", "/admin/v1/placement?consistency=local", {}, {}});
  return shown && shown->at("mode") == "paused"
             ? "; placement is paused, so nothing moves to it until: troupectl placement resume"
             : "; to watch groups move to it: troupectl placement show";
}

}  // namespace

std::string node_target(std::uint64_t id) {
  return "/admin/v1/nodes/" + std::to_string(id);
}

raft::expected<json, failure> drain_node(session& s, std::uint64_t id, bool waits) {
  const http_request read{"GET", node_target(id) + "/drain", {}, {}};
  auto before = send_for_json(s, read);
  if (!before) return before;
  if (!may_pass_by_itself(before->at("obstacles"))) {
    return raft::unexpected<failure>({exit_refused, node_text(id) + " cannot be drained: " +
                                                        wait_summary(before->at("obstacles"))});
  }
  auto started = send_for_json(s, {"POST", read.target, {}, {}});
  if (!started) return started;
  return waits ? await_drain(s, id, read) : send_for_json(s, read);
}

outcome add_placed_node(session& s, std::uint64_t id, const std::string& address, bool waits) {
  avoid_endpoints_of(s, id);
  auto done = complete_node_change(s, "PUT", id, "", address);
  if (done && waits) done = await_node(s, id);
  if (!done) return done;
  return report_node_change(s, id, "added " + node_text(id) + outlook_for_new_node(s));
}

outcome remove_placed_node(session& s, std::uint64_t id, const std::vector<std::string>& ignored) {
  avoid_endpoints_of(s, id);
  // An interrupted removal may have taken the node out of the directory already.
  const auto drained = drain_node(s, id, true);
  if (!drained && drained.error().code != "unknown_peer") return raft::unexpected(drained.error());
  auto done = complete_node_change(s, "DELETE", id, ignore_query(ignored), {});
  if (!done) return done;
  await_removal(s, id);
  return report_node_change(s, id, "removed " + node_text(id));
}

outcome replace_placed_node(session& s, std::uint64_t id, const std::string& address,
                            const std::vector<std::string>& ignored) {
  avoid_endpoints_of(s, id);
  auto done = complete_node_change(s, "POST", id, "/replace" + ignore_query(ignored), address);
  if (done) done = await_node(s, id);
  if (!done) return done;
  return report_node_change(s, id, node_text(id) + " is a member" + outlook_for_new_node(s));
}

}  // namespace troupe::apps
