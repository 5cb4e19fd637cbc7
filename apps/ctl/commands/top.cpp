// troupectl top: current node and group activity, refreshed every few seconds.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <iostream>
#include <map>
#include <optional>
#include <thread>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/outage.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;
using clock = cluster_client::clock;

struct top_arguments {
  double interval_s = 2;
  std::uint64_t screens = 0;  ///< 0: unlimited
  std::size_t groups_max = 30;
};

struct node_sample {
  bool answers = false;
  double connections = 0;
  double client_bytes = 0;
  double writes = 0;         ///< since the node started
  double write_seconds = 0;  ///< their total duration
};

struct group_sample {
  std::string leader;
  std::uint64_t commit = 0;
  std::uint64_t pending = 0;
  std::optional<std::uint64_t> lag;  ///< of the member furthest behind; only the leader knows
};

struct sample {
  clock::time_point taken = clock::now();
  std::map<std::string, node_sample> nodes;  ///< by endpoint
  std::map<std::string, group_sample> groups;
};

/// The value on the line that starts with `name`; 0 if there is none.
double metric_value(const std::string& metrics, const std::string& name) {
  const auto at = metrics.find('\n' + name + ' ');
  if (at == std::string::npos) return 0;
  return std::strtod(metrics.c_str() + at + name.size() + 2, nullptr);
}

node_sample sample_of_node(const session& s, const std::string& endpoint) {
  const auto answer = s.client.ask(endpoint, {"GET", "/metrics", {}, {}});
  if (!answer) return {};
  const auto metrics = '\n' + answer->body;
  return {true, metric_value(metrics, "troupe_http_connections"),
          metric_value(metrics, "troupe_client_memory_bytes"),
          metric_value(metrics, R"(troupe_write_stage_seconds_count{stage="total"})"),
          metric_value(metrics, R"(troupe_write_stage_seconds_sum{stage="total"})")};
}

std::uint64_t lag_of(const json& group) {
  const auto commit = group.at("commit").get<std::uint64_t>();
  std::uint64_t lag = 0;
  for (const auto& member : group.at("members")) {
    if (!member.at("match").is_number_unsigned()) continue;
    const auto match = member.at("match").get<std::uint64_t>();
    lag = std::max(lag, commit > match ? commit - match : 0);
  }
  return lag;
}

/// The leader's view takes precedence.
void add_groups(std::map<std::string, group_sample>& groups, const json& shown) {
  for (const auto& group : shown) {
    const bool leads = group.at("role") == "leader";
    const auto name = cell(group.at("name"));
    const auto known = groups.find(name);
    // A replica that is joining or leaving its group may know no leader.
    if (!leads && known != groups.end() && known->second.leader != "none") continue;
    const auto& leader = group.at("leader");
    groups[name] = {leader.is_null() ? "none" : cell(leader.at("id")),
                    group.at("commit").get<std::uint64_t>(),
                    group.at("pending").get<std::uint64_t>(),
                    leads ? std::optional(lag_of(group)) : std::nullopt};
  }
}

raft::expected<sample, failure> take_sample(session& s) {
  sample taken;
  for (const auto& endpoint : s.client.endpoints()) {
    taken.nodes[endpoint] = sample_of_node(s, endpoint);
    if (!taken.nodes[endpoint].answers) continue;
    const auto groups = ask_for_json(s, endpoint, "/admin/v1/groups");
    if (groups.is_object() && groups.contains("groups")) {
      add_groups(taken.groups, groups.at("groups"));
    }
  }
  if (!taken.groups.empty()) return taken;
  // Returns the reason: no endpoint is reachable, or access is denied.
  const auto why = send_for_json(s, {"GET", "/admin/v1/groups", {}, {}});
  if (!why) return raft::unexpected<failure>(why.error());
  return taken;
}

std::string with_digits(double value, int digits) {
  std::array<char, 64> text{};
  const auto [end, failed] = std::to_chars(text.data(), text.data() + text.size(), value,
                                           std::chars_format::fixed, digits);
  return failed == std::errc{} ? std::string(text.data(), end) : "-";
}

/// A restarted node counts from zero.
double risen(double before, double now) {
  return now >= before ? now - before : now;
}

