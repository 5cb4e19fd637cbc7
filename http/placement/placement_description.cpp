#include "http/placement/placement_description.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/health/placement_faults.hpp"
#include "cluster/placement/planner/planner.hpp"
#include "cluster/placement/wording.hpp"
#include "http/admin/quota_json.hpp"

namespace troupe::http {
namespace {

using json = nlohmann::ordered_json;
using health::placement_faults;
using placement::lookup;
using placement::node_list;

json ids_as_json(const node_list& nodes) {
  auto all = json::array();
  for (const auto id : nodes) all.push_back(id.value());
  return all;
}

json ids_only_in(node_list nodes, const node_list& others) {
  std::erase_if(nodes, [&others](raft::node_id id) { return placement::has(others, id); });
  return ids_as_json(nodes);
}

json name_of_group(const placement::directory& state, raft::group_id id) {
  const auto* group = lookup(state.groups, id);
  return group == nullptr ? json() : json(group->name);
}

/// The groups that are on every node, then the shards of each app in the order of their numbers.
std::vector<const placement::group_record*> listed_groups(const placement::directory& state) {
  std::vector<const placement::group_record*> groups;
  groups.reserve(state.groups.size());
  for (const auto& [id, group] : state.groups) groups.push_back(&group);
  std::ranges::sort(groups, {}, [](const placement::group_record* group) {
    return std::tuple{std::string_view(group->app), group->is_placed() ? group->name.size() : 0,
                      std::string_view(group->name)};
  });
  return groups;
}

/// Without a quorum, the directory cannot record that a node is down.
std::string_view shown_state(const cluster_survey& survey, const placement::node_record& node) {
  const auto recorded = health::state_of_node(*survey.directory, node, survey.now_ms);
  const auto& reports = survey.reports.nodes;
  const auto reaches = [&node](const auto& each) {
    return !placement::has(each.second.unreachable, node.id);
  };
  const bool is_in_doubt = !reports.empty() && std::ranges::none_of(reports, reaches);
  return recorded == "up" && is_in_doubt ? "unknown" : recorded;
}

json describe_placed_nodes(const cluster_survey& survey) {
  struct share {
    std::uint64_t shards = 0;
    std::uint64_t leaders = 0;
    std::uint64_t bytes = 0;
  };
  const auto& state = *survey.directory;
  std::map<raft::node_id, share> shares;
  for (const auto& [id, group] : state.groups) {
    if (!group.is_placed()) continue;
    const auto* report = lookup(survey.reports.groups, id);
    if (report != nullptr) ++shares[report->leader].leaders;
    for (const auto member : group.desired.members()) {
      ++shares[member].shards;
      if (report != nullptr) shares[member].bytes += report->bytes;
    }
  }
  const bool has_reports = !survey.reports.nodes.empty();
  auto nodes = json::array();
  for (const auto& [id, node] : state.nodes) {
    const auto* report = lookup(survey.reports.nodes, id);
    const auto* address = lookup(survey.addresses, id);
    nodes.push_back({{"id", id.value()},
                     {"address", address == nullptr ? std::string() : *address},
                     {"zone", node.description.zone},
                     {"weight", node.description.weight},
                     {"state", shown_state(survey, node)},
                     {"draining", node.is_draining},
                     {"shards", shares[id].shards},
                     {"leaders", has_reports ? json(shares[id].leaders) : json()},
                     {"bytes", has_reports ? json(shares[id].bytes) : json()},
                     {"disk_free_bytes", report == nullptr ? json() : json(report->free_bytes)}});
  }
  return nodes;
}

json describe_placed_app(const placement::directory& state, const placement::app_record& app) {
  const auto placed = health::placed_app_of(state, app);
  json out{{"name", app.name},
           {"shards", app.shard_count},
           {"nodes", ids_as_json(placed.hosts)},
           {"version", app.active_version},
           {"highest_version", placed.highest_version},
           {"blocked_by", ids_as_json(placed.blocked_by)}};
  if (app.is_kind()) out.erase("shards");
  if (const auto* layout = lookup(state.layouts, app.name)) {
    out["placement"] = {{"replicas", state.replicas_of(app.name)},
                        {"zones", layout->zones},
                        {"one_per_zone", layout->one_per_zone}};
  }
  if (const auto* limits = lookup(state.kind_quotas, app.name)) {
    out["quota"] = describe_quota(*limits);
  }
  return out;
}

json describe_move_of(const placement::group_record& group, std::uint64_t now_ms) {
  if (!group.move) return nullptr;
  return {{"reason", name_of(group.move->reason)},
          {"message", describe(group.move->reason)},
          {"from", ids_only_in(group.settled_voters, group.desired.voters)},
          {"to", ids_only_in(group.desired.voters, group.settled_voters)},
          {"age_ms", health::move_age_ms(group, now_ms)}};
}

json describe_placed_group(const cluster_survey& survey, const placement_faults& faults,
                           const placement::group_record& group) {
  const auto* report = lookup(survey.reports.groups, group.id);
  node_list retiring;
  for (const auto& [id, order] : group.retiring) retiring.push_back(id);
  // Leaders reconcile, and so report convergence, only once placement is enabled.
  const bool is_disabled = survey.directory->mode == placement::placement_mode::every_node;
  return {{"name", group.name},
          {"app", group.is_placed() ? json(group.app) : json()},
          {"voters", ids_as_json(group.desired.voters)},
          {"learners", ids_as_json(group.desired.learners)},
          {"leaving", ids_as_json(group.leaving)},
          {"retiring", ids_as_json(retiring)},
          {"converged", is_disabled || group.is_converged},
          {"move", describe_move_of(group, survey.now_ms)},
          {"faults", faults.of(group)},
          {"leader", report == nullptr ? json() : json(report->leader.value())},
          {"caught_up", report == nullptr ? json() : ids_as_json(report->caught_up)},
          {"bytes", report == nullptr ? json() : json(report->bytes)}};
}

/// A node that is down cannot confirm a deletion, and nothing waits for it.
bool awaits_deletion(const placement::directory& state, const placement::group_record& group) {
  return std::ranges::any_of(group.retiring, [&state](const auto& order) {
    const auto* node = lookup(state.nodes, order.first);
    return node != nullptr && !node->is_down();
  });
}

json describe_waits(const placement::directory& state, const std::vector<placement::wait>& waits) {
  auto all = json::array();
  for (const auto& wait : waits) {
    all.push_back({{"group", name_of_group(state, wait.group)},
                   {"node", wait.node.is_none() ? json() : json(wait.node.value())},
                   {"reason", name_of(wait.reason)},
                   {"message", describe(wait)}});
  }
  return all;
}

/// A stale directory may not know all groups that depend on a node.
void note_staleness(const cluster_survey& survey, std::vector<placement::wait>& obstacles) {
  if (survey.is_current || !obstacles.empty()) return;
  obstacles.push_back({placement::wait_reason::no_leader, placement::directory_group, {}});
}

template <class Reason>
json planned_step(const placement::directory& state, raft::group_id group, Reason reason) {
  return {{"group", name_of_group(state, group)},
          {"reason", name_of(reason)},
          {"message", describe(reason)}};
}

bool is_plan_settled(const cluster_survey& survey, const placement::plan& plan) {
  const auto ends_by_itself = [](const placement::wait& wait) {
    using enum placement::wait_reason;
    return wait.reason == too_few_reports || wait.reason == no_leader ||
           wait.reason == move_in_progress || wait.reason == move_limit ||
           wait.reason == target_retiring;
  };
  return survey.is_current && plan.health.empty() && plan.cancellations.empty() &&
         plan.moves.empty() && std::ranges::none_of(plan.waits, ends_by_itself);
}

}  // namespace

json describe_placement(const cluster_survey& survey) {
  const auto& state = *survey.directory;
  const placement_faults faults(state);
  bool is_converged = true;
  auto groups = json::array();
  for (const auto* group : listed_groups(state)) {
    groups.push_back(describe_placed_group(survey, faults, *group));
    if (groups.back().at("converged") == false || awaits_deletion(state, *group)) {
      is_converged = false;
    }
  }
  auto apps = json::array();
  auto kinds = json::array();
  for (const auto& [name, app] : state.apps) {
    (app.is_kind() ? kinds : apps).push_back(describe_placed_app(state, app));
  }
  json out{{"mode", name_of(state.mode)},
           {"replicas", state.replicas},
           {"repair_after_ms", state.repair_after_ms},
           {"current", survey.is_current},
           {"converged", is_converged},
           {"nodes", describe_placed_nodes(survey)}};
  out["apps"] = std::move(apps);
  if (!kinds.empty()) out["kinds"] = std::move(kinds);
  out["groups"] = std::move(groups);
  return out;
}

json describe_plan(const cluster_survey& survey) {
  const auto& state = *survey.directory;
  const auto plan = make_plan(state, survey.reports, survey.now_ms);
  auto health = json::array();
  for (const auto& change : plan.health) {
    health.push_back({{"node", change.node.value()}, {"state", change.is_down ? "down" : "up"}});
  }
  auto cancellations = json::array();
  for (const auto& each : plan.cancellations) {
    cancellations.push_back(planned_step(state, each.cancel.group, each.reason));
  }
  auto moves = json::array();
  for (const auto& move : plan.moves) {
    const auto& voters = state.groups.at(move.group).desired.voters;
    auto& step = moves.emplace_back(planned_step(state, move.group, move.reason));
    step["from"] = ids_only_in(voters, move.voters);
    step["to"] = ids_only_in(move.voters, voters);
  }
  auto transfers = json::array();
  for (const auto& transfer : plan.transfers) {
    auto& step = transfers.emplace_back(planned_step(state, transfer.group, transfer.reason));
    step["from"] = transfer.from.value();
    step["to"] = transfer.to.value();
  }
  return {{"current", survey.is_current},
          {"settled", is_plan_settled(survey, plan)},
          {"health", health},
          {"cancellations", cancellations},
          {"moves", moves},
          {"transfers", transfers},
          {"waits", describe_waits(state, plan.waits)}};
}

node_description_result describe_drain(const cluster_survey& survey, raft::node_id node) {
  const auto& state = *survey.directory;
  auto status = check_drain(state, survey.reports, node, survey.now_ms);
  if (!status) return raft::unexpected(status.error());
  if (status->is_done()) status->obstacles.clear();
  note_staleness(survey, status->obstacles);
  const bool is_draining = state.nodes.at(node).is_draining;
  return json{{"node", node.value()},
              {"draining", is_draining},
              {"done", survey.is_current && is_draining && status->is_done()},
              {"groups_left", status->groups_left},
              {"leaders_left", status->leaders_left},
              {"obstacles", describe_waits(state, status->obstacles)}};
}

nlohmann::ordered_json describe_cluster_members(const placement::directory& state) {
  nlohmann::ordered_json shown{
      {"members", nlohmann::ordered_json::array()}, {"groups_left", 0}, {"example", nullptr}};
  for (const auto id : state.members.members()) {
    shown["members"].push_back({{"id", id.value()}, {"voter", state.members.is_voter(id)}});
  }
  std::size_t left = 0;
  for (const auto& [id, group] : state.groups) {
    if (!state.is_following(group) || !state.is_run(group)) continue;
    if (left++ == 0) shown["example"] = group.name;
  }
  shown["groups_left"] = left;
  return shown;
}

}  // namespace troupe::http
