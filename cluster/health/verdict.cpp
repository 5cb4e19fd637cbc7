#include "cluster/health/verdict.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/health/checks.hpp"
#include "raft/rescue.hpp"

namespace troupe::health {
namespace {

constexpr std::int64_t clocks_apart_ms_max = 1'000;
constexpr std::uint64_t disk_free_percent_min = 10;
constexpr std::uint64_t disk_ample_bytes = 10ULL << 30U;  ///< enough on a disk of any size
constexpr std::uint64_t sync_ms_max = 50;
constexpr std::uint64_t syncs_min = 100;  ///< the first ones create files and are not typical
constexpr std::uint64_t open_files_min = 4'096;
constexpr std::uint64_t used_percent_max = 80;
constexpr std::uint64_t day_ms = 86'400'000;
constexpr std::uint64_t certificate_days_min = 30;

// ---- one node ----------------------------------------------------------------------------------

void check_machine(const node_report& node, findings& out) {
  const auto& m = node.machine;
  const auto note = [&](finding_kind kind, const std::string& what, const char* advice) {
    out.push_back({kind, node_name(node.id) + " has " + what, remedy(advice), node.id});
  };
  const auto is_nearly_used = [](std::uint64_t used, std::uint64_t most) {
    return most != 0 && used * 100 / most > used_percent_max;
  };
  using std::to_string;
  if (m.disk_free_bytes < std::min(m.disk_bytes / 100 * disk_free_percent_min, disk_ample_bytes) &&
      !cannot_write(node)) {
    note(kind_named("disk"), to_string(m.disk_free_bytes >> 20U) + " MiB left",
         "free up space on its data directory's disk; to see the usage: du -xh -d 2 /");
  }
  if (m.syncs >= syncs_min && m.sync_total_ms / m.syncs > sync_ms_max) {
    note(kind_named("disk"),
         "averaged " + to_string(m.sync_total_ms / m.syncs) + " ms per sync since it started",
         "use a faster or dedicated disk; to see what else uses it: pidstat -d 1");
  }
  if ((m.open_files_max != 0 && m.open_files_max < open_files_min) ||
      is_nearly_used(m.open_files, m.open_files_max)) {
    note(kind_named("descriptors"),
         to_string(m.open_files) + " of " + to_string(m.open_files_max) + " files open",
         "raise LimitNOFILE with systemctl edit troupe, then systemctl restart troupe");
  }
  if (is_nearly_used(m.connections, m.connections_max)) {
    note(kind_named("connections"),
         to_string(m.connections) + " of " + to_string(m.connections_max) +
             " HTTP connections in use",
         "raise --http-connections-max and LimitNOFILE, then systemctl restart troupe");
  }
  const auto end_ms = m.certificate_expiry_ms;
  if (end_ms == 0 || end_ms >= m.answered_ms + certificate_days_min * day_ms) return;
  const auto when =
      end_ms < m.answered_ms
          ? " has expired"
          : " expires in " + to_string((end_ms - m.answered_ms + day_ms / 2) / day_ms) + " days";
  out.push_back({kind_named("certificate"), "the certificate of " + node_name(node.id) + when,
                 remedy("renew it and replace the old files, as in docs/how-to/secure.md"),
                 node.id});
}

// ---- comparing nodes ---------------------------------------------------------------------------

/// The collector's clock cancels out, and response times count in favour of the nodes.
void check_clocks(const std::vector<node_report>& nodes, findings& out) {
  std::int64_t widest_ms = clocks_apart_ms_max;
  std::string fault;
  for (const auto& a : nodes) {
    for (const auto& b : nodes) {
      if (a.machine.time_ms == 0 || b.machine.time_ms == 0) continue;
      const auto ahead_ms = static_cast<std::int64_t>((a.machine.time_ms - a.machine.answered_ms) -
                                                      (b.machine.time_ms - b.machine.asked_ms));
      if (ahead_ms <= widest_ms) continue;
      widest_ms = ahead_ms;
      fault = node_name(a.id) + " is " + std::to_string(ahead_ms / 1'000) + " s ahead of " +
              node_name(b.id);
    }
  }
  if (fault.empty()) return;
  out.push_back({kind_named("clock"), fault, remedy("on each machine: timedatectl set-ntp true")});
}

void check_releases(const survey& seen, findings& out) {
  std::set<std::string> versions;
  std::map<std::string, node_set> builds;
  for (const auto& node : seen.nodes) {
    versions.insert(node.version);
    builds[node.version + (node.commit.empty() ? "" : " (" + node.commit + ")")].insert(node.id);
  }
  if (builds.size() < 2) return;
  std::vector<std::string> all;
  all.reserve(builds.size());
  for (const auto& [build, nodes] : builds) all.push_back(build + " on " + node_names(nodes));
  out.push_back({versions.size() > 1 ? kind_named("version") : kind_named("commit"),
                 "the releases differ: " + first_few(all),
                 remedy("finish the upgrade or roll it back, as in docs/how-to/upgrade.md")});
}

/// A link that is down in one direction only may be about to reconnect after a restart.
void check_links(const cluster_picture& cluster, findings& out) {
  const auto is_down = [](const node_report* from, const node_report* to) {
    const auto* link = lookup(from->links, to->id);
    return link != nullptr && !*link;
  };
  for (const auto* a : cluster.nodes()) {
    for (const auto* b : cluster.nodes()) {
      if (a->id >= b->id || !is_down(a, b) || !is_down(b, a)) continue;
      out.push_back({kind_named("link"), node_names({a->id, b->id}) + " cannot reach each other",
                     remedy().offer("check the network and the firewalls between them",
                                    {action::fix_network, a->id}),
                     a->id});
    }
  }
}

// ---- what is not known -------------------------------------------------------------------------

/// Whether a rescue has removed nodes, and none of the groups has `id` as a member now. If `id` is
/// none, whether any node may be such a one.
bool may_be_given_up(const cluster_picture& cluster, node_id id = {}) {
  bool was_rescued = false;
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, replica] : node->replicas) {
      if (!id.is_none() && replica.peers.contains(id)) return false;
      was_rescued = was_rescued || replica.term.value() >= raft::rescue_term_leap;
    }
  }
  const auto* placed = lookup(cluster.placement().nodes, id);
  return was_rescued && (placed == nullptr || placed->is_draining);
}

