#include "apps/ctl/backup/replicas.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <set>
#include <utility>

#include "codec/unnamed_group.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct listed_replica {
  std::string endpoint;
  std::uint64_t node = 0;
  const json* shown = nullptr;

  [[nodiscard]] std::uint64_t index(const char* field) const {
    return shown->value(field, std::uint64_t{0});
  }
  [[nodiscard]] std::string name() const { return shown->at("name").get<std::string>(); }
  [[nodiscard]] bool is_unregistered() const { return has_problem(*shown, "unregistered"); }
  [[nodiscard]] bool is_wrong() const {
    return has_problem(*shown, "diverged") || has_problem(*shown, "conflict");
  }
  /// A running replica does not report it, so any entry may be a command.
  [[nodiscard]] std::uint64_t last_command() const {
    return shown->value("last_command", index("last"));
  }
  [[nodiscard]] std::set<std::uint64_t> voters() const {
    std::set<std::uint64_t> all;
    for (const auto& member : shown->value("members", json::array())) {
      if (member.value("voter", false)) all.insert(member.at("id").get<std::uint64_t>());
    }
    return all;
  }
};
using listed_replicas = std::vector<listed_replica>;

constexpr auto unknown_index = std::numeric_limits<std::uint64_t>::max();

/// No entry after it is committed, because a committed entry is in the logs of a majority of the
/// voters. unknown_index if that majority may be among the nodes that were not seen.
std::uint64_t commit_bound(const listed_replicas& replicas, const std::set<std::uint64_t>& voters) {
  if (voters.empty()) return unknown_index;
  std::vector<std::uint64_t> ends;
  for (const auto voter : voters) {
    const auto seen = std::find_if(replicas.begin(), replicas.end(), [voter](const auto& r) {
      return r.node == voter && r.index("last") > 0;
    });
    ends.push_back(seen == replicas.end() ? unknown_index : seen->index("last"));
  }
  std::sort(ends.begin(), ends.end(), std::greater<>());
  return ends[ends.size() / 2];
}

std::string missing_writes(const listed_replicas& replicas, const listed_replica& source) {
  std::uint64_t bound = 0;
  std::uint64_t last_command = 0;
  std::set<std::set<std::uint64_t>> configurations;
  for (const auto& replica : replicas) {
    last_command = std::max(last_command, replica.last_command());
    if (replica.index("last") > 0) configurations.insert(replica.voters());
  }
  for (const auto& voters : configurations) bound = std::max(bound, commit_bound(replicas, voters));
  if (bound == unknown_index) {
    return "too few of its replicas respond, so acknowledged writes may be missing; list all nodes "
           "in --endpoints";
  }
  // Voters that were removed by a change in progress may have committed more.
  const auto last = configurations.size() > 1 ? last_command : std::min(bound, last_command);
  const auto applied = source.index("applied");
  if (last <= applied) return {};
  return "log entries " + std::to_string(applied + 1) + " to " + std::to_string(last) +
         " are not applied and cannot be included, so acknowledged writes may be missing; " +
         (source.is_unregistered() ? "start the nodes with its processor once, then back up again"
                                   : "see troupectl status");
}

planned_group plan_group(const listed_replicas& replicas, std::size_t listings) {
  const auto count = [&replicas](const auto& holds) {
    return static_cast<std::size_t>(std::count_if(replicas.begin(), replicas.end(), holds));
  };
  const auto impaired = count([](const auto& r) { return is_impaired(*r.shown); });
  const bool has_leader =
      count([](const auto& r) { return r.shown->value("role", "") == "leader"; }) > 0;
  const auto& newest =
      *std::max_element(replicas.begin(), replicas.end(), [](const auto& a, const auto& b) {
        return std::pair(!a.is_wrong(), a.index("applied")) <
               std::pair(!b.is_wrong(), b.index("applied"));
      });
  planned_group plan;
  plan.is_unregistered =
      count([](const auto& r) { return r.is_unregistered(); }) == replicas.size();
  // A group that is still being introduced must not fail the backup of the others.
  plan.is_empty = newest.index("applied") == 0 && (impaired > 0 || replicas.size() < listings);
  const auto may_hide_data = [](const auto& r) {
    const bool is_running = r.shown->value("available", true) && !is_impaired(*r.shown);
    return !is_running && !r.is_unregistered() && !has_problem(*r.shown, "not_founded");
  };
  if (plan.is_empty && count(may_hide_data) > 0) {
    plan.warning = "no endpoint has any state for it; see troupectl status";
    return plan;
  }
  if (impaired == 0 || (has_leader && impaired < replicas.size())) return plan;
  plan.endpoint = newest.endpoint;
  plan.name_there = newest.name();
  plan.warning = missing_writes(replicas, newest);
  if (newest.is_wrong() || has_problem(*newest.shown, "no_majority")) {
    plan.warning = "its replicas differ, and the backup contains the replica on node " +
                   std::to_string(newest.node) + (plan.warning.empty() ? "" : "; " + plan.warning);
  }
  return plan;
}

}  // namespace

bool is_impaired(const json& replica) {
  const auto problems = problems_in(replica);
  return std::any_of(problems.begin(), problems.end(), [](const auto& problem) {
    return problem.kind != "replies_differ" && problem.kind != "faulty_query" &&
           problem.kind != "data_differs";
  });
}

std::map<std::string, planned_group> plan_groups(const std::vector<group_listing>& listings) {
  std::map<raft::group_id, listed_replicas> by_id;
  for (const auto& [endpoint, body] : listings) {
    for (const auto* list : {"groups", "unregistered"}) {
      if (!body.contains(list)) continue;
      for (const auto& shown : body.at(list)) {
        const listed_replica replica{endpoint, body.value("node", std::uint64_t{0}), &shown};
        by_id[codec::stored_id_of(replica.name())].push_back(replica);
      }
    }
  }
  std::map<std::string, planned_group> plans;
  for (const auto& [id, replicas] : by_id) {
    auto name = codec::unnamed_group(id);
    for (const auto& replica : replicas) {
      if (replica.name() != codec::unnamed_group(id)) name = replica.name();
    }
    plans.emplace(std::move(name), plan_group(replicas, listings.size()));
  }
  return plans;
}

}  // namespace troupe::apps