/// If there are too many, those without a leader and then the busiest.
void print_group_samples(const sample& before, const sample& now, std::size_t groups_max) {
  struct row {
    const std::string* name;
    const group_sample* group;
    std::uint64_t entries;
  };
  std::vector<row> rows;
  for (const auto& [name, group] : now.groups) {
    const auto earlier = before.groups.find(name);
    const bool is_known = earlier != before.groups.end() && earlier->second.commit <= group.commit;
    rows.push_back({&name, &group, is_known ? group.commit - earlier->second.commit : 0});
  }
  if (rows.size() > groups_max) {
    std::ranges::stable_sort(rows, std::greater{}, [](const row& r) {
      return std::tuple{r.group->leader == "none", r.entries, r.group->pending};
    });
    rows.resize(groups_max);
  }
  const double seconds = std::chrono::duration<double>(now.taken - before.taken).count();
  table groups({"GROUP", "ENTRIES/S", "WAITING", "LAG", "LEADER"});
  for (const auto& [name, group, entries] : rows) {
    groups.add({*name, with_digits(static_cast<double>(entries) / seconds, 1),
                std::to_string(group->pending), group->lag ? std::to_string(*group->lag) : "-",
                group->leader},
               group->leader == "none" ? tone::bad : tone::plain);
  }
  groups.print(std::cout);
  if (rows.size() < now.groups.size()) {
    std::cout << "and " << now.groups.size() - rows.size() << " more; see --groups\n";
  }
}

void print_samples(const sample& before, const sample& now, std::size_t groups_max) {
  constexpr double mib = 1U << 20U;
  const double seconds = std::chrono::duration<double>(now.taken - before.taken).count();
  table nodes({"ENDPOINT", "WRITES/S", "MS/WRITE", "CONNECTIONS", "CLIENT MIB", "STATE"});
  for (const auto& [endpoint, node] : now.nodes) {
    if (!node.answers) {
      nodes.add({endpoint, "-", "-", "-", "-", "unreachable"}, tone::bad);
      continue;
    }
    const auto& earlier = before.nodes.at(endpoint);
    const double writes = risen(earlier.writes, node.writes);
    const double took = risen(earlier.write_seconds, node.write_seconds);
    nodes.add({endpoint, with_digits(writes / seconds, 1),
               writes > 0 ? with_digits(took * 1'000 / writes, 2) : "-",
               with_digits(node.connections, 0), with_digits(node.client_bytes / mib, 1), "up"},
              tone::good);
  }
  nodes.print(std::cout);
  std::cout << '\n';
  print_group_samples(before, now, groups_max);
  std::cout << std::flush;
}

void print_as_json(const sample& before, const sample& now) {
  const double seconds = std::chrono::duration<double>(now.taken - before.taken).count();
  json shown{{"nodes", json::array()}, {"groups", json::array()}};
  for (const auto& [endpoint, node] : now.nodes) {
    const double writes = risen(before.nodes.at(endpoint).writes, node.writes);
    shown["nodes"].push_back({{"endpoint", endpoint},
                              {"reachable", node.answers},
                              {"writes_per_second", writes / seconds},
                              {"http_connections", node.connections}});
  }
  for (const auto& [name, group] : now.groups) {
    shown["groups"].push_back({{"name", name},
                               {"leader", group.leader},
                               {"pending", group.pending},
                               {"lag", group.lag ? json(*group.lag) : json(nullptr)}});
  }
  std::cout << shown << std::endl;
}

outcome show_top(session& s, const top_arguments& arguments) {
  auto before = take_sample(s);
  if (!before) return raft::unexpected<failure>(before.error());
  const bool clears = isatty(STDOUT_FILENO) == 1 && s.output == output_format::table;
  outage nodes_down;
  for (std::uint64_t shown = 0; std::cout.good();) {
    std::this_thread::sleep_for(std::chrono::duration<double>(arguments.interval_s));
    auto now = take_sample(s);
    // A fixed number of screens must end, also without nodes.
    if (!now && arguments.screens == 0 && nodes_down.should_retry(now.error())) continue;
    if (!now) return raft::unexpected<failure>(now.error());
    nodes_down.end();
    if (clears) std::cout << "\x1b[H\x1b[2J";
    if (s.output == output_format::json) {
      print_as_json(*before, *now);
    } else {
      print_samples(*before, *now, arguments.groups_max);
    }
    if (++shown == arguments.screens) break;
    if (!clears && s.output == output_format::table) std::cout << '\n';
    before = std::move(now);
  }
  return {};
}

}  // namespace

void add_top_command(CLI::App& app, command& selected) {
  const auto [top, arguments] = add_command(
      app, "top", "show live node and group activity, until Ctrl-C", selected, show_top);
  top->add_option("--interval", arguments->interval_s, "seconds between refreshes (default 2)")
      ->check(CLI::Range(0.1, 3600.0));
  top->add_option("--screens", arguments->screens, "exit after this many screens (default: never)");
  top->add_option("--groups", arguments->groups_max,
                  "show at most this many groups, the busiest first (default 30)");
}

}  // namespace troupe::apps