/// Given-up nodes that run with their data can be a second cluster, so no remedy starts one.
std::string advice_on_given_up() {
  return std::string("if a rescue gave that node up, it must not run with its data again. ") +
         "To replace it, " + restart_empty + ", and add it as in docs/how-to/nodes.md";
}

void check_endpoints(const survey& seen, const cluster_picture& cluster, findings& out) {
  const auto is_absent_member = [&cluster](const auto& node) {
    return node.second.state != node_state::up && !may_be_given_up(cluster, node.first);
  };
  const bool may_list_given_up =
      may_be_given_up(cluster) &&
      std::cmp_greater(seen.unanswered.size(),
                       std::ranges::count_if(cluster.states(), is_absent_member));
  for (const auto& why : seen.unanswered) {
    // A member that is down has a finding of its own, which says to start it.
    out.push_back(
        {kind_named("endpoint"), why,
         remedy(may_list_given_up ? "correct --endpoints; " + advice_on_given_up()
                                  : "correct --endpoints, or run on that machine: systemctl start "
                                    "troupe")});
  }
  for (const auto& [host, why] : seen.unresolved) {
    out.push_back({kind_named("unresolved_name"),
                   std::string(host).append(" cannot be resolved from this machine: ").append(why),
                   remedy("check on the nodes with getent hosts; correct DNS or --members")});
  }
  for (const auto& why : seen.unexamined) {
    out.push_back({kind_named("not_examined"), why,
                   remedy().ctl("once the node is less busy: ", {"doctor"})});
  }
}

