#include "apps/ctl/backup/replicas.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "backup/rules/backup_contents.hpp"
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
  [[nodiscard]] groups::seen_replica seen() const {
    groups::seen_replica r{node, index("applied"), index("last"),
                           shown->value("last_command", index("last"))};
    for (const auto& member : shown->value("members", json::array())) {
      if (member.value("voter", false)) r.voters.insert(member.at("id").get<std::uint64_t>());
    }
    r.is_unregistered = is_unregistered();
    r.is_wrong = has_problem(*shown, "diverged") || has_problem(*shown, "conflict");
    r.is_disputed = has_problem(*shown, "no_majority");
    return r;
  }
};
using listed_replicas = std::vector<listed_replica>;

std::string with_advice(const groups::backup_source& source) {
  constexpr std::array advice{"", "; list all nodes in --endpoints", "; see troupectl status"};
  return source.warning + advice.at(static_cast<std::size_t>(source.advice));
}

planned_group plan_group(const listed_replicas& replicas, std::size_t listings) {
  const auto count = [&replicas](const auto& holds) {
    return static_cast<std::size_t>(std::count_if(replicas.begin(), replicas.end(), holds));
  };
  const auto impaired = count([](const auto& r) { return is_impaired(*r.shown); });
  const bool has_leader =
      count([](const auto& r) { return r.shown->value("role", "") == "leader"; }) > 0;
  std::vector<groups::seen_replica> seen;
  for (const auto& replica : replicas) seen.push_back(replica.seen());
  const auto source = groups::best_source(seen);
  const auto& newest = replicas[source.replica];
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
  plan.warning = with_advice(source);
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
