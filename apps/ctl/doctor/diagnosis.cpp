#include "apps/ctl/doctor/diagnosis.hpp"

#include <algorithm>
#include <cmath>

#include "apps/ctl/doctor/cluster_picture.hpp"

namespace troupe::apps::doctor {
namespace {

constexpr double clocks_apart_s_max = 1;
constexpr double disk_free_share_min = 0.1;
constexpr double disk_ample_bytes = 10ULL << 30U;  ///< enough on a disk of any size
constexpr double sync_s_max = 0.05;
constexpr double syncs_min = 100;  ///< the first ones create files and are not typical
constexpr double open_files_min = 4'096;
constexpr double used_share_max = 0.8;
constexpr double certificate_days_min = 30;

std::string rounded(double value) {
  return std::to_string(std::llround(value));
}

// ---- one node ----------------------------------------------------------------------------------

void check_disk(const examined_node& n, findings& out) {
  const auto free = n.metric("troupe_disk_free_bytes");
  const auto all = n.metric("troupe_disk_bytes");
  if (free && all && *free < std::min(*all * disk_free_share_min, disk_ample_bytes)) {
    out.push_back({"disk", node_name(n.id) + " has " + rounded(*free / (1U << 20U)) + " MiB left",
                   "free up space on its data directory's disk; to see the usage: du -xh -d 2 /"});
  }
  const auto syncs = n.metric(R"(troupe_write_stage_seconds_count{stage="sync"})").value_or(0);
  const auto took = n.metric(R"(troupe_write_stage_seconds_sum{stage="sync"})").value_or(0);
  if (syncs >= syncs_min && took / syncs > sync_s_max) {
    out.push_back({"disk",
                   node_name(n.id) + " has averaged " + rounded(1'000 * took / syncs) +
                       " ms per sync since it started",
                   "use a faster or dedicated disk; to see what else uses it: pidstat -d 1"});
  }
}

void check_descriptors(const examined_node& n, findings& out) {
  const auto open = n.metric("process_open_fds");
  const auto most = n.metric("process_max_fds");
  if (open && most && (*most < open_files_min || *open > *most * used_share_max)) {
    out.push_back(
        {"descriptors",
         node_name(n.id) + " has " + rounded(*open) + " of " + rounded(*most) + " files open",
         "raise LimitNOFILE with systemctl edit troupe, then systemctl restart troupe"});
  }
  const auto clients = n.metric("troupe_http_connections");
  const auto connections_max = n.metric("troupe_http_connections_max");
  if (clients && connections_max && *clients > *connections_max * used_share_max) {
    out.push_back({"connections",
                   node_name(n.id) + " has " + rounded(*clients) + " of " +
                       rounded(*connections_max) + " HTTP connections in use",
                   "raise --http-connections-max and LimitNOFILE, then systemctl restart troupe"});
  }
}

void check_certificate(const examined_node& n, findings& out) {
  const auto end_s = n.metric("troupe_certificate_expiry_timestamp_seconds");
  if (!end_s) return;
  const auto days = (*end_s - n.answered_s) / (24 * 60 * 60);
  if (days >= certificate_days_min) return;
  const auto when = days < 0 ? " has expired" : " expires in " + rounded(days) + " days";
  out.push_back({"certificate", "the certificate of " + node_name(n.id) + when,
                 "renew it with troupectl certificates and replace the old files"});
}

// ---- comparing nodes ---------------------------------------------------------------------------

/// The local clock cancels out, and response times count in favour of the nodes.
void check_clocks(const std::vector<examined_node>& nodes, findings& out) {
  double widest_s = clocks_apart_s_max;
  std::string fault;
  for (const auto& a : nodes) {
    for (const auto& b : nodes) {
      const auto of_a = a.metric("troupe_time_seconds");
      const auto of_b = b.metric("troupe_time_seconds");
      if (!of_a || !of_b) continue;
      const auto ahead_s = (*of_a - a.answered_s) - (*of_b - b.asked_s);
      if (ahead_s <= widest_s) continue;
      widest_s = ahead_s;
      fault = node_name(a.id) + " is " + rounded(ahead_s) + " s ahead of " + node_name(b.id);
    }
  }
  if (!fault.empty()) out.push_back({"clock", fault, "on each machine: timedatectl set-ntp true"});
}

void check_versions(const std::vector<examined_node>& nodes, findings& out) {
  std::set<std::string> versions;
  std::vector<std::string> examples;
  for (const auto& n : nodes) {
    if (versions.insert(n.version).second) {
      examples.push_back(node_name(n.id) + " runs " + n.version);
    }
  }
  if (versions.size() < 2) return;
  out.push_back(
      {"version", first_few(examples),
       "install the newer version one node at a time, each followed by: systemctl restart troupe"});
}

/// Only a leader knows the state of its members.
void check_leaders_were_asked(const std::vector<examined_node>& nodes, findings& out) {
  std::set<std::uint64_t> leaders;
  for (const auto& n : nodes) {
    for (const auto& g : n.groups) {
      const auto leader = g.value("leader", nlohmann::json());
      if (leader.is_object()) leaders.insert(leader.at("id").get<std::uint64_t>());
    }
  }
  for (const auto& n : nodes) leaders.erase(n.id);
  for (const auto id : leaders) {
    out.push_back({"not examined", node_name(id) + " and the groups that it leads",
                   "list every node: troupectl --endpoints HOST:PORT,HOST:PORT,… doctor"});
  }
}

}  // namespace

std::string node_name(std::uint64_t id) {
  return "node " + std::to_string(id);
}

std::string node_names(const node_set& ids) {
  std::string text;
  for (const auto id : ids) text.append(text.empty() ? "" : ", ").append(std::to_string(id));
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

}  // namespace troupe::apps::doctor

namespace troupe::apps {

std::optional<double> examined_node::metric(const std::string& series) const {
  const auto found = metrics.find(series);
  return found == metrics.end() ? std::nullopt : std::optional(found->second);
}

std::vector<finding> diagnose(const examination& seen) {
  using namespace doctor;
  findings out;
  for (const auto& why : seen.unanswered) {
    out.push_back(
        {"endpoint", why, "correct --endpoints, or run on that machine: systemctl start troupe"});
  }
  for (const auto& [host, why] : seen.unresolved) {
    out.push_back({"name",
                   std::string(host).append(" cannot be resolved from this machine: ").append(why),
                   "check on the nodes with getent hosts; correct DNS or --members"});
  }
  for (const auto& why : seen.unexamined) {
    out.push_back({"not examined", why, "once the node is less busy: troupectl doctor"});
  }
  check_leaders_were_asked(seen.nodes, out);
  const cluster_picture cluster(seen);
  check_settings(seen, out);
  check_membership(seen, cluster, out);
  check_processors(cluster, out);
  check_apps(cluster, out);
  check_placement(seen, cluster, out);
  for (const auto& n : seen.nodes) {
    check_disk(n, out);
    check_descriptors(n, out);
    check_certificate(n, out);
  }
  check_clocks(seen.nodes, out);
  check_versions(seen.nodes, out);
  return out;
}

}  // namespace troupe::apps
