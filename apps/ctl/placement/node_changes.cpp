#include "apps/ctl/placement/node_changes.hpp"

#include <algorithm>
#include <iostream>
#include <thread>
#include <utility>

#include "apps/ctl/endpoints.hpp"
#include "apps/ctl/placement/reasons.hpp"
#include "apps/ctl/shown_text.hpp"
#include "codec/group_name.hpp"
#include "codec/same_address.hpp"
#include "codec/status_texts.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;
using clock = cluster_client::clock;

/// Each poll makes every node report on all of its groups.
constexpr std::chrono::milliseconds survey_interval{500};
constexpr std::chrono::milliseconds first_step_pause{25};
constexpr std::chrono::seconds removal_timeout{3};

/// Prints a line unless it repeats the last one.
class progress_lines {
 public:
  explicit progress_lines(const session& s, bool is_silent = false)
      : is_silent_(is_silent || s.output == output_format::json) {}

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

/// The error for node `id` if an endpoint rejects it or is rejected by it.
std::optional<failure> rejection_of(const session& s, std::uint64_t id) {
  const auto who = "node " + std::to_string(id) + " ";
  std::optional<failure> found;
  for (const auto& endpoint : s.client.endpoints()) {
    const auto shown = ask_for_json(s, endpoint, "/admin/v1/conflicts");
    if (!shown.contains("conflicts")) continue;
    for (const std::string line : shown.at("conflicts")) {
      if (!line.starts_with(who)) continue;
      // The new node's own advice is addressed to the cluster, and must not be passed on.
      if (line.find(codec::rejected_by_peer_mark) == std::string::npos) {
        return failure{exit_refused, (who + "is rejected by the cluster: ").append(line)};
      }
      found = failure{exit_refused, who + "rejects the cluster's nodes; its log has the reason"};
    }
  }
  return found;
}

bool is_known_at(const session& s, const std::string& endpoint, std::uint64_t id) {
  const auto node = ask_for_json(s, endpoint, "/admin/v1/node");
  if (!node.contains("members") || node.at("id") == id) return false;
  const auto& members = node.at("members");
  return std::any_of(members.begin(), members.end(),
                     [id](const json& member) { return member.at("id") == id; });
}

/// Waits until the endpoints have applied the removal, and after a few seconds warns of those that
/// have not: one that is partitioned, or was itself removed, never does.
void await_removal(const session& s, std::uint64_t id) {
  const auto end = clock::now() + removal_timeout;
  for (const auto& endpoint : s.client.endpoints()) {
    for (; is_known_at(s, endpoint, id); std::this_thread::sleep_for(first_step_pause)) {
      if (clock::now() < end) continue;
      std::cerr << "troupectl: warning: " << endpoint << " has not applied the removal of node "
                << id << " after " << removal_timeout.count()
                << " s. If that node is rejected when it comes back with new data, run: troupectl "
                   "member replace "
                << id << '\n';
      break;
    }
  }
}

/// What keeps a draining node in its groups; empty if nothing is known.
std::string drain_obstacles(session& s, std::uint64_t id) {
  const auto state = send_for_json(s, {"GET", node_target(id) + "/drain", {}, {}});
  if (!state || state->at("draining") == false || state->at("done") == true) return {};
  const auto summary = wait_summary(state->at("obstacles"));
  return summary.empty() ? "" : "It waits because " + summary;
}

std::string ignore_query(const std::vector<std::string>& ignored) {
  std::string query;
  for (const auto& name : ignored) {
    query.append(query.empty() ? "?" : "&").append("ignore=" + http::percent_encode(name));
  }
  return query;
}

/// Repeats an idempotent step, for as long as what it waits for changes within the timeout. False
/// if the first one has succeeded. `resuming` is appended to the target from the second step on.
raft::expected<bool, failure> repeat_step(session& s, http_request request, progress_lines progress,
                                          std::string resuming = {}) {
  request.headers = {{"Content-Type", "application/json"}};
  bool has_begun = false;
  auto pause = first_step_pause;
  for (auto progressed = clock::now();; pause = std::min(2 * pause, survey_interval)) {
    const auto answer = send_for_json(s, request);
    if (answer) return has_begun;
    auto failed = answer.error();
    if (!is_worth_another_try(failed)) {
      if (has_begun) failed.message += ". A part of the change may be made: troupectl member list";
      return raft::unexpected(std::move(failed));
    }
    has_begun = has_begun || !failed.may_pass;
    if (has_begun) request.target += std::exchange(resuming, {});
    if (failed.code == "change_pending" &&
        progress.show(failed.message.substr(failed.code.size() + 2))) {
      progressed = clock::now();
    }
    if (clock::now() >= progressed + s.client.timeout()) {
      const bool is_unsure = has_begun && failed.code != "not_caught_up";
      failed.exit_code = is_unsure ? exit_outcome_unknown : exit_unreachable;
      failed.message += ". Run the same command again to resume";
      return raft::unexpected(std::move(failed));
    }
    std::this_thread::sleep_for(pause);
  }
}

http_request node_step(const char* method, std::uint64_t id, const std::string& action,
                       const std::string& address) {
  return {method,
          node_target(id) + action,
          address.empty() ? "" : json{{"address", address}}.dump(),
          {}};
}

outcome complete_node_change(session& s, const char* method, std::uint64_t id,
                             const std::string& action, const std::string& address) {
  const auto done = repeat_step(s, node_step(method, id, action, address), progress_lines(s));
  if (done) return {};
  auto failed = done.error();
  if (const auto why = failed.code == "change_pending" ? drain_obstacles(s, id) : "";
      !why.empty()) {
    failed.message += ". " + why;
  }
  return raft::unexpected(std::move(failed));
}

/// A node of the previous release has no route for changes of roles.
failure with_upgrade_advice(failure failed) {
  if (failed.code != "method_not_allowed") return failed;
  return {exit_refused,
          "the endpoint runs an older release. Use that release's troupectl if no node is upgraded "
          "yet. Otherwise upgrade every node, and run troupectl finish-upgrade; until then, an "
          "upgraded node can only remove a node that is down"};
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

outcome check_peer_address(const session& s, const std::string& address) {
  for (const auto& endpoint : s.client.endpoints()) {
    const auto http = endpoint.substr(endpoint.starts_with(tls_scheme) ? tls_scheme.size() : 0);
    if (!codec::is_same_address(http, address)) continue;
    const auto node = ask_for_json(s, endpoint, "/admin/v1/node");
    if (!node.contains("id")) continue;
    return raft::unexpected<failure>(
        {exit_usage, address + " is the HTTP address of node " + cell(node.at("id")) +
                         "; pass the peer address that the node has in its --members"});
  }
  return {};
}

raft::expected<bool, failure> change_roles(session& s, const std::string& group,
                                           const member_changes& changes,
                                           const std::string& transition) {
  for (const auto& change : changes) {
    if (change.op == member_op::remove || change.op == member_op::add) {
      avoid_endpoints_of(s, change.id);
    }
  }
  const auto query = group.empty() ? "" : "?group=" + http::percent_encode(group);
  const auto done =
      repeat_step(s, {"POST", "/admin/v1/members" + query, body_of(changes, transition).dump(), {}},
                  progress_lines(s, true), query.empty() ? "?resume=true" : "&resume=true");
  for (const auto& change : changes) {
    const bool has_left = change.op == member_op::remove && transition != "explicit";
    if (done && has_left && group.empty()) await_removal(s, change.id);
    // A learner that is rejected cannot catch up.
    if (done || done.error().code != "not_caught_up") continue;
    if (auto rejection = rejection_of(s, change.id)) return raft::unexpected(*std::move(rejection));
  }
  return done ? done : raft::unexpected(with_upgrade_advice(done.error()));
}

raft::expected<bool, failure> replace_voter(session& s, std::uint64_t id,
                                            const std::string& address,
                                            const std::vector<std::string>& ignored) {
  avoid_endpoints_of(s, id);
  const auto step = node_step("POST", id, "/replace" + ignore_query(ignored), address);
  auto added = repeat_step(s, step, progress_lines(s, true));
  if (!added && added.error().code == "refused") {
    // The previous release replaces nodes only with placement. This request changes nothing.
    const auto probe = send_for_json(s, {"POST", "/admin/v1/members", {}, {}});
    if (!probe && probe.error().code == "method_not_allowed") {
      return raft::unexpected(with_upgrade_advice(probe.error()));
    }
  }
  if (!added) return added;
  // A step can also be pending for another reason, such as the start of the cluster.
  const auto view =
      best_view(s, group_target(std::string(codec::directory_group_name)) + "/members");
  const bool votes = view && std::ranges::any_of(view->at("members"), [id](const json& member) {
                       return member.at("id") == id && member.at("role") == "voter";
                     });
  if (*added && !votes) {
    progress_lines(s).show("waiting for " + node_text(id) +
                           " to catch up: it must run with an empty data directory and --join");
  }
  auto promoted = change_roles(s, {}, {{member_op::promote, id, {}, false}}, {});
  if (promoted) return !votes || *promoted;
  if (promoted.error().code != "not_caught_up") return promoted;
  return raft::unexpected<failure>(
      {exit_unreachable, node_text(id) +
                             " is not yet a voter in every group. It is promoted automatically "
                             "once it has caught up; see \"troupectl member list\""});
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