/// A node that is down or rejected has a finding of its own.
void check_coverage(const survey& seen, const cluster_picture& cluster, findings& out) {
  node_set leaders;
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, replica] : node->replicas) leaders.insert(replica.leader);
  }
  for (const auto& [id, node] : cluster.states()) {
    if (node.has_reported || node.state == node_state::down || cluster.is_outsider(id)) continue;
    const auto* missing = lookup(seen.missing, id);
    remedy fix;
    fix.ctl(
        "it is running, and may have just started. If this lasts, open that node's own console, or "
        "use its HTTP address as the endpoint and run: ",
        {"doctor"});
    if (node.state == node_state::unknown && may_be_given_up(cluster, id)) {
      fix = remedy("no group has it as a member; " + advice_on_given_up());
    } else if (node.state == node_state::unknown) {
      fix = remedy().offer("start " + node_name(id), {action::start_node, id});
      fix.offer("; if it is running, check the network", {action::fix_network, id});
    }
    out.push_back({kind_named("not_examined"),
                   node_name(id) + " and the groups that it leads" +
                       (missing == nullptr ? "" : ": " + *missing),
                   std::move(fix), id});
    // The leaders have said what matters most about a follower.
    out.back().kind.is_notice = node.state == node_state::up && !leaders.contains(id);
  }
}

/// No replica leaves a node while placement is paused, so no node can leave the cluster.
void resume_placement_first(remedy& fix) {
  const auto drops_node = [](const step& s) {
    return s.what == action::remove_member || s.what == action::replace_member;
  };
  const step resume{action::resume_placement};
  bool is_needed = false;
  for (auto& option : fix.options) {
    const auto first = std::ranges::find_if(option, drops_node);
    if (first == option.end()) continue;
    option.insert(first, resume);
    is_needed = true;
  }
  if (is_needed) fix.ctl("; placement is paused, so first run: ", {"placement", "resume"});
}

/// An operator in a hurry copies the command that is there, without reading its condition.
void offer_check_first(remedy& fix) {
  if (fix.commands.empty() || !fix.commands.front().is_destructive) return;
  remedy check;
  check.ctl("check the current state with ", {"status"}).say(", and then run: ");
  fix.text.insert(fix.text.find(fix.commands.front().line), check.text);
  fix.commands.insert(fix.commands.begin(), check.commands.front());
}

}  // namespace

std::string node_name(node_id id) {
  return "node " + to_string(id);
}

std::string node_names(const node_set& ids) {
  std::string text;
  for (const auto id : ids) text.append(text.empty() ? "" : ", ").append(to_string(id));
  return (ids.size() == 1 ? "node " : "nodes ") + text;
}

std::string first_few(const std::vector<std::string>& names) {
  constexpr std::size_t shown_max = 3;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), shown_max); ++i) {
    text.append(i == 0 ? "" : ", ").append(names[i]);
  }
  if (names.size() > shown_max) {
    text += " and " + std::to_string(names.size() - shown_max) + " more";
  }
  return text;
}

bool mentions(const std::vector<std::string>& reasons, std::string_view text) {
  return std::ranges::any_of(
      reasons, [text](const std::string& reason) { return reason.find(text) != reason.npos; });
}

bool is_kind(const cluster_picture& cluster, const std::string& name) {
  const auto* app = lookup(cluster.placement().apps, name);
  return app != nullptr && app->is_kind;
}

std::string_view name_of(node_state state) {
  constexpr std::array<std::string_view, 3> names{"up", "down", "unknown"};
  return names.at(static_cast<std::size_t>(state));
}

std::string_view verdict::status() const {
  if (findings.empty()) return "healthy";
  const auto level_of = [](const finding& found) { return found.kind.level; };
  return name_of(level_of(*std::ranges::max_element(findings, {}, level_of)));
}

verdict diagnose(const survey& seen) {
  const cluster_picture cluster(seen);
  findings out;
  check_endpoints(seen, cluster, out);
  check_settings(seen, out);
  check_membership(seen, cluster, out);
  check_coverage(seen, cluster, out);
  check_links(cluster, out);
  check_disks(cluster, out);
  check_processors(cluster, out);
  check_apps(cluster, out);
  check_placement(cluster, out);
  check_channels(cluster, out);
  for (const auto& node : seen.nodes) check_machine(node, out);
  check_clocks(seen.nodes, out);
  check_releases(seen, out);
  if (cluster.placement().is_paused) {
    for (auto& found : out) resume_placement_first(found.remedy);
  }
  for (auto& found : out) offer_check_first(found.remedy);

  auto nodes = cluster.states();
  for (const auto& node : seen.nodes) {
    if (cluster.find(node.id) != nullptr) continue;
    nodes[node.id] = {node_state::up, true, address_of(node, node.id), node.version, node.commit};
  }
  return {std::move(out), std::move(nodes)};
}

}  // namespace troupe::health
