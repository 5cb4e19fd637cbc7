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

std::string headline(const std::string& action, int id) {
  if (action == "heal") return "healed the cluster";
  return action + (action.ends_with('e') ? "d" : "ed") + " node " + std::to_string(id);
}

/// scripts/demo.sh reads this text.
std::string describe_outcome(const group_outcome& group) {
  if (!group.has_quorum) return "no quorum; writes are paused until more nodes return";
  if (!group.resumed_after) return "no leader";
  return "node " + std::to_string(group.leader) +
         (group.was_writable ? " is the new leader; writes paused for "
                             : " is the leader; writes resumed after ") +
         std::to_string(group.resumed_after->count()) + " ms";
}

/// The group that the user has named comes first, and then those with the longest pause.
std::string describe_groups(const failover_watch& watch, const std::string& named) {
  std::vector<std::pair<std::string, group_outcome>> all(watch.affected().begin(),
                                                         watch.affected().end());
  std::ranges::stable_sort(all, std::greater{}, [&](const auto& each) {
    return std::pair(each.first == named,
                     each.second.resumed_after.value_or(std::chrono::milliseconds::max()));
  });
  std::string text;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i == groups_shown_max) return text + "\n  and " + std::to_string(all.size() - i) + " more";
    text += "\n  " + all[i].first + ": " + describe_outcome(all[i].second);
  }
  return text;
}

nlohmann::json groups_as_json(const failover_watch& watch) {
  auto all = nlohmann::json::object();
  for (const auto& [name, group] : watch.affected()) {
    all[name] = {{"quorum", group.has_quorum}, {"leader", nullptr}, {"paused_ms", nullptr}};
    if (!group.resumed_after) continue;
    all[name].update({{"leader", group.leader}, {"paused_ms", group.resumed_after->count()}});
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
    add_views(seen.groups, body, nodes);
    for (const auto& group : body.at("groups")) {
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
  while (seen.groups[group].leader == 0) {
    if (cluster_client::clock::now() > deadline) return rejected(group + " has no leader");
    std::this_thread::sleep_for(5 * survey_interval);
    seen = look(nodes);
  }
  return group;
}

std::string fault_injector::follow(failover_watch& watch, const cluster_status& before, int victim,
                                   cluster_client::clock::time_point start) {
  const bool had_all_nodes = std::ranges::none_of(before, &node_status::is_disturbed);
  for (const auto deadline = recovery_deadline(session_);;) {
    const auto nodes = send_command(launcher_, "status");
    if (!nodes) return nodes.error().message;
    const auto seen = look(*nodes);
    const auto now = cluster_client::clock::now();
    const auto elapsed = std::chrono::ceil<std::chrono::milliseconds>(now - start);
    // A leader that has just lost its quorum looks unchanged while the others are still starting.
    if (seen.obstacle.empty() || had_all_nodes) watch.observe(seen.groups, *nodes, elapsed);
    if (seen.obstacle.empty()) watch.forget_missing(seen.groups);
    auto obstacle = watch.pending().empty() ? seen.obstacle : watch.pending() + " has no leader";
    const bool can_be_ready =
        has_majority(*nodes) && std::ranges::all_of(watch.affected(), [](const auto& each) {
          return each.second.has_quorum;
        });
    for (const auto& node : *nodes) {
      const auto* old = find_node(before, node.id);
      if (old == nullptr || node.exits > old->exits) {
        return node.name() + " has exited; see " + node.log;
      }
      const bool has_returned = !node.is_disturbed() && (old->is_disturbed() || node.id == victim);
      if (obstacle.empty() && has_returned && can_be_ready) {
        obstacle = readiness_of(session_, node).obstacle;
      }
    }
    if (obstacle.empty() || now > deadline) return obstacle;
    std::this_thread::sleep_for(std::max(survey_interval, elapsed / 20));
  }
}

outcome fault_injector::apply(const std::string& action, const std::string& target) {
  const auto before = send_command(launcher_, "status");
  if (!before) return raft::unexpected(before.error());
  auto seen = look(*before);
  int id = static_cast<int>(std::strtol(target.c_str(), nullptr, 10));
  std::string named;
  if (target.starts_with(leader_prefix)) {
    const auto group = find_led_group(target.substr(leader_prefix.size()), *before, seen);
    if (!group) return raft::unexpected(group.error());
    named = *group;
    id = seen.groups.at(named).leader;
  }

  const bool has_no_link = action == "isolate" && before->size() == 1;
  const int victim = action == "resume" || has_no_link ? 0 : id;
  failover_watch watch(seen.groups, *before, victim);
  const auto start = cluster_client::clock::now();
  const auto after = send_command(launcher_, action, id);
  if (!after) return raft::unexpected(after.error());
  const auto obstacle = follow(watch, *before, victim, start);
  if (action == "isolate" && !has_no_link) await_not_ready(session_, *find_node(*after, id));

  auto text = headline(action, id) + (named.empty() ? "" : ", the leader of " + named);
  if ((action == "restart" || action == "resume") && find_node(*after, id)->is_isolated) {
    text += "\n  it is still isolated; troupectl local heal reconnects it";
  }
  if (has_no_link) {
    text += "\n  it is the only node, so it has no link to cut";
  } else if (seen.is_denied) {
    text += "\n  showing leaders needs an administrator's token; see troupectl login";
  } else if (std::ranges::all_of(*after, &node_status::is_disturbed)) {
    text += "\n  no node is left; writes are paused until a majority returns";
  } else if (watch.affected().empty() && victim != 0 && obstacle.empty()) {
    text += "\n  it led no group; writes continue";
  }
  static_cast<void>(report(session_,
                           {{"action", action},
                            {"node", id == 0 ? nlohmann::json() : nlohmann::json(id)},
                            {"groups", seen.is_denied ? nlohmann::json() : groups_as_json(watch)}},
                           text + describe_groups(watch, named)));
  std::cout.flush();
  if (!obstacle.empty()) return rejected("the cluster has not recovered: " + obstacle);
  return {};
}

}  // namespace troupe::apps::local
