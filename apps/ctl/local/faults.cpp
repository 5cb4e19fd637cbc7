#include "apps/ctl/local/faults.hpp"

#include <algorithm>
#include <iostream>
#include <thread>

#include "apps/ctl/local/launcher.hpp"
#include "codec/bounded_json.hpp"
#include "codec/group_name.hpp"

namespace troupe::apps::local {
namespace {

constexpr std::chrono::milliseconds survey_interval{10};
constexpr std::size_t groups_shown_max = 10;
/// The server may wait three times 2 s for a node that has just been paused.
constexpr std::chrono::seconds outage_timeout{10};

std::string headline(const std::string& action, int id) {
  if (action == "heal") return "healed the cluster";
  return action + (action.ends_with('e') ? "d" : "ed") + " node " + std::to_string(id);
}

/// Null if no node is left to ask, or if it does not report outages to this user.
raft::expected<nlohmann::json, failure> ask_for_outage(const session& s, cluster_status nodes,
                                                       const cluster_status& before, int victim) {
  // A node that has just returned may not reach all others yet.
  std::ranges::stable_partition(nodes, [&](const node_status& node) {
    const auto* old = find_node(before, node.id);
    return node.id != victim && old != nullptr && !old->is_disturbed();
  });
  const auto asked = std::ranges::find_if(nodes, [&s](const node_status& node) {
    return !node.is_disturbed() && !readiness_of(s, node).is_removed;
  });
  if (asked == nodes.end()) return nlohmann::json();
  const http_request request{"GET", "/admin/v1/outage?limit=1000000", {}, {}};
  const auto answer = s.client.ask(asked->endpoint, request, outage_timeout);
  if (!answer) return raft::unexpected(answer.error());
  if (answer->status == 403 || answer->status == 404) return nlohmann::json();
  if (answer->status != 200) return raft::unexpected(failure_of(request, *answer));
  return read_json<nlohmann::json>(answer->body).value;
}

/// Empty once the outage has what the launcher has done, and each group with a quorum has a leader.
std::string awaited_in(const nlohmann::json& found, const cluster_status& nodes) {
  if (found.is_null()) return {};
  const auto reachable = found.at("reachable").get<std::vector<int>>();
  // A node that the launcher did not start still reaches the isolated ones.
  const bool has_uncut_links =
      std::ranges::any_of(reachable, [&nodes](int id) { return find_node(nodes, id) == nullptr; });
  for (const int id : reachable) {
    const auto* node = find_node(nodes, id);
    if (node == nullptr || (has_uncut_links && node->state == process_state::running)) continue;
    if (node->is_disturbed()) return node->name() + " still seems reachable";
  }
  for (const auto& absent : found.at("nodes")) {
    const auto* node = find_node(nodes, absent.at("id").get<int>());
    if (node != nullptr && !node->is_disturbed() && absent.at("state") == "unreachable") {
      return node->name() + " is unreachable";
    }
  }
  for (const auto& group : found.at("groups")) {
    if (group.at("quorum") == true && group.at("leader").is_null()) {
      return cell(group.at("name")) + " has no leader";
    }
  }
  return {};
}

const nlohmann::json& paused_groups_of(const nlohmann::json& found) {
  static const auto none = nlohmann::json::array();
  return found.is_null() ? none : found.at("groups");
}

/// Without the pauses that had ended before the command.
std::vector<nlohmann::json> affected_groups(const nlohmann::json& found,
                                            const nlohmann::json& before) {
  std::map<std::string, nlohmann::json> terms;
  for (const auto& group : paused_groups_of(before)) {
    terms[cell(group.at("name"))] = group.at("term");
  }
  std::vector<nlohmann::json> affected;
  for (const auto& group : paused_groups_of(found)) {
    const auto name = cell(group.at("name"));
    if (!group.at("term").is_null() && group.at("term") == terms[name]) continue;
    affected.push_back(group);
  }
  return affected;
}

/// Adds the groups that the outage does not have, without a pause: no node reports one while all
/// are down, and none remembers it afterwards. A group whose leader is 0 has no quorum.
void add_untimed_groups(std::vector<nlohmann::json>& affected, std::map<std::string, int> leaders) {
  for (const auto& group : affected) leaders.erase(cell(group.at("name")));
  for (const auto& [name, leader] : leaders) {
    auto& group = affected.emplace_back();
    group = {{"name", name}, {"quorum", leader != 0}, {"leader", nullptr}, {"paused_ms", nullptr}};
    if (leader != 0) group["leader"] = leader;
  }
}

/// scripts/demo.sh reads this text.
std::string describe_outcome(const nlohmann::json& group) {
  if (group.at("quorum") == false) return "no quorum; writes are paused until more nodes return";
  if (group.at("leader").is_null()) return "no leader";
  const auto& pause_ms = group.at("paused_ms");
  return "node " + cell(group.at("leader")) + " is the new leader" +
         (pause_ms.is_null() ? "" : "; writes paused for " + cell(pause_ms) + " ms");
}

std::string describe_groups(const std::vector<nlohmann::json>& all) {
  std::string text;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i == groups_shown_max) return text + "\n  and " + std::to_string(all.size() - i) + " more";
    text += "\n  " + cell(all[i].at("name")) + ": " + describe_outcome(all[i]);
  }
  return text;
}

