#include "tests/cluster/simulation/incidents.hpp"

#include <algorithm>
#include <array>

#include "codec/group_name.hpp"
#include "node/node_membership.hpp"
#include "tests/cluster/simulation/advice.hpp"
#include "tests/cluster/simulation/outages.hpp"
#include "tests/cluster/simulation/quotas.hpp"
#include "tests/cluster/simulation/tenants.hpp"
#include "tests/cluster/simulation/transfers.hpp"
#include "tests/cluster/simulation/workers.hpp"

namespace troupe::simulated {
namespace {

node_id other_than(cluster& c, const node_set& excluded) {
  auto nodes = c.w.running();
  std::erase_if(nodes, [&](node_id id) { return excluded.contains(id); });
  return c.w.one_of(nodes);
}

/// Mostly a moment, but sometimes long enough for a node to be lost.
void wait_unnoticed(cluster& c) {
  c.w.pass(c.w.up_to(c.w.below(4) == 0 ? 2 * repair_after : 6 * timeout));
}

void await_ready(cluster& c, node_id id) {
  if (c.w.pass_until([&] { return c.not_ready(id).empty(); }, patience)) return;
  throw violation("a rollout waits for node " + to_string(id) + ": " + c.not_ready(id).front());
}

/// As the upgrade page says. False if can-stop ends it.
bool roll_out(cluster& c, const program& next, duration wait, const names& ignored = {}) {
  for (const auto id : c.w.running()) {
    if (!stop_if_approved(c, id, wait, ignored)) return false;
    c.restart(id, next);
    await_ready(c, id);
  }
  return true;
}

/// Only if that loses no acknowledged write.
void destroy_safely(cluster& c, node_id id, const names& ignored = {}) {
  require(can_stop(c, id, patience, ignored),
          "can-stop rejects node " + to_string(id) + " without cause");
  c.destroy(id);
}

// ---- failures -----------------------------------------------------------------------------------

void crashes(cluster& c) {
  for (auto count = 1 + c.w.below(c.members.size()); count > 0; --count) {
    const auto id = c.w.one_of(c.w.running());
    c.w.crash(id);
    c.w.pass(c.w.up_to(2 * timeout));
    if (c.w.below(3) == 0) c.start(id);
  }
  wait_unnoticed(c);
}

void partition(cluster& c) {
  const node_set side{c.w.one_of(c.members), c.w.one_of(c.members)};
  for (const auto inside : side) {
    for (const auto outside : c.members) {
      if (!side.contains(outside)) c.w.cut(inside, outside);
    }
  }
  wait_unnoticed(c);
}

/// A third node reaches both ends, so both must be able to use every shard.
void broken_link(cluster& c) {
  const auto a = c.w.one_of(c.members);
  const auto b = other_than(c, {a});
  c.w.cut(a, b);
  auto shards = c.groups();
  std::erase_if(shards, [](const auto& group) { return !group.starts_with("shop"); });
  for (const auto end : {a, b}) {
    const auto down = c.unavailable(shards, {end}, 30 * timeout);
    require(down.empty(), "one broken link keeps node " + to_string(end) + " from " + joined(down));
  }
  c.verify_messages();
}

void lost_machine(cluster& c) {
  destroy_safely(c, c.w.one_of(c.members));
  wait_unnoticed(c);
}

/// The node starts again as before, but with an empty disk.
void lost_disk(cluster& c) {
  const auto id = c.w.one_of(c.members);
  destroy_safely(c, id);
  c.w.pass(c.w.up_to(4 * timeout));
  c.start(id);
  wait_unnoticed(c);
}

/// A node that restarts misses the time for which the directory was idle. It then leads, and
/// records a peer as down. The next entry comes from a node that has missed nothing.
void idle_directory(cluster& c) {
  c.w.pass(repair_after + (5 * timeout));
  const auto restarted = c.w.one_of(c.members);
  const auto victim = other_than(c, {restarted});
  const auto witness = other_than(c, {restarted, victim});
  c.restart(restarted, c.installed.at(restarted));
  await_ready(c, restarted);
  c.ask<error>(witness, [&](auto& n, const auto& done) {
    n.self.transfer(std::string(codec::directory_group_name), to_string(restarted), done);
  });
  c.w.crash(victim);
  c.w.pass_until([&] { return c.directory_on(witness)->down_count() > 0; }, repair_after);
  c.ask<groups::directory_result>(witness, [](auto& n, const auto& done) {
    n.directory.propose(placement::set_paused{false}, std::nullopt, done);
  });
  c.w.pass(timeout);
}

/// The node must say so, and count in no quorum. The others must serve without it.
void faulty_disk(cluster& c, disk_state fault) {
  const auto faulty = c.w.one_of(c.members);
  require(can_stop(c, faulty, patience), "can-stop rejects a node without cause");
  c.w.set_disk(faulty, fault);
  if (c.w.below(2) == 0) {
    // A node looks at its free space once a second.
    if (fault == disk_state::full) c.w.pass(6 * timeout);
    for (int attempt = 0; attempt < 3; ++attempt) stop_if_approved(c, other_than(c, {faulty}), {});
  }
  const auto is_reported = [&] {
    c.w.pass(timeout);
    const auto names_it = [&](const health::finding& found) {
      return found.kind.name == "cannot_write" && found.node == faulty;
    };
    return !c.not_ready(faulty).empty() &&
           std::ranges::any_of(health::diagnose(survey(c)).findings, names_it);
  };
  require(c.w.pass_until(is_reported, patience), "a node that cannot write looks healthy");
  auto others = c.w.running();
  others.erase(faulty);
  const auto down = c.unavailable(c.groups(), others, patience);
  require(down.empty(), "one faulty disk stops " + joined(down));
  c.require_progress_of_workers(others);
  c.w.set_disk(faulty, disk_state::works);
}

void full_disk(cluster& c) {
  faulty_disk(c, c.w.below(2) == 0 ? disk_state::full : disk_state::over_quota);
}

void hanging_disk(cluster& c) {
  faulty_disk(c, disk_state::hangs);
}

// ---- mistakes -----------------------------------------------------------------------------------

/// The operator has not noticed a fault, and stops every node that can-stop approves.
void stops_during_a_fault(cluster& c) {
  const auto faulty = c.w.one_of(c.members);
  if (c.w.below(2) == 0) {
    c.w.crash(faulty);
  } else {
    c.w.cut(faulty, other_than(c, {faulty}));
  }
  if (c.w.below(2) == 0) c.w.pass(c.w.up_to(6 * timeout));
  for (int attempt = 0; attempt < 3; ++attempt) stop_if_approved(c, other_than(c, {}), {});
}

void forgotten_drain(cluster& c) {
  const auto drained = c.w.one_of(c.members);
  c.propose(placement::set_draining{drained});
  wait_unnoticed(c);
  if (c.w.below(2) == 0) destroy_safely(c, other_than(c, {drained}));
}

void forgotten_pause(cluster& c) {
  c.propose(placement::set_paused{});
  if (c.w.below(2) == 0) lost_machine(c);
}

void build_without_app(cluster& c) {
  auto faulty = c.wanted;
  faulty.apps.clear();
  require(!roll_out(c, faulty, 5 * timeout), "can-stop lets a build without the app take over");
  recover(c);
  for (const auto id : c.members) {
    require(!c.installed.at(id).apps.empty(), "no finding names a node without the app");
  }
}

void never_started(cluster& c) {
  const auto absent = c.unused_id();
  c.add_node(absent);
  if (c.w.below(2) == 0) c.destroyed.insert(absent);
  if (c.w.below(2) == 0) {
    // One node cannot create a new app, so its rollout has to go on. The node runs nothing else,
    // because a node with other groups expects no app while a member is disconnected.
    const program next{{}, {{"mail", {}}}};
    const auto first = c.w.one_of(c.w.running());
    c.restart(first, next);
    c.w.pass(3 * timeout);
    await_ready(c, first);
    return c.restart(first, c.wanted);
  }
  ++c.wanted.apps.at("shop").version;
  c.installed.at(absent) = c.wanted;
  require(roll_out(c, c.wanted, patience), "can-stop ends a sound rollout");
  const auto is_blamed = [&] {
    const auto blockers = survey(c).placement->apps.at("shop").blocked_by;
    return blockers == std::vector{absent};
  };
  require(c.w.pass_until(is_blamed, 10 * timeout), "blocked_by omits a node that never started");
}

/// The operator takes a processor out of the program, and leaves its data.
void removed_processor(cluster& c) {
  const auto before = c.wanted;
  if (c.wanted.processors.erase("orders") == 0) return;
  require(roll_out(c, c.wanted, patience, {"orders"}), "can-stop --ignore ends a rollout");
  const auto state = c.directory_on(*c.members.begin());
  const auto& voters = state->groups.at(state->group_ids.at("orders")).settled_voters;
  // Its repair after an earlier incident was cut short, so it has no voter to spare.
  if (voters.size() < 3) return;
  destroy_safely(c, c.w.one_of({voters.begin(), voters.end()}), {"orders"});
  if (c.w.below(2) != 0) return;
  // The operator removes the lost node, and then wants the processor back.
  const auto lost = *c.destroyed.begin();
  remove_member(c, lost);
  const auto after = c.directory_on(*c.members.begin());
  require(after->group_ids.contains("orders"), "nothing protects the last replicas of orders");
  c.wanted = before;
}

// ---- worker apps --------------------------------------------------------------------------------

/// Crashes one node or cuts it off, and returns the others.
node_set lose_contact(cluster& c) {
  auto others = c.members;
  const auto absent = c.w.one_of(others);
  others.erase(absent);
  if (c.w.below(2) == 0) {
    c.w.crash(absent);
  } else {
    for (const auto other : others) c.w.cut(absent, other);
  }
  return others;
}

/// Workers start on all nodes at once, and a node crashes meanwhile.
void racing_workers(cluster& c) {
  const auto victim = c.w.one_of(c.members);
  c.w.after(c.w.up_to(timeout / 4), [&c, victim] { c.w.crash(victim); });
  c.w.after(timeout + c.w.up_to(4 * timeout), [&c, victim] { c.start(victim); });
  register_workers(c, "tasks", c.members);
  c.w.pass(5 * timeout);
}

/// A node misses the removal of a worker app, and perhaps a new app with the same name.
void removed_worker_app(cluster& c) {
  register_workers(c, "jobs", c.members);
  c.w.pass(c.w.up_to(6 * timeout));
  const auto others = lose_contact(c);
  remove_worker_app(c, "jobs", others);
  if (c.w.below(2) == 0) return;
  // The shards of a new app may need every node, so the absent one returns meanwhile.
  c.w.after(c.w.up_to(10 * timeout), [&c] {
    c.w.repair({});
    for (const auto id : c.members) {
      if (!c.w.running().contains(id)) c.start(id);
    }
  });
  register_workers(c, "jobs", others);
  c.w.pass(10 * timeout);
}

/// Workers and their nodes fail while turns are running.
void lost_workers(cluster& c) {
  auto& fleet = c.fleet.value();
  c.require_progress_of_workers(c.members);
  c.w.pass(c.w.up_to(2 * timeout));
  fleet.kill_one();
  fleet.start_one();
  fleet.pause_one(c.w.up_to(patience));
  require(can_stop(c, {}, patience), "can-stop rejects a node without cause");
  c.require_progress_of_workers(lose_contact(c));
}

// ---- kinds --------------------------------------------------------------------------------------

/// A node misses the removal of a group, and perhaps a new group with the same name. If the groups
/// are timed, days may pass meanwhile.
void removed_tenant(cluster& c) {
  for (auto rounds = 1 + c.w.below(3); rounds > 0; --rounds) {
    create_tenant(c, "tenant:a", c.members);
    c.w.pass(c.w.up_to(6 * timeout));
    const auto others = lose_contact(c);
    if (c.writes.now && c.w.below(2) == 0) c.w.set_wall(c.w.wall() + std::chrono::days{3});
    wait_unnoticed(c);  // a repair may be moving the group
    remove_tenant(c, "tenant:a", others);
    if (c.w.below(2) == 0) create_tenant(c, "tenant:a", others);
    c.w.pass(c.w.up_to(6 * timeout));
    recover(c);
  }
}

/// Nodes crash and return, one at a time, while groups are created and removed.
void churning_tenants(cluster& c) {
  for (auto rounds = 2 + c.w.below(5); rounds > 0; --rounds) {
    const auto victim = c.w.one_of(c.members);
    const auto group = "tenant:" + std::string(1, static_cast<char>('a' + c.w.below(3)));
    const bool removes = c.tenants.contains(group);
    const auto crash_after = c.w.up_to(timeout / 4) + ((removes ? 3 : 0) * timeout);
    c.w.after(crash_after, [&c, victim] { c.w.crash(victim); });
    c.w.after(crash_after + timeout + c.w.up_to(4 * timeout), [&c, victim] { c.start(victim); });
    removes ? remove_tenant(c, group, c.members) : create_tenant(c, group, c.members);
    c.w.pass(6 * timeout);
  }
}

/// A name that no earlier incident has used.
std::string new_tenant(cluster& c) {
  return "tenant:at-" + std::to_string(c.w.now().count());
}

/// The largest minority misses a group's creation, and another node is then rolled back to before
/// it. Together they may be a majority of empty replicas.
void rolled_back_node(cluster& c) {
  require(can_stop(c, {}, patience), "can-stop rejects a node without cause");
  for (auto down = (c.members.size() - 1) / 2; down > 0; --down) c.w.crash(other_than(c, {}));
  const auto victim = other_than(c, {});
  const auto image = c.w.image_of(victim);
  const auto group = new_tenant(c);
  create_tenant(c, group, c.w.running());
  require(c.unavailable({group}, c.w.running(), patience).empty(), group + " accepts no write");
  c.w.crash(victim);
  c.w.roll_back(victim, image);
  for (const auto id : c.members) {
    if (!c.w.running().contains(id)) c.start(id);
  }
}

void leased_tenant(cluster& c) {
  const auto group = new_tenant(c);
  create_tenant(c, group, c.members);
  remove_leased_tenant(c, group);
}

// ---- members, while every node holds every group ------------------------------------------------

/// Soon, one of the members crashes or is cut off for a while, or nothing happens. It is not
/// `spared`, and everything is repaired within 7 election timeouts.
void disturb(cluster& c, const node_set& spared) {
  const auto victim = other_than(c, spared);
  const auto at = c.w.up_to(c.w.below(2) == 0 ? timeout / 10 : 2 * timeout);
  const auto until = at + timeout + c.w.up_to(4 * timeout);
  const auto fault = c.w.below(3);
  if (fault == 0) {
    c.w.after(at, [&c, victim] { c.w.crash(victim); });
    c.w.after(until, [&c, victim] { c.start(victim); });
  } else if (fault == 1) {
    c.w.after(at, [&c, victim, others = c.members] {
      for (const auto other : others) {
        if (other != victim) c.w.cut(victim, other);
      }
    });
    c.w.after(until, [&c, victim] { c.w.repair(victim); });
  }
}

/// In `group`, or in all if that is empty. Like a program, it then sometimes changes the fixed
/// groups one by one. A node fails meanwhile, and a tenant signs up.
void change_members(cluster& c, const codec::wanted_change& change, const std::string& group = {}) {
  const auto repaired_at = c.w.now() + (8 * timeout);
  disturb(c, {change.id});
  const bool is_program = group.empty() && !c.wanted.processors.empty() && c.w.below(2) == 0;
  const codec::membership_request wanted{raft::joint_transition::automatic, {change}};
  for (const auto& each : is_program ? c.wanted.processors : names{group}) {
    const auto send = [&](const node_access& n, const auto& done) {
      if (each.empty()) {
        return groups::change_members(n.self, {{}, wanted},
                                      [done](const error& why, auto) { done(why); });
      }
      n.self.change_members(each, wanted, [done](const error& why) {
        done(why.code == error_code::unknown_peer ? error{} : why);  // an earlier attempt has won
      });
    };
    c.insist("changing node " + to_string(change.id) + " in '" + each + "'", send, change.id);
  }
  // The operator may destroy a node as soon as its removal has completed.
  if (group.empty() && change.kind == raft::change_kind::remove) {
    for (const auto& each : c.groups()) {
      const auto is_without = [&](node_id id) {
        const auto peers = c.w.members_on(id, each);
        return !peers.voters.empty() && !peers.contains(change.id);
      };
      // Or the disturbance has hit the only node that has applied it.
      const bool is_down = std::ranges::any_of(
          c.members, [&](node_id id) { return id != change.id && !c.w.running().contains(id); });
      require(std::ranges::any_of(c.w.running(), is_without) || is_down,
              each + " still has a node whose removal has completed");
    }
    c.destroy(change.id);
    c.members.erase(change.id);
    c.destroyed.erase(change.id);
  }
  c.w.pass_until([&] { return c.w.now() >= repaired_at; }, patience);
  create_tenant(c, new_tenant(c), {other_than(c, {change.id})});
}

void await_members(cluster& c, const std::string& group, const raft::configuration& wanted) {
  const auto has_them = [&](node_id id) { return c.w.members_on(id, group) == wanted; };
  require(c.w.pass_until([&] { return std::ranges::all_of(wanted.members(), has_them); }, patience),
          group + " does not get its members");
}

raft::configuration all_voting(const cluster& c) {
  return raft::make_configuration({c.members.begin(), c.members.end()});
}

void await_voters(cluster& c) {
  for (const auto& group : c.groups()) await_members(c, group, all_voting(c));
}

void start_new_member(cluster& c, node_id id) {
  c.members.insert(id);
  c.joiners.insert(id);
  c.restart(id, c.wanted);
}

/// A new node takes the place of an old one, which may be lost.
void changing_members(cluster& c) {
  const auto added = c.unused_id();
  change_members(c, {raft::change_kind::add_voter, added, world::address_of(added)});
  start_new_member(c, added);
  if (c.w.below(2) == 0) {
    c.w.pass(c.w.up_to(4 * timeout));
    c.restart(c.w.one_of(c.members), c.wanted);
  }
  await_voters(c);

  const auto removed = c.w.one_of(c.members);
  if (c.w.below(2) == 0) c.w.crash(removed);
  change_members(c, {raft::change_kind::remove, removed, {}});
  await_voters(c);
}

/// A node stays a learner, and one group stays without a voter, whatever fails. Both end with the
/// next change of that node.
void pinned_members(cluster& c) {
  using raft::change_kind;
  auto usual = all_voting(c);
  const auto learner = c.unused_id();
  change_members(c, {change_kind::add_learner, learner, world::address_of(learner)});
  start_new_member(c, learner);
  usual.learners = {learner};
  for (const auto& group : c.groups()) await_members(c, group, usual);

  auto candidates = c.groups();
  candidates.erase(std::string(codec::directory_group_name));
  // A pin in the only fixed group would be a change of the cluster.
  if (c.wanted.processors.size() == 1) candidates.erase(*c.wanted.processors.begin());
  const auto pinned =
      *std::next(candidates.begin(), static_cast<int>(c.w.below(candidates.size())));
  const auto demoted = other_than(c, {learner});
  change_members(c, {change_kind::add_learner, demoted, {}}, pinned);
  c.restart(c.w.one_of(c.members), c.wanted);
  c.w.pass(15 * timeout);
  const auto alone = placement::with_roles(usual, {{demoted, placement::member_role::learner}});
  for (const auto& group : c.groups()) await_members(c, group, group == pinned ? alone : usual);

  change_members(c, {change_kind::add_voter, learner, {}});
  change_members(c, {change_kind::add_voter, demoted, {}});
  await_voters(c);
}

/// A node returns with an empty disk, and another one fails while it is being replaced.
void replaced_disk(cluster& c) {
  const auto id = c.w.one_of(c.members);
  destroy_safely(c, id);
  c.joiners.insert(id);
  const bool starts_first = c.w.below(2) == 0;
  c.w.pass(c.w.up_to(4 * timeout));
  if (starts_first) c.start(id);
  const auto repaired_at = c.w.now() + (8 * timeout);
  disturb(c, {id});
  c.insist("member replace " + to_string(id), [id](const node_access& n, const auto& done) {
    groups::replace_node(n.self, id, {}, done);
  });
  c.destroyed.erase(id);
  c.w.pass_until([&] { return c.w.now() >= repaired_at; }, patience);
  if (!c.w.running().contains(id)) c.start(id);
  await_voters(c);
}

/// A tenant floods its group up to its quota, while nodes fail.
void limited_tenant(cluster& c) {
  const auto group = new_tenant(c);
  create_tenant(c, group, c.members);
  flood_limited_tenant(c, group, [&c] { disturb(c, {}); });
}

/// Banks pay each other while they move, are removed and are created again, and while nodes fail.
void churning_banks(cluster& c) {
  if (c.w.below(2) == 0) replace_bank_before_delivery(c);
  if (c.w.below(4) == 0) abandon_removal(c);
  for (auto rounds = 2 + c.w.below(4); rounds > 0; --rounds) {
    move_bank(c);
    c.w.pass(c.w.up_to(2 * timeout));
    replace_banks(c, [&c] { disturb(c, {}); });
  }
}

constexpr auto all_incidents = std::to_array<incident>({
    {"crashes", crashes},
    {"partition", partition},
    {"broken_link", broken_link},
    {"lost_machine", lost_machine, true},
    {"lost_disk", lost_disk, true},
    {"idle_directory", idle_directory, true},
    {"stops_during_a_fault", stops_during_a_fault},
    {"forgotten_drain", forgotten_drain, true},
    {"forgotten_pause", forgotten_pause, true},
    {"build_without_app", build_without_app},
    {"never_started", never_started, true},
    {"removed_processor", removed_processor, true},
    {"full_disk", full_disk},
    {"hanging_disk", hanging_disk},
    {"racing_workers", racing_workers, false, fleet_need::without},
    {"removed_worker_app", removed_worker_app, false, fleet_need::without},
    {"lost_workers", lost_workers, false, fleet_need::with},
    {"removed_tenant", removed_tenant, false, fleet_need::any, true},
    {"churning_tenants", churning_tenants, false, fleet_need::any, true},
    {"rolled_back_node", rolled_back_node, false, fleet_need::any, true, true},
    {"leased_tenant", leased_tenant, false, fleet_need::any, true, false, true},
    {"limited_tenant", limited_tenant, false, fleet_need::any, true},
    {"changing_members", changing_members, false, fleet_need::any, true, true},
    {"pinned_members", pinned_members, false, fleet_need::any, true, true},
    {"replaced_disk", replaced_disk, false, fleet_need::any, true, true},
    {"outages", compare_outages, false, fleet_need::without, true},
    {"churning_banks", churning_banks},
});

}  // namespace

std::span<const incident> incidents() {
  return all_incidents;
}

/// `outages` needs to know all that has happened to the cluster, so it runs only by itself.
std::size_t drawn_incident_count() {
  return all_incidents.size() - 2;
}

const incident& banks_incident() {
  return all_incidents.back();
}

}  // namespace troupe::simulated
