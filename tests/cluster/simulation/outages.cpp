#include "tests/cluster/simulation/outages.hpp"

#include <algorithm>
#include <utility>

#include "codec/group_name.hpp"
#include "tests/cluster/simulation/advice.hpp"
#include "tests/cluster/simulation/tenants.hpp"

namespace troupe::simulated {
namespace {

using health::absence_state;

/// For the detection of a silent node, and clocks that drift apart by 2% for a few seconds.
constexpr duration outage_error_max = timeout / 2;
/// A link may wait for its last attempt to time out, and then for its next one.
constexpr duration reconnection_max = 2 * timeout;

enum class node_fault : std::uint8_t { kill, pause, partition, isolation };

/// What has really happened to one group since the fault.
struct true_group {
  std::vector<node_id> voters{};
  node_id leader{};                        ///< none unless it reaches a majority
  bool has_lost_leader = false;            ///< by the fault itself
  std::optional<duration> recovered_at{};  ///< when it first had one again
  duration changed_at{};
};

std::string ms_text(duration time) {
  return std::to_string(time / std::chrono::milliseconds{1}) + " ms";
}

void require_between(const std::string& what, std::optional<std::int64_t> reported_ms,
                     duration least, duration most) {
  if (!reported_ms) throw violation(what + " is not reported");
  const duration reported = std::chrono::milliseconds(*reported_ms);
  require(
      reported >= least - outage_error_max && reported <= most + outage_error_max,
      what + " is " + ms_text(reported) + " instead of " + ms_text(least) + " to " + ms_text(most));
}

/// One fault of some nodes, from its start until they are back.
class outage_trial {
 public:
  explicit outage_trial(cluster& c) : c_(c) {
    for (const auto& name : c.groups()) {
      if (name != codec::directory_group_name) groups_[name] = {};
    }
    wait_for_leaders();
    for (auto& [name, group] : groups_) group.voters = c.w.members_on(group.leader, name).voters;
  }

  void strike(node_fault fault, const node_set& victims) {
    fault_ = fault;
    victims_ = victims;
    struck_at_ = c_.w.now();
    for (const auto id : victims) {
      if (fault == node_fault::kill) c_.w.crash(id);
      if (fault == node_fault::pause) c_.w.pause(id);
      if (fault == node_fault::kill || fault == node_fault::pause) continue;
      for (const auto other : c_.members) {
        const bool stays = fault == node_fault::partition ? victims.contains(other) : other == id;
        if (!stays) c_.w.cut(id, other);
      }
    }
    look();
    for (auto& [name, group] : groups_) {
      group.has_lost_leader = group.leader.is_none();
      group.recovered_at.reset();
    }
    // Until all connections have closed, and every leader without a majority has stepped down.
    watch((8 * timeout) + c_.w.up_to(timeout));
  }

  void heal() {
    healed_at_ = c_.w.now();
    c_.w.repair(node_id{});
    for (const auto id : victims_) {
      if (fault_ == node_fault::kill) c_.start(id);
      if (fault_ == node_fault::pause) c_.w.resume(id);
    }
    wait_for_leaders();
    watch(reconnection_max + timeout);
  }

  /// `via` must not be a victim, unless they are back.
  void compare(node_id via) {
    const auto found = ask(via);
    node_set listed;
    for (const auto& node : found.nodes) {
      listed.insert(node.id);
      compare_node(node);
    }
    require(listed == victims_, "the outage has other nodes than the fault");
    const auto reachable = side_of(via);
    require(found.reachable == reachable, "the outage has the wrong reachable nodes");
    require(found.has_majority == (2 * reachable.size() > c_.members.size()),
            "the outage is wrong about the majority");
    require(found.is_complete, "the outage is incomplete");
    std::optional<std::int64_t> longest_ms;
    for (const auto& [name, group] : groups_) {
      const auto at = std::ranges::find(found.groups, name, &health::paused_group::name);
      compare_group(name, group, at == found.groups.end() ? nullptr : &*at, reachable);
      if (at != found.groups.end()) longest_ms = std::max(longest_ms, at->paused_ms);
    }
    require(!healed_at_ || found.longest_pause_ms >= longest_ms, "the longest pause is too short");
  }

