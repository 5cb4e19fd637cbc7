#include "apps/ctl/group_change.hpp"

#include <algorithm>
#include <iostream>
#include <thread>

#include "apps/ctl/endpoints.hpp"
#include "apps/ctl/group_problems.hpp"
#include "codec/same_address.hpp"
#include "codec/status_texts.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;
using clock = cluster_client::clock;

constexpr std::chrono::milliseconds pause_between_tries{100};
constexpr std::chrono::seconds removal_timeout{3};

bool is_removal(const member_changes& changes) {
  return changes.size() == 1 && changes.front().op == member_op::remove;
}

/// An endpoint drops a node when it leaves its last group. Also true if the endpoint is down.
bool has_applied_removal(const session& s, const std::string& endpoint, std::uint64_t id,
                         const std::string& group) {
  if (address_known_at(s, endpoint, id).empty()) return true;
  if (group.empty()) return false;
  const auto shown = ask_for_json(s, endpoint, "/admin/v1/groups");
  if (!shown.contains("groups")) return true;
  bool is_in_another = false;
  for (const auto& each : shown.at("groups")) {
    for (const auto& member : each.at("members")) {
      if (member.at("id") != id) continue;
      if (each.at("name") == group) return false;
      is_in_another = true;
    }
  }
  return is_in_another;
}

/// A node cannot watch its own removal to the end. False if no other endpoint is left.
bool avoid_removed_endpoints(session& s, const member_changes& changes) {
  for (const auto& endpoint : std::vector(s.client.endpoints())) {
    const auto node = ask_for_json(s, endpoint, "/admin/v1/node");
    const auto removes_it = [&node](const member_change& change) {
      return change.op == member_op::remove && node.contains("id") && node.at("id") == change.id;
    };
    if (std::ranges::none_of(changes, removes_it)) continue;
    if (s.client.endpoints().size() == 1) return false;
    s.client.drop(endpoint);
  }
  return true;
}

/// Returns a group that has not followed in time, or "".
raft::expected<std::string, failure> wait_for_following(session& s, const member_changes& changes) {
  std::size_t fewest = SIZE_MAX;
  std::string stuck;
  for (auto progressed = clock::now(); clock::now() < progressed + s.client.timeout();
       std::this_thread::sleep_for(pause_between_tries)) {
    const auto shown = send_for_json(s, {"GET", "/admin/v1/members", {}, {}});
    if (!shown) return raft::unexpected<failure>(shown.error());
    if (!is_recorded(*shown, changes)) continue;
    const std::size_t left = shown->at("groups_left");
    if (left == 0) return std::string();
    stuck = shown->at("example");
    if (left < fewest) progressed = clock::now();
    fewest = std::min(fewest, left);
  }
  return stuck;
}

}  // namespace

raft::expected<meant_groups, failure> member_groups(session& s, const std::string& group) {
  if (!group.empty()) return meant_groups{{group}};
  const auto answer = groups_of_a_member(s);
  if (!answer) return raft::unexpected<failure>(answer.error());
  meant_groups meant{{}, answer->contains("placement")};
  for (const auto& each : answer->at("groups")) {
    if (meant.is_placed && each.contains("app")) continue;
    // A group that is not founded yet will get the members of an older one.
    const bool is_not_founded =
        each.value("term", std::uint64_t{1}) == 0 && has_problem(each, "not_founded");
    if (is_not_founded) continue;
    meant.names.push_back(each.at("name"));
    if (each.contains("app")) meant.shards.insert(meant.names.back());
  }
  meant.shards_follow =
      answer->contains("shards_follow_members") && meant.shards.size() < meant.names.size();
  if (!meant.shards_follow) meant.shards.clear();
  return meant;
}

std::vector<std::string> meant_groups::without_shards() const {
  auto others = names;
  std::erase_if(others, [this](const auto& name) { return shards.contains(name); });
  return others;
}

raft::expected<std::vector<std::string>, failure> groups_meant(session& s,
                                                               const std::string& group) {
  const auto meant = member_groups(s, group);
  if (!meant) return raft::unexpected<failure>(meant.error());
  return meant->names;
}

evidence is_done_already(session& s, const std::string& group, const member_changes& changes,
                         const std::string& transition) {
  const auto shown = best_view(s, group_target(group) + "/members");
  if (!shown || !is_done(*shown, changes, transition)) return evidence::none;
  return shown->at("role") == "leader" ? evidence::certain : evidence::likely;
}

bool may_mean_done(const failure& failed) {
  return failed.code == "unknown_peer" || failed.code == "invalid_argument";
}

outcome check_all_groups(session& s, const member_changes& changes, const std::string& transition) {
  const http_request request{"POST",
                             "/admin/v1/members/check",
                             body_of(changes, transition).dump(),
                             {{"Content-Type", "application/json"}}};
  const auto deadline = clock::now() + s.client.timeout();
  for (;;) {
    const auto answer = send_for_json(s, request);
    if (answer) return {};
    auto failed = answer.error();
    if (failed.code == "not_caught_up") {
      if (clock::now() + pause_between_tries < deadline) {
        std::this_thread::sleep_for(pause_between_tries);
        continue;
      }
      failed.exit_code = exit_unreachable;
    } else if (failed.code != "refused" && failed.code != "invalid_argument") {
      return {};  // any other error recurs with the first group
    }
    failed.message = "no group was changed: " + failed.message;
    return raft::unexpected<failure>(std::move(failed));
  }
}

