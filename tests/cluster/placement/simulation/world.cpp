// The directory, the planner and the operator.
#include "tests/cluster/placement/simulation/world.hpp"

#include <algorithm>
#include <bit>
#include <ctime>
#include <iterator>
#include <utility>

namespace troupe::placement::testing {
namespace {

constexpr std::uint64_t round_ms = 5'000;
constexpr std::uint64_t disk_bytes = 1'000'000'000'000;

/// As few apps as hold this many shards.
std::vector<app_record> apps_with(std::size_t shards) {
  std::vector<app_record> apps;
  while (shards > 0) {
    const auto count = static_cast<std::uint32_t>(std::min(std::bit_floor(shards), shards_max));
    apps.push_back({"app" + std::to_string(apps.size()), count, 1});
    shards -= count;
  }
  return apps;
}

template <class Map>
const auto& any_value(const Map& records, simulation::chance& random) {
  return std::next(records.begin(), random.below(records.size()))->second;
}

}  // namespace

world::world(world_options options) : random(options.seed), options_(std::move(options)) {
  for (const char zone : options_.zones) add_node(zone);
  log_.given(enable_placement{options_.replicas});
  log_.given(create_group{"directory", {directory_group, ids({1, 2, 3})}});
  log_.given(create_group{"kv", {group_id{2}, ids({1, 2, 3})}});
  create_apps();
  for (const auto& [id, record] : state().groups) add_group(id);
}

void world::create_apps() {
  report_nodes();
  for (const auto& app : apps_with(options_.shards)) {
    create_app asked{app.name, app.active_version, {}};
    auto shards = place_new_groups(state(), reports_, app, app.shard_count, now_ms()).value();
    for (auto& voters : shards) {
      asked.shards.push_back({group_id{log_.next_shard++}, std::move(voters)});
    }
    log_.given(asked);
  }
  if (options_.tenants == 0) return;
  log_.given(create_app{"shop", 1, {}});
  const auto kind = state().apps.at("shop");
  const auto tenants = place_new_groups(state(), reports_, kind, options_.tenants, now_ms());
  for (const auto& voters : tenants.value()) {
    const group_id id{log_.next_shard++};
    log_.given(create_group{"shop:" + to_string(id), {id, voters}});
  }
}

void world::add_group(group_id id) {
  const auto& record = log_.group(id);
  auto& group = groups_[id];
  group.id = id;
  group.bytes = record.is_placed() ? random.between(100'000, 2'000'000) : 0;
  group.latest.peers = group.committed.peers = raft::make_configuration(record.desired.voters);
  record_changed(id);
}

node_id world::add_node(char zone) {
  auto asked = registration(nodes_.size() + 1, zone);
  for (const auto& app : apps_with(options_.shards)) asked.description.supported[app.name] = {1, 1};
  nodes_[asked.node] = {};
  log_.given(asked);
  for (const auto& [id, group] : groups_) record_changed(id);
  return asked.node;
}

void world::set_up(node_id node, bool is_up) {
  if (std::exchange(nodes_.at(node).is_up, is_up) != is_up) wake_all();
}

void world::set_disk_full(node_id node, bool is_full) {
  if (std::exchange(nodes_.at(node).is_disk_full, is_full) != is_full) wake_all();
}

bool world::has_directory() const {
  const node_id leader = leader_of(directory_group);
  return !leader.is_none() && nodes_.at(leader).is_up;
}

bool world::submit(const command& asked) {
  if (!has_directory()) return false;
  ++entries;
  const auto* move = std::get_if<move_group>(&asked);
  const auto* moved = move != nullptr ? lookup(state().groups, move->group) : nullptr;
  const auto before = moved != nullptr ? moved->desired.voters : node_list{};
  if (options_.bug == planted_bug::loses_move_counts) {
    for (auto& [id, node] : log_.state.nodes) node.moves = {};
  }
  const entry_stamp entry{{raft::term{1}, raft::log_index{++log_.index}}, now_ms()};
  if (!apply(log_.state, entry, asked)) return false;
  accepted(asked, entry, before);
  return true;
}

void world::accepted(const command& asked, const entry_stamp& entry, const node_list& before) {
  group_id changed;
  if (const auto* move = std::get_if<move_group>(&asked)) {
    changed = move->group;
    ++moves;
    if (!auditor_.allows(state(), entry, *move, before)) violate(violation::over_limit);
    const auto& hold = state().hold;
    if (move->reason != move_reason::requested && std::ranges::count(hold.groups, changed) > 0 &&
        !state().nodes.at(hold.node).is_down()) {
      violate(violation::moved_while_held);
    }
  } else if (const auto* cancel = std::get_if<cancel_move>(&asked)) {
    changed = cancel->group;
    ++cancellations;
    auditor_.move_ended(changed);
  } else if (const auto* report = std::get_if<report_converged>(&asked)) {
    changed = report->group;
    auditor_.converged(log_.group(changed), entry);
  } else if (const auto* confirmation = std::get_if<confirm_deletion>(&asked)) {
    changed = confirmation->group;
  } else {
    if (std::holds_alternative<set_down>(asked)) return;
    for (const auto& [id, group] : groups_) record_changed(id);
    return;
  }
  record_changed(changed);
  if (options_.is_rough) old_commands_.push_back(asked);
}

void world::record_changed(group_id id) {
  busy_.insert(id);
  const auto* record = lookup(state().groups, id);
  auto& history = groups_.at(id).history;
  if (options_.is_rough && record != nullptr && (history.empty() || history.back() != *record)) {
    history.push_back(*record);
  }
}

void world::wake_all() {
  for (const auto& [id, group] : groups_) busy_.insert(busy_.end(), id);
}

void world::propose_at_random() {
  const auto& group = any_value(state().groups, random);
  if (random.one_in(4)) {
    submit(cancel_move{group.id, group.generation});
    return;
  }
  node_list voters;
  while (voters.size() < group.desired.voters.size()) {
    voters = with(std::move(voters), any_value(state().nodes, random).id);
  }
  submit(log_.move(group.id, voters, static_cast<move_reason>(random.below(7))));
}

void world::hold_at_random(node_id node) {
  group_hold hold{node, {}, state().hold.number + 1};
  const bool ends = random.one_in(3);
  for (const auto& [id, group] : state().groups) {
    if (!ends && random.one_in(2)) hold.groups.push_back(id);
  }
  submit(hold_groups{std::move(hold)});
}

void world::replay_old_command() {
  if (old_commands_.empty()) return;
  const auto old = old_commands_[random.below(old_commands_.size())];  // submit() may append
  submit(old);
}

void world::run(std::uint64_t rounds) {
  for (; rounds > 0; --rounds) {
    skip(round_ms);
    for (const group_id id : std::exchange(busy_, {})) {
      auto& group = groups_.at(id);
      auto steps = options_.is_rough ? random.between(1, 4) : 20;
      while (steps > 0 && step(group)) --steps;
      if (steps == 0) busy_.insert(id);
      report_group(group);
    }
    report_nodes();
    run_planner();
  }
}

void world::report_nodes() {
  node_list down;
  for (const auto& [id, node] : nodes_) {
    if (!node.is_up) down.push_back(id);
  }
  reports_.nodes.clear();
  for (const auto& [id, node] : nodes_) {
    if (!node.is_up) continue;
    reports_.nodes[id] = {disk_bytes, node.is_disk_full ? 0 : disk_bytes - node.used_bytes, down};
  }
}

void world::run_planner() {
  const node_id leader = has_directory() ? leader_of(directory_group) : node_id{};
  const bool is_new = std::exchange(planner_, leader) != leader;
  if (leader.is_none()) return;
  const cluster_reports none;
  const auto begin = std::clock();
  last_plan_ = make_plan(state(), is_new ? none : reports_, now_ms());
  planner_seconds += static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
  ++plans;
  waits_for_holds += waits_for(last_plan_.waits, wait_reason::being_restored) ? 1 : 0;
  targets_examined_max = std::max(targets_examined_max, last_plan_.targets_examined);

  const auto propose = [&](const command& asked) {
    if (!submit(asked)) violate(violation::plan_rejected);
  };
  for (const auto& health : last_plan_.health) propose(health);
  for (const auto& stuck : last_plan_.cancellations) propose(stuck.cancel);
  for (const auto& move : last_plan_.moves) propose(move);
  for (const auto& asked : last_plan_.transfers) transfer(asked);
}

void world::violate(violation what) {
  if (found == violation::none) found = what;
}

}  // namespace troupe::placement::testing
