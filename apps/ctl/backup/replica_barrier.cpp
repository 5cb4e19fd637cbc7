#include "apps/ctl/backup/replica_barrier.hpp"

#include <algorithm>

namespace troupe::apps {
namespace {

/// Whether a problem may make the replica's state wrong, or keep it behind.
bool is_impaired(const nlohmann::json& replica) {
  return std::ranges::any_of(problems_in(replica), [](const auto& problem) {
    return problem.kind != "replies_differ" && problem.kind != "faulty_query" &&
           problem.kind != "data_differs";
  });
}

}  // namespace

/// The leader of the highest term has every acknowledged write (Raft §5.4), but may not know yet
/// that it is committed. So the target is its last index, or a later leader's if that is lower.
void replica_barrier::note_leaders(const std::vector<group_listing>& listings) {
  std::map<std::string, std::uint64_t> terms;
  for (const auto& listing : listings) {
    for (const auto& replica : listing.body.at("groups")) {
      auto& term = terms[cell(replica.at("name"))];
      term = std::max(term, replica.at("term").get<std::uint64_t>());
    }
  }
  for (const auto& listing : listings) {
    for (const auto& replica : listing.body.at("groups")) {
      const auto name = cell(replica.at("name"));
      // A group that is not founded yet has neither a term nor a leader.
      const bool leads = replica.at("role") == "leader" || terms.at(name) == 0;
      if (!leads || replica.at("available") != true || replica.at("term") != terms.at(name)) {
        continue;
      }
      const auto last = replica.at("last").get<std::uint64_t>();
      auto& target = targets_.try_emplace(name, last).first->second;
      target = std::min(target, last);
    }
  }
}

std::string replica_barrier::obstacle_of(const nlohmann::json& replica) const {
  const auto target = targets_.find(cell(replica.at("name")));
  if (target == targets_.end()) return "has no leader";
  if (replica.at("available") != true || (target->second != 0 && is_impaired(replica))) {
    return "is out of service";
  }
  return replica.at("applied").get<std::uint64_t>() < target->second ? "is behind" : "";
}

std::string replica_barrier::obstacle(const std::vector<group_listing>& listings) {
  note_leaders(listings);
  for (const auto& listing : listings) {
    for (const std::string list : {"groups", "unregistered", "unknown"}) {
      for (const auto& replica : listing.body.value(list, nlohmann::json::array())) {
        const auto why = list == "groups" ? obstacle_of(replica) : "is " + list;
        if (why.empty()) continue;
        return "group " + cell(replica.at("name")) + " on node " + cell(listing.body.at("node")) +
               ' ' + why;
      }
    }
  }
  return {};
}

}  // namespace troupe::apps