nlohmann::json groups_as_json(const std::vector<nlohmann::json>& affected) {
  auto all = nlohmann::json::object();
  for (const auto& group : affected) {
    auto& shown = all[cell(group.at("name"))];
    for (const auto* key : {"quorum", "leader", "paused_ms"}) shown[key] = group.at(key);
  }
  return all;
}

bool has_majority(const cluster_status& nodes) {
  return 2 * std::ranges::count_if(nodes, &node_status::is_disturbed) < std::ssize(nodes);
}

/// Asks the directory, which also knows a kind that has no groups.
bool names_a_kind(const session& s, const cluster_status& nodes, const std::string& name) {
  return std::ranges::any_of(nodes, [&](const node_status& node) {
    if (node.is_disturbed()) return false;
    const auto counts = ask_for_json(s, node.endpoint, "/admin/v1/shard-counts");
    return counts.contains("kinds") && counts.at("kinds").contains(name);
  });
}

/// Until an isolated node has noticed the partition, it attracts writes that then time out.
void await_not_ready(const session& s, const node_status& node) {
  const auto deadline = cluster_client::clock::now() + std::chrono::seconds(5);
  while (readiness_of(s, node).obstacle.empty() && cluster_client::clock::now() < deadline) {
    std::this_thread::sleep_for(5 * survey_interval);
  }
}

}  // namespace

