#include "tests/cluster/simulation/advice.hpp"

#include <algorithm>
#include <utility>

#include "cluster/placement/planner/node_checks.hpp"
#include "cluster/placement/wording.hpp"
#include "node/node_membership.hpp"

namespace troupe::simulated {
namespace {

using health::action;

/// A node that has never been part of the cluster is not among an operator's endpoints.
node_id any_endpoint(cluster& c) {
  auto endpoints = c.w.running();
  std::erase_if(endpoints, [&](node_id id) { return c.directory_on(id)->nodes.empty(); });
  return c.w.one_of(endpoints.empty() ? c.w.running() : endpoints);
}

// ---- remedies -----------------------------------------------------------------------------------

/// Empty if there is none, or if it may pass by itself.
std::string obstacle_to_drain(cluster& c, node_id id) {
  const auto via = any_endpoint(c);
  const auto reports = c.ask<placement::cluster_reports>(
      via, [](auto& n, const auto& done) { n.collect_reports(done); });
  std::string obstacle;
  c.w.on(via, [&](const node_access& n) {
    const auto status = check_drain(*n.directory.snapshot(), *reports, id, n.directory.now_ms());
    if (!status || status->is_done()) return;
    for (const auto& each : status->obstacles) {
      using enum placement::wait_reason;
      if (each.reason != no_leader && each.reason != target_retiring) obstacle = describe(each);
    }
  });
  return obstacle;
}

bool is_possible(const cluster& c, const health::step& s) {
  switch (s.what) {
    case action::start_node:
      return c.members.contains(s.node) && !c.destroyed.contains(s.node);
    case action::fix_program:
      return c.installed.at(s.node) != c.wanted && !c.destroyed.contains(s.node);
    case action::fix_network:
      return c.w.is_cut(node_id{});
    case action::stop_node:
      return !c.members.contains(s.node) && c.w.running().contains(s.node);
    // An operator gives up a node only if its data is really gone.
    case action::remove_member:
    case action::replace_member:
    case action::restart_empty:
      return c.destroyed.contains(s.node);
    case action::remove_group:
      return !c.wanted.processors.contains(s.name);
    case action::add_member:
    case action::cancel_drain:
    case action::resume_placement:
    case action::back_up:
      return true;
    default:
      return false;
  }
}

void take_step(cluster& c, const health::step& s) {
  const auto id = s.node;
  switch (s.what) {
    case action::start_node:
      // The operator finds that it is running, and looks at its network.
      return c.w.running().contains(id) ? c.w.repair(id) : c.start(id);
    case action::fix_program:
      return c.restart(id, c.wanted);
    case action::fix_network:
      return c.w.repair(id);
    case action::stop_node:
      return c.w.crash(id);
    case action::restart_empty:
      c.destroy(id);
      c.joiners.insert(id);
      return c.start(id);
    case action::add_member:
      return c.add_node(id);
    case action::remove_member:
      return remove_member(c, id);
    case action::replace_member:
      c.insist(command_of(s),
               [id](auto& n, const auto& done) { groups::replace_node(n.self, id, {}, done); });
      c.destroyed.erase(id);
      return;
    case action::cancel_drain:
      return c.propose(placement::set_draining{id, false});
    case action::resume_placement:
      return c.propose(placement::set_paused{false});
    case action::remove_group:
      c.insist(command_of(s),
               [&s](auto& n, const auto& done) { n.self.remove_group(s.name, done); });
      return c.writes.forget(s.name);
    default:
      return;
  }
}

/// Takes the first option that is possible, of the most severe finding that has one.
void follow(cluster& c, std::vector<health::finding> findings) {
  std::ranges::stable_sort(findings, std::greater{}, [](const auto& f) { return f.kind.level; });
  for (const auto& f : findings) c.w.note("finding: " + f.evidence + " -> " + f.remedy.text);
  for (const auto& f : findings) {
    for (const auto& option : f.remedy.options) {
      if (!std::ranges::all_of(option, [&](const auto& s) { return is_possible(c, s); })) continue;
      for (const auto& s : option) take_step(c, s);
      return;
    }
  }
  // This remedy has no step, because it needs a new machine.
  const auto asks_for_node = [](const auto& f) {
    return f.remedy.text.find("add a node") != std::string::npos;
  };
  if (c.members.size() < 3 && std::ranges::any_of(findings, asks_for_node)) {
    const auto id = c.unused_id();
    c.add_node(id);
    c.start(id);
  }
}

/// What the simulation knows to be wrong; empty if nothing is.
std::string actual_fault(cluster& c) {
  if (c.w.running() != c.members || !c.destroyed.empty()) return "a member does not run";
  if (c.members.size() < 3) return "there are only two nodes";
  registrations registered;
  for (const auto& [name, app] : c.worker_apps) registered.insert(app.registration);
  if (c.fleet) registered.insert(c.fleet->registration());
  for (const auto id : c.members) {
    if (c.w.worker_apps_on(id) != registered) {
      return "node " + to_string(id) + " lacks a worker app, or keeps one that was removed";
    }
    for (const auto other : c.members) {
      if (c.w.is_cut(id, other)) return "a link is broken";
    }
    const auto state = c.directory_on(id);
    if (state->mode == placement::placement_mode::paused) return "placement is paused";
    for (const auto& [name, app] : c.wanted.apps) {
      const auto* known = placement::lookup(state->apps, name);
      if (known == nullptr || known->active_version != app.version) {
        return "app " + name + " does not have the wanted version";
      }
    }
    if (const auto why = c.not_ready(id); !why.empty()) {
      return "a node is not ready: " + why.front();
    }
  }
  return {};
}

}  // namespace

health::survey survey(cluster& c, bool needs_current) {
  const auto seen =
      c.ask<health::survey>(any_endpoint(c), [=](const node_access& n, const auto& done) {
        n.health.survey(needs_current, [done](const auto& all, const auto&) { done(all); });
      });
  require(seen.has_value(), "a health survey never ends");
  return *seen;
}

void remove_member(cluster& c, node_id id) {
  const auto command = "member remove " + to_string(id);
  std::string obstacle;
  // The planner needs one round of reports to record that the node is down.
  const bool is_accepted = c.w.pass_until(
      [&] {
        obstacle = obstacle_to_drain(c, id);
        if (!obstacle.empty()) c.w.pass(timeout);
        return obstacle.empty();
      },
      12 * timeout);
  require(is_accepted, command + " is rejected: " + obstacle);
  c.insist(command, [id](auto& n, const auto& done) { groups::remove_node(n.self, id, done); }, id);
  if (c.w.running().contains(id)) c.w.crash(id);
  c.members.erase(id);
  c.destroyed.erase(id);
}

bool can_stop(cluster& c, node_id id, duration wait, const names& ignored) {
  for (const auto end = c.w.now() + wait;; c.w.pass(timeout)) {
    const auto verdict = health::check_stop(survey(c, true), id, ignored);
    if (verdict && verdict->obstacles.empty()) return true;
    if (verdict) {
      const auto& first = verdict->obstacles.front();
      c.w.note("can-stop " + to_string(id) + ": " + first.group + ": " + first.message);
    }
    if (c.w.now() >= end) return false;
  }
}

bool stop_if_approved(cluster& c, node_id id, duration wait, const names& ignored) {
  auto available = c.groups();
  std::erase_if(available, [&](const auto& group) { return ignored.contains(group); });
  for (const auto& group : c.unavailable(available, c.w.running(), 2 * timeout)) {
    available.erase(group);
  }
  if (!can_stop(c, id, wait, ignored)) return false;
  c.w.crash(id);
  const auto down = c.unavailable(available, c.w.running(), 20 * timeout);
  require(down.empty(), "can-stop approved node " + to_string(id) + ", but " + joined(down) +
                            " became unavailable");
  return true;
}

void recover(cluster& c) {
  if (c.w.running().empty()) c.start(c.w.one_of(c.members));
  for (const auto end = c.w.now() + (2 * patience);; c.w.pass(timeout)) {
    auto findings = health::diagnose(survey(c)).findings;
    // The wall clocks stay wrong, since nothing here may depend on them.
    std::erase_if(findings, [](const auto& f) { return f.kind.name == "clock"; });
    const auto fault = findings.empty() ? actual_fault(c) : std::string();
    if (findings.empty() && fault.empty()) break;
    if (c.w.now() >= end) {
      require(!findings.empty(), "there is no finding, but " + fault);
      const auto& first = findings.front();
      throw violation("the advice does not help: " + first.evidence + " -> " + first.remedy.text);
    }
    follow(c, findings);
  }
  for (const auto id : c.members) {
    const auto down = c.unavailable(c.groups(), {id}, 20 * timeout);
    require(down.empty(),
            "there is no finding, but node " + to_string(id) + " cannot reach " + joined(down));
  }
  c.require_progress_of_workers(c.members);
}

}  // namespace troupe::simulated
