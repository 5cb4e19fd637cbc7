#include "apps/ctl/local/replica_check.hpp"

#include <algorithm>
#include <future>
#include <thread>

#include "apps/ctl/backup/hashes.hpp"
#include "apps/ctl/local/faults.hpp"

namespace troupe::apps::local {
namespace {

/// Empty if the replicas are equal.
std::string compare_group(const session& s, const cluster_status& nodes, const std::string& group,
                          const std::set<int>& holders) {
  replica_hashes hashes;
  std::string obstacle = "they were never at the same index";
  for (const auto deadline = recovery_deadline(s); cluster_client::clock::now() < deadline;) {
    // Concurrent requests are the most likely to find the same index.
    std::map<int, std::future<raft::expected<nlohmann::json, failure>>> reads;
    for (const int id : holders) {
      reads[id] = std::async(std::launch::async, [&, id] {
        return content_at(s, find_node(nodes, id)->endpoint, group, 0);
      });
    }
    for (auto& [id, read] : reads) {
      if (const auto content = read.get()) {
        hashes.add(id, content->at("index"), content->at("hash"));
      } else {
        obstacle = content.error().message;
      }
    }
    if (!hashes.difference().empty()) return group + ": " + hashes.difference();
    if (hashes.are_equal(holders)) return {};
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return group + ": the replicas were not compared: " + obstacle +
         "; stop the load, and run troupectl local chaos --seconds 0";
}

}  // namespace

void replica_hashes::add(int node, std::uint64_t index, const std::string& hash) {
  const int own = class_of_.try_emplace(node, node).first->second;
  const auto& [other, wanted] = first_at_.try_emplace(index, node, hash).first->second;
  if (hash != wanted) {
    difference_ = "nodes " + std::to_string(other) + " and " + std::to_string(node) +
                  " have different data at entry " + std::to_string(index);
    return;
  }
  const int merged = class_of_.at(other);
  for (auto& [id, each] : class_of_) {
    if (each == own) each = merged;
  }
}

bool replica_hashes::are_equal(const std::set<int>& nodes) const {
  return difference_.empty() && std::ranges::all_of(nodes, [&](int id) {
           return class_of_.contains(id) && class_of_.at(id) == class_of_.at(*nodes.begin());
         });
}

replica_check check_replicas(const session& s, const cluster_status& nodes) {
  replica_check check;
  std::map<std::string, std::set<int>> holders;
  for (const auto& node : nodes) {
    const auto listed = ask_for_json(s, node.endpoint, "/admin/v1/groups");
    if (!listed.contains("groups")) return {0, {node.name() + " does not list its replicas"}};
    for (const auto& group : listed.at("groups")) {
      for (const auto& member : group.at("members")) {
        if (member.at("id") == node.id) holders[group.at("name")].insert(node.id);
      }
    }
  }
  for (const auto& [group, ids] : holders) {
    if (auto problem = compare_group(s, nodes, group, ids); problem.empty()) {
      ++check.equal_groups;
    } else {
      check.problems.push_back(std::move(problem));
    }
  }
  return check;
}

}  // namespace troupe::apps::local
