#include "groups/replicas/assessment.hpp"

#include <algorithm>
#include <optional>

#include "groups/replicas/problems.hpp"
#include "raft/quorum.hpp"

namespace troupe::groups {
namespace {

using codec::checkpoint;
using codec::replica_report;
using codec::replica_state;

/// Calls visit(of `a`, of `b`) for each index at which both have a checkpoint, in ascending order.
template <class Visit>
void each_common_checkpoint(const replica_report& a, const replica_report& b, const Visit& visit) {
  if (a.last_skipped != b.last_skipped) return;
  auto theirs = b.checkpoints.begin();
  for (const auto& ours : a.checkpoints) {
    while (theirs != b.checkpoints.end() && theirs->index < ours.index) ++theirs;
    if (theirs != b.checkpoints.end() && theirs->index == ours.index) visit(ours, *theirs);
  }
}

struct pair_comparison {
  raft::log_index last_equal{};
  raft::log_index first_different{};
};

pair_comparison compare_pair(const replica_report& a, const replica_report& b) {
  pair_comparison found;
  each_common_checkpoint(a, b, [&](const checkpoint& ours, const checkpoint& theirs) {
    if (ours.writes == theirs.writes) {
      found.last_equal = ours.index;
    } else if (found.first_different.is_none()) {
      found.first_different = ours.index;
    }
  });
  return found;
}

bool is_majority(const std::vector<raft::node_id>& nodes, const raft::configuration& members) {
  raft::votes yes;
  for (const auto node : nodes) yes.record(node, true);
  return yes.result(members) == raft::vote_result::won;
}

bool is_superseded_in(const replica_set& all, const replica_report& r) {
  return std::ranges::any_of(all.replicas, [&r](const reported_replica& other) {
    const auto kept_at = other.report->kept_at;
    return other.report != &r && kept_at > r.rebuilt_at && kept_at >= r.kept_at;
  });
}

/// A replica that is about to be rebuilt has no say.
std::vector<reported_replica> witnesses_in(const replica_set& all) {
  auto found = all.replicas;
  std::erase_if(found, [&all](const reported_replica& each) {
    const auto state = each.report->state;
    return state == replica_state::loading || state == replica_state::diverged ||
           state == replica_state::applied_skipped || is_superseded_in(all, *each.report);
  });
  return found;
}

bool can_replace(const replica_report& source, const replica_report& faulty) {
  return source.state == replica_state::healthy && source.applied >= faulty.needs;
}

bool can_rebuild(const replica_report& source, const replica_report& faulty) {
  if (!can_replace(source, faulty)) return false;
  if (faulty.state == replica_state::unsupported_version) {
    // It cannot apply old commands, but could continue from a state that is past them.
    return faulty.needs > faulty.applied && source.version_active >= faulty.version_lowest &&
           source.version_active <= faulty.version_highest;
  }
  return faulty.state == replica_state::diverged || faulty.state == replica_state::applied_skipped;
}

std::uint32_t version_to_activate(const replica_set& all, std::uint32_t pinned) {
  if (!all.app_version && all.replicas.size() != all.members.members().size()) return 0;
  auto version = std::min(pinned != 0 ? pinned : UINT32_MAX, all.app_version.value_or(UINT32_MAX));
  for (const auto& each : all.replicas) version = std::min(version, each.report->version_highest);
  return version > all.own().version_active ? version : 0;
}

}  // namespace

digest_result compare_digests(const replica_set& all, raft::log_index open_at) {
  const auto witnesses = witnesses_in(all);
  digest_result found{.at = open_at};
  for (const auto& [node, report] : witnesses) {
    const auto at = compare_pair(all.own(), *report).first_different;
    if (at.is_none()) continue;
    found.differing.push_back(node);
    found.at = std::max(found.at, at);
  }
  const auto has_majority = [&](const reported_replica& candidate) {
    std::vector<raft::node_id> agreeing;
    for (const auto& [node, report] : witnesses) {
      const auto pair = compare_pair(*candidate.report, *report);
      const bool agrees = pair.first_different.is_none() && pair.last_equal >= found.at;
      if (node == candidate.node || agrees) agreeing.push_back(node);
    }
    return is_majority(agreeing, all.members);
  };
  if (found.at.is_none() || has_majority(all.replicas.front())) return found;
  const bool is_outvoted = std::ranges::any_of(witnesses, [&](const reported_replica& other) {
    return std::ranges::count(found.differing, other.node) > 0 && has_majority(other);
  });
  found.outcome = is_outvoted ? digest_outcome::outvoted : digest_outcome::open;
  return found;
}

raft::log_index replies_differ_at(const replica_set& all) {
  raft::log_index found;
  for (const auto& other : all.replicas) {
    std::optional<std::uint64_t> offset;  // between the two sums, which began at different entries
    each_common_checkpoint(all.own(), *other.report,
                           [&](const checkpoint& ours, const checkpoint& theirs) {
                             const auto now = ours.replies - theirs.replies;
                             if (offset && now != *offset && ours.writes == theirs.writes) {
                               found = std::max(found, ours.index);
                             }
                             offset = now;
                           });
  }
  return found;
}

bool is_superseded(const replica_set& all) {
  return is_superseded_in(all, all.own());
}

bool is_keep_finished(const replica_set& all) {
  const auto kept_at = all.own().kept_at;
  return !kept_at.is_none() && all.replicas.size() == all.members.members().size() &&
         std::all_of(all.replicas.begin() + 1, all.replicas.end(),
                     [kept_at](const auto& other) { return other.report->rebuilt_at >= kept_at; });
}

std::vector<raft::node_id> replicas_to_rebuild(const replica_set& all) {
  const auto sources = witnesses_in(all);
  std::vector<raft::node_id> found;
  for (const auto& faulty : all.replicas) {
    raft::node_id lowest;
    for (const auto& [node, report] : sources) {
      if (can_rebuild(*report, *faulty.report) && (lowest.is_none() || node < lowest)) {
        lowest = node;
      }
    }
    if (lowest == all.replicas.front().node) found.push_back(faulty.node);
  }
  return found;
}

actors::peer_advice advise(const replica_set& all, std::uint32_t pinned) {
  actors::peer_advice advice{.version_to_activate = version_to_activate(all, pinned)};
  std::vector<raft::node_id> able;
  for (const auto& [node, report] : all.replicas) {
    if (report->state == replica_state::suspended) {
      advice.suspended.insert({report->needs, report->needs_term});
    }
    if (can_replace(*report, all.own())) able.push_back(node);
  }
  if (all.own().state == replica_state::healthy) return advice;
  for (const auto& [node, report] : all.replicas) {
    if (is_out_of_service(report->state)) advice.out_of_service.insert(node);
    if (report->state == replica_state::healthy && !report->last_skipped.is_none()) {
      advice.skipped.insert(report->last_skipped);
    }
  }
  advice.is_majority_healthy = is_majority(able, all.members);
  const auto voter = std::ranges::find_if(able, [&](auto n) { return all.members.is_voter(n); });
  if (voter != able.end()) advice.successor = *voter;
  return advice;
}

}  // namespace troupe::groups