  /// A victim that is cut off knows only that it reaches no majority.
  void compare_in_minority(node_id via) {
    const auto found = ask(via);
    require(found.reachable == side_of(via) && !found.has_majority,
            "node " + to_string(via) + " does not know that it is cut off");
    for (const auto& node : found.nodes) {
      require(node.state == absence_state::unreachable, "a node is back before the repair");
    }
  }

 private:
  /// The running members that `id` reaches, and itself.
  [[nodiscard]] node_set side_of(node_id id) const {
    auto side = c_.w.running();
    std::erase_if(side, [&](node_id each) { return c_.w.is_cut(id, each); });
    return side;
  }

  static bool votes_on(const node_set& side, const std::vector<node_id>& voters) {
    return 2 * std::ranges::count_if(voters, [&](node_id id) { return side.contains(id); }) >
           std::ssize(voters);
  }

  void look() {
    const auto running = c_.w.running();
    for (auto& [name, group] : groups_) {
      node_id leader;
      for (const auto id : running) {
        // A deposed leader that has not noticed yet does not displace its successor.
        if (!leader.is_none() && id != group.leader) continue;
        if (c_.w.leads(id, name) && votes_on(side_of(id), c_.w.members_on(id, name).voters)) {
          leader = id;
        }
      }
      if (std::exchange(group.leader, leader) == leader) continue;
      group.changed_at = changed_at_ = c_.w.now();
      if (!leader.is_none() && !group.recovered_at) group.recovered_at = c_.w.now();
    }
  }

  void watch(duration time) {
    for (const auto end = c_.w.now() + time; c_.w.now() < end; look()) c_.w.pass(timeout / 20);
  }

  void wait_for_leaders() {
    const auto is_led = [](const auto& each) { return !each.second.leader.is_none(); };
    look();
    for (const auto end = c_.w.now() + patience; !std::ranges::all_of(groups_, is_led);) {
      require(c_.w.now() < end, "a group finds no leader");
      watch(timeout / 20);
    }
  }

  /// At a time when no leader changes, such as by the planner's transfers.
  health::outage ask(node_id via) {
    for (const auto end = c_.w.now() + patience; c_.w.now() < end;) {
      watch(timeout / 10);
      asked_at_ = c_.w.now();
      auto found = c_.ask<health::outage>(
          via, [](const node_access& n, const auto& done) { n.health.survey_outage(done); });
      if (!found) throw violation("node " + to_string(via) + " reports no outage");
      watch(timeout / 10);
      if (changed_at_ < asked_at_) return *std::move(found);
    }
    throw violation("the leaders do not settle");
  }

  void compare_node(const health::absent_node& node) const {
    const auto name = "node " + to_string(node.id);
    require(node.state == (healed_at_ ? absence_state::back : absence_state::unreachable),
            name + " has the wrong state");
    require_between("the time since the loss of " + name, node.lost_ms_ago, asked_at_ - struck_at_,
                    c_.w.now() - struck_at_);
    if (!healed_at_) return;
    const auto absence = *healed_at_ - struck_at_;
    require_between("the absence of " + name, node.absent_ms, absence, absence + reconnection_max);
  }

  void compare_group(const std::string& name, const true_group& group,
                     const health::paused_group* reported, const node_set& reachable) const {
    if (!reachable.contains(group.leader)) {
      return require(reported != nullptr && reported->leader.is_none() &&
                         reported->has_quorum == votes_on(reachable, group.voters),
                     name + " has no reachable leader, but the outage says otherwise");
    }
    if (!group.has_lost_leader || !group.recovered_at) {
      return require(reported == nullptr, name + " has kept its leader, but is in the outage");
    }
    const auto least = *group.recovered_at - struck_at_;
    if (reported == nullptr) {
      // Its replicas may all have slept through it.
      return require(fault_ == node_fault::pause && std::ranges::includes(victims_, group.voters),
                     name + " had no leader for " + ms_text(least) + ", but is not in the outage");
    }
    require(!reported->leader.is_none(), name + " has a leader, but the outage says otherwise");
    // A resumed leader believes in itself at once, but may yet have to reconnect or be replaced.
    const auto most = healed_at_ && *group.recovered_at >= *healed_at_
                          ? std::max(group.changed_at, *healed_at_ + reconnection_max) - struck_at_
                          : least;
    require_between("the pause of " + name, reported->paused_ms, least, most);
  }