outcome check_peer_address(const session& s, const std::string& address) {
  for (const auto& endpoint : s.client.endpoints()) {
    const auto http = endpoint.substr(endpoint.starts_with(tls_scheme) ? tls_scheme.size() : 0);
    if (!codec::is_same_address(http, address)) continue;
    const auto node = ask_for_json(s, endpoint, "/admin/v1/node");
    if (!node.contains("id")) continue;
    return raft::unexpected<failure>(
        {exit_usage, address + " is the HTTP address of node " + cell(node.at("id")) +
                         "; pass the peer address that the node has in its --members"});
  }
  return {};
}

std::optional<failure> rejection_of(const session& s, std::uint64_t id) {
  const auto who = "node " + std::to_string(id) + " ";
  std::optional<failure> found;
  for (const auto& endpoint : s.client.endpoints()) {
    const auto shown = ask_for_json(s, endpoint, "/admin/v1/conflicts");
    if (!shown.contains("conflicts")) continue;
    for (const std::string line : shown.at("conflicts")) {
      if (!line.starts_with(who)) continue;
      // The new node's own advice is addressed to the cluster, and must not be passed on.
      if (line.find(codec::rejected_by_peer_mark) == std::string::npos) {
        return failure{exit_refused, (who + "is rejected by the cluster: ").append(line)};
      }
      found = failure{exit_refused, who + "rejects the cluster's nodes; its log has the reason"};
    }
  }
  return found;
}

raft::expected<group_outcome, failure> change_group(session& s, const std::string& group,
                                                    const member_changes& changes,
                                                    const std::string& transition) {
  const http_request request{"POST",
                             group_target(group) + "/members",
                             body_of(changes, transition).dump(),
                             {{"Content-Type", "application/json"}}};
  const auto deadline = clock::now() + s.client.timeout();
  bool is_unsure = false;
  for (;;) {
    const auto seen = is_done_already(s, group, changes, transition);
    if (seen == evidence::certain) {
      return is_unsure ? group_outcome::done : group_outcome::already;
    }
    const auto answer = send_for_json(s, request);
    if (answer) return group_outcome::done;
    auto failed = answer.error();
    // A repeated command must succeed also when the leader is not among the endpoints.
    if ((is_removal(changes) && failed.code == "unknown_peer") ||
        (seen == evidence::likely && may_mean_done(failed))) {
      return is_unsure ? group_outcome::done : group_outcome::already;
    }
    is_unsure = is_unsure || failed.exit_code == exit_outcome_unknown;
    if (!is_worth_another_try(failed)) return raft::unexpected<failure>(failed);
    if (clock::now() + pause_between_tries >= deadline) {
      // A transient error that lasted until the timeout.
      if (failed.exit_code == exit_refused) failed.exit_code = exit_unreachable;
      if (is_unsure) failed.exit_code = exit_outcome_unknown;
      return raft::unexpected<failure>(failed);
    }
    std::this_thread::sleep_for(pause_between_tries);
  }
}

raft::expected<std::set<std::string>, failure> await_shards(session& s,
                                                            const member_changes& changes) {
  std::set<std::string> differing;
  if (!avoid_removed_endpoints(s, changes)) return differing;
  const auto stuck = wait_for_following(s, changes);
  if (!stuck) return raft::unexpected<failure>(stuck.error());
  if (!stuck->empty()) differing.insert(*stuck);  // the listing lacks those that its node lacks
  const auto listing = groups_of_a_member(s);
  if (!listing) return raft::unexpected<failure>(listing.error());
  for (const auto& each : listing->at("groups")) {
    if (!each.contains("app") || is_recorded(each, changes)) continue;
    differing.insert(each.at("name").get<std::string>());
  }
  return differing;
}

std::string address_known_at(const session& s, const std::string& endpoint, std::uint64_t id) {
  const auto node = ask_for_json(s, endpoint, "/admin/v1/node");
  if (!node.contains("members") || node.at("id") == id) return {};
  for (const auto& member : node.at("members")) {
    if (member.at("id") == id) return member.at("address").get<std::string>();
  }
  return {};
}

void await_removal(const session& s, std::uint64_t id, const std::string& group) {
  // An endpoint that is partitioned, or was itself removed, never applies the removal.
  const auto end = clock::now() + removal_timeout;
  for (const auto& endpoint : s.client.endpoints()) {
    while (!has_applied_removal(s, endpoint, id, group)) {
      if (clock::now() >= end) {
        std::cerr
            << "troupectl: warning: " << endpoint << " has not applied the removal of node " << id
            << " after " << removal_timeout.count()
            << " s. If that node is rejected when it comes back with new data, run: troupectl "
               "member replace "
            << id << '\n';
        break;
      }
      std::this_thread::sleep_for(pause_between_tries);
    }
  }
}

}  // namespace troupe::apps