cluster_client::clock::time_point recovery_deadline(const session& s) {
  return cluster_client::clock::now() +
         std::max(s.client.timeout(), std::chrono::milliseconds(30'000));
}

fault_injector::survey fault_injector::look(const cluster_status& nodes) {
  const http_request request{"GET", "/admin/v1/groups", {}, {}};
  survey seen;
  for (const auto& node : nodes) {
    if (node.is_disturbed()) continue;
    const auto answer = session_.client.ask(node.endpoint, request);
    if (answer && answer->status == 403) {
      seen.is_denied = true;
      continue;
    }
    if (!answer || answer->status != 200) {
      seen.obstacle = (answer ? failure_of(request, *answer) : answer.error()).message;
      continue;
    }
    const auto body = read_json<nlohmann::json>(answer->body).value;
    for (const auto& group : body.at("groups")) {
      group_leader named{group.at("term").get<std::uint64_t>()};
      if (!group.at("leader").is_null()) named.node = group.at("leader").at("id").get<int>();
      // Only a leader that the launcher did not start is taken from a follower's report.
      if (group.at("role") != "leader" && find_node(nodes, named.node) != nullptr) named.node = 0;
      // The highest term counts, because a resumed node may still believe that it leads.
      auto& known = seen.groups[cell(group.at("name"))];
      if (named.term > known.term || (named.term == known.term && known.node == 0)) known = named;
      for (const auto& problem : group.value("problems", nlohmann::json::array())) {
        const auto kind = cell(problem.at("kind"));
        if (kind != "diverged" && kind != "no_majority" && kind != "replies_differ") continue;
        differences_.insert(node.name() + " reported " + kind + " for " + cell(group.at("name")));
      }
    }
  }
  return seen;
}

raft::expected<std::string, failure> fault_injector::find_led_group(const std::string& name,
                                                                    const cluster_status& nodes,
                                                                    survey& seen) {
  if (seen.is_denied) {
    return rejected("finding a leader needs an administrator's token; see troupectl login");
  }
  if (!seen.groups.contains(name) && names_a_kind(session_, nodes, name)) {
    return rejected(codec::describe_bare_kind(name));
  }
  auto group = seen.groups.contains(name) ? name : name + ":0";
  if (!seen.groups.contains(group)) return rejected("no running node has a group or app " + name);
  const auto deadline = cluster_client::clock::now() + session_.client.timeout();
  while (seen.groups[group].node == 0) {
    if (cluster_client::clock::now() > deadline) return rejected(group + " has no leader");
    std::this_thread::sleep_for(5 * survey_interval);
    seen = look(nodes);
  }
  return group;
}

std::string fault_injector::follow(const cluster_status& before, int victim,
                                   nlohmann::json& found) {
  const auto start = cluster_client::clock::now();
  for (const auto deadline = recovery_deadline(session_);;) {
    const auto nodes = send_command(launcher_, "status");
    if (!nodes) return nodes.error().message;
    // Before the outage, which then has all that these nodes did to become ready.
    std::string unready;
    for (const auto& node : *nodes) {
      const auto* old = find_node(before, node.id);
      if (old == nullptr || node.exits > old->exits) {
        return node.name() + " has exited; see " + node.log;
      }
      const bool has_returned = !node.is_disturbed() && (old->is_disturbed() || node.id == victim);
      if (unready.empty() && has_returned) unready = readiness_of(session_, node).obstacle;
    }
    auto obstacle = look(*nodes).obstacle;
    if (obstacle.empty()) {
      const auto asked = ask_for_outage(session_, *nodes, before, victim);
      if (asked) found = *asked;
      obstacle = asked ? awaited_in(found, *nodes) : asked.error().message;
    }
    const auto has_quorum = [](const nlohmann::json& group) { return group.at("quorum") == true; };
    const auto& paused = paused_groups_of(found);
    const bool can_be_ready =
        has_majority(*nodes) && std::all_of(paused.begin(), paused.end(), has_quorum);
    if (obstacle.empty() && can_be_ready) obstacle = unready;
    const auto now = cluster_client::clock::now();
    if (obstacle.empty() || now > deadline) return obstacle;
    const auto elapsed = std::chrono::ceil<std::chrono::milliseconds>(now - start);
    std::this_thread::sleep_for(std::max(survey_interval, elapsed / 20));
  }
}

outcome fault_injector::apply(const std::string& action, const std::string& target) {
  const auto before = send_command(launcher_, "status");
  if (!before) return raft::unexpected(before.error());
  const auto earlier = ask_for_outage(session_, *before, *before, 0);
  auto seen = look(*before);
  int id = static_cast<int>(std::strtol(target.c_str(), nullptr, 10));
  std::string named;
  if (target.starts_with(leader_prefix)) {
    const auto group = find_led_group(target.substr(leader_prefix.size()), *before, seen);
    if (!group) return raft::unexpected(group.error());
    named = *group;
    id = seen.groups.at(named).node;
  }

  const bool has_no_link = action == "isolate" && before->size() == 1;
  const int victim = action == "resume" || has_no_link ? 0 : id;
  const auto after = send_command(launcher_, action, id);
  if (!after) return raft::unexpected(after.error());
  nlohmann::json found;
  const auto obstacle = follow(*before, victim, found);
  if (action == "isolate" && !has_no_link) await_not_ready(session_, *find_node(*after, id));

  const bool is_none_left = std::ranges::all_of(*after, &node_status::is_disturbed);
  std::map<std::string, int> new_leaders;
  if (is_none_left) {
    for (const auto& each : seen.groups) new_leaders[each.first] = 0;
  } else if (!found.is_null()) {
    const auto now = look(*after);
    for (const auto& [name, leader] : now.groups) {
      const int former = seen.groups[name].node;
      if (leader.node != 0 && (former == 0 || former == victim)) new_leaders[name] = leader.node;
    }
  }
  auto affected = affected_groups(found, earlier ? *earlier : nlohmann::json());
  add_untimed_groups(affected, std::move(new_leaders));
  std::stable_partition(affected.begin(), affected.end(), [&named](const nlohmann::json& group) {
    return cell(group.at("name")) == named;
  });

  auto text = headline(action, id) + (named.empty() ? "" : ", the leader of " + named);
  if ((action == "restart" || action == "resume") && find_node(*after, id)->is_isolated) {
    text += "\n  it is still isolated; troupectl local heal reconnects it";
  }
  if (has_no_link) {
    text += "\n  it is the only node, so it has no link to cut";
  } else if (seen.is_denied) {
    text += "\n  showing leaders needs an administrator's token; see troupectl login";
  } else if (is_none_left) {
    text += "\n  no node is left; writes are paused until a majority returns";
  } else if (affected.empty() && victim != 0 && obstacle.empty() && !found.is_null() &&
             !found.at("recovered").is_null()) {
    text += "\n  it led no group; writes continue";
  }
  const bool are_groups_known = is_none_left ? !seen.is_denied : !found.is_null();
  const auto groups = are_groups_known ? groups_as_json(affected) : nlohmann::json();
  static_cast<void>(report(session_,
                           {{"action", action},
                            {"node", id == 0 ? nlohmann::json() : nlohmann::json(id)},
                            {"groups", groups}},
                           text + describe_groups(affected)));
  std::cout.flush();
  if (!obstacle.empty()) return rejected("the cluster has not recovered: " + obstacle);
  return {};
}

}  // namespace troupe::apps::local
