#include "groups/member/staged_change.hpp"

#include <algorithm>

namespace troupe::groups {
namespace {

using raft::change_kind;

/// Only a node that is being added has an address.
bool is_new_voter(const codec::wanted_change& c, const raft::configuration& now) {
  return c.kind == change_kind::add_voter && !c.address.empty() && !now.is_voter(c.id);
}

bool takes_vote(const codec::wanted_change& c, const raft::configuration& now) {
  return (c.kind == change_kind::remove || c.kind == change_kind::add_learner) &&
         now.is_voter(c.id);
}

/// Adds the new nodes that are not members yet, as learners.
codec::membership_request first_step(const codec::membership_request& asked,
                                     const raft::configuration& now) {
  codec::membership_request first;
  for (const auto& c : asked.changes) {
    if (!is_new_voter(c, now) || now.contains(c.id)) continue;
    first.changes.push_back({change_kind::add_learner, c.id, c.address});
  }
  return first;
}

}  // namespace

staged_change staged(const codec::membership_request& asked, const raft::configuration& now,
                     const std::vector<raft::node_id>& to_vote) {
  const auto& changes = asked.changes;
  const bool takes_votes = std::any_of(changes.begin(), changes.end(),
                                       [&](const auto& c) { return takes_vote(c, now); });
  if (takes_votes) {
    auto first = first_step(asked, now);
    if (!first.changes.empty()) return {std::move(first), to_vote, true};
  }
  staged_change all{asked, to_vote, false};
  for (auto& c : all.first.changes) {
    if (c.kind == change_kind::update) continue;
    std::erase(all.to_vote, c.id);
    if (takes_votes || !is_new_voter(c, now)) continue;
    all.to_vote.push_back(c.id);
    c.kind = now.contains(c.id) ? change_kind::update : change_kind::add_learner;
  }
  return all;
}

error misfit_of(const codec::wanted_change& change, const raft::configuration& now,
                const std::string& group) {
  const auto node = "node " + to_string(change.id);
  if (change.address.empty() && !now.contains(change.id)) {
    return {error_code::unknown_peer, node + " is not a member of group '" + group + "'", {}};
  }
  const bool adds_learner = change.kind == change_kind::add_learner && !change.address.empty();
  if (adds_learner && now.is_voter(change.id)) {
    return {error_code::invalid_argument,
            "changes: " + node + " is already a voter of group '" + group +
                "'; use demote to make it a learner",
            {}};
  }
  return {};
}

}  // namespace troupe::groups