  cluster& c_;
  std::map<std::string, true_group> groups_;
  node_fault fault_ = node_fault::kill;
  node_set victims_;
  duration struck_at_{};
  std::optional<duration> healed_at_;
  duration asked_at_{};
  duration changed_at_{};  ///< of any group
};

/// So that each group keeps its voters.
void stop_moves(cluster& c) {
  const auto viewer = *c.members.begin();
  c.w.pass(10 * timeout);
  if (c.directory_on(viewer)->mode == placement::placement_mode::every_node) return;
  c.propose(placement::set_paused{});
  c.w.pass(timeout);
  const auto has_no_move = [&] {
    const auto state = c.directory_on(viewer);
    return std::ranges::none_of(state->groups,
                                [](const auto& each) { return each.second.move.has_value(); });
  };
  require(c.w.pass_until(has_no_move, patience), "a move does not end");
  c.w.pass(3 * timeout);
}

node_set without_nodes(node_set nodes, const node_set& left_out) {
  std::erase_if(nodes, [&](node_id id) { return left_out.contains(id); });
  return nodes;
}

/// After a partition into halves, either one could be called absent. So those cut off are fewer.
node_set choose_victims(cluster& c, node_fault fault) {
  const bool stops = fault == node_fault::kill || fault == node_fault::pause;
  const auto most = stops ? c.members.size() - 1 : (c.members.size() - 1) / 2;
  const auto count = c.w.below(2) == 0 ? 1 : 1 + c.w.below(most);
  node_set victims;
  while (victims.size() < count) victims.insert(c.w.one_of(without_nodes(c.members, victims)));
  return victims;
}

void compare_removal(cluster& c) {
  const auto mode = c.directory_on(*c.members.begin())->mode;
  // remove_member() drains the node first, which needs placement.
  if (mode == placement::placement_mode::every_node) return;
  if (mode == placement::placement_mode::paused) c.propose(placement::set_paused{false});
  const auto removed = c.w.one_of(c.members);
  require(can_stop(c, removed, patience), "can-stop rejects a node without cause");
  c.destroy(removed);
  c.w.pass(5 * timeout);
  remove_member(c, removed);
  const auto via = c.w.one_of(c.members);
  const auto says_removed = [&] {
    const auto found = c.ask<health::outage>(
        via, [](const node_access& n, const auto& done) { n.health.survey_outage(done); });
    return found && found->reachable == c.members && found->nodes.size() == 1 &&
           found->nodes[0].id == removed && found->nodes[0].state == absence_state::removed;
  };
  require(c.w.pass_until(says_removed, 10 * timeout), "the outage does not show the removal");
}

}  // namespace

void compare_outages(cluster& c) {
  for (const auto* name : {"tenant:d", "tenant:e", "tenant:f"}) create_tenant(c, name, c.members);
  stop_moves(c);
  auto fault = node_fault::kill;
  node_set victims;
  for (int round = 0; round < 4; ++round) {
    // Otherwise the same fault again, which must not be added to the last one.
    if (victims.empty() || c.w.below(3) != 0) {
      fault = static_cast<node_fault>(c.w.below(4));
      victims = choose_victims(c, fault);
    }
    outage_trial trial(c);
    trial.strike(fault, victims);
    trial.compare(c.w.one_of(without_nodes(c.members, victims)));
    if (c.w.is_cut(node_id{})) trial.compare_in_minority(c.w.one_of(victims));
    trial.heal();
    trial.compare(c.w.one_of(c.members));
    c.w.pass(c.w.up_to(5 * timeout));
  }
  if (c.members.size() > 3) compare_removal(c);
}

}  // namespace troupe::simulated
