// surveys: healthy clusters for the health tests to break.
#pragma once

#include <catch2/catch.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/health/verdict.hpp"

namespace troupe::health::testing {

inline constexpr std::uint64_t now_ms = 1'800'000'000'000;
inline constexpr std::uint64_t day_ms = 86'400'000;
inline constexpr node_id one{1};
inline constexpr node_id two{2};
inline constexpr node_id three{3};
inline constexpr node_id four{4};

/// Every node gets a replica; the first voter leads.
inline void add_group(survey& seen, const std::string& name, const std::string& app = {}) {
  const auto peers = raft::make_configuration({one, two, three});
  const raft::log_index last{50'000};
  for (auto& node : seen.nodes) {
    auto& replica = node.replicas[name];
    replica = {.app = app, .leader = one, .commit = last, .last = last, .peers = peers};
    if (node.id != one) continue;
    for (const auto id : peers.voters) replica.progress[id] = {true, last};
  }
}

/// Three nodes; the first leads the groups a and b.
inline survey healthy() {
  survey seen;
  for (const auto id : {one, two, three}) {
    auto& node = seen.nodes.emplace_back(node_report{id, "1.0"});
    for (const auto other : {one, two, three}) {
      node.addresses[other] = "h:" + to_string(other);
      if (other != id) node.links[other] = true;
    }
    node.machine = {.time_ms = now_ms,
                    .asked_ms = now_ms,
                    .answered_ms = now_ms,
                    .disk_bytes = 1'000'000'000'000,
                    .disk_free_bytes = 50'000'000'000,
                    .syncs = 1'000,
                    .open_files = 100,
                    .open_files_max = 10'000,
                    .connections_max = 100,
                    .certificate_expiry_ms = now_ms + 31 * day_ms};
  }
  add_group(seen, "a");
  add_group(seen, "b");
  return seen;
}

/// healthy(), with placement and the app shop, which has the shard shop:0.
inline survey placed() {
  auto seen = healthy();
  add_group(seen, "shop:0", "shop");
  for (auto& node : seen.nodes) node.apps["shop"] = {};
  const std::vector all{one, two, three};
  seen.placement = {.source = one,
                    .is_enabled = true,
                    .nodes = {{one, {"a"}}, {two, {"b"}}, {three, {"c"}}},
                    .apps = {{"shop", {all, 2}}},
                    .groups = {{"shop:0", {"shop", all, all}}},
                    .waits = {{"shop:0", "cooldown", "not yet"}}};
  return seen;
}

/// Neither node reaches the other, and the leader notices.
inline void cut(survey& seen, node_id a, node_id b) {
  for (auto& node : seen.nodes) {
    if (node.id != a && node.id != b) continue;
    const auto other = node.id == a ? b : a;
    node.links[other] = false;
    for (auto& [name, replica] : node.replicas) {
      if (replica.progress.contains(other)) replica.progress[other].responds = false;
    }
  }
}

inline void lose_report(survey& seen, node_id id) {
  std::erase_if(seen.nodes, [id](const auto& node) { return node.id == id; });
  seen.missing[id] = "no response";
}

inline void kill(survey& seen, node_id id) {
  lose_report(seen, id);
  for (const auto other : {one, two, three}) cut(seen, id, other);
}

inline void lose_leader(node_report& node, const std::string& group) {
  node.replicas.at(group).leader = {};
  node.replicas.at(group).progress.clear();
}

inline void unregister(node_report& node, const std::string& group) {
  const auto app = node.replicas.at(group).app;
  node.unregistered[group] = {.app = app, .problems = {{"unregistered", "why"}}};
  node.replicas.erase(group);
  node.apps.erase(app);
}

/// One line per finding.
inline std::string lines_of(const survey& seen) {
  std::string text;
  for (const auto& f : diagnose(seen).findings) {
    text.append(f.kind.name).append(": ").append(f.evidence).append("; ").append(f.remedy.text);
    text += '\n';
  }
  return text;
}

inline std::string only_finding(const survey& seen) {
  INFO(lines_of(seen));
  REQUIRE(diagnose(seen).findings.size() == 1);
  return lines_of(seen);
}

}  // namespace troupe::health::testing
