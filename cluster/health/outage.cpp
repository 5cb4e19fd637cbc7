// The nodes' contacts give a timeline of the *sides*: the sets of nodes that reached each other.
// One side is the cluster, and a node is absent while it is outside of it. A group's pause begins
// with a stretch of the timeline in which its leader's side had no majority of the group's voters,
// and lasts until a replica finds a leader.
#include "cluster/health/outage.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

#include "cluster/health/group_table.hpp"

namespace troupe::health {
namespace {

/// Milliseconds from the present, so the past is negative.
using instant = std::int64_t;
constexpr instant far_future = INT64_MAX / 4;

instant instant_of(const dated_history& history, std::uint64_t time_ms) {
  if (time_ms == groups::contact_not_ended) return far_future;
  return static_cast<instant>(time_ms - history.report.now_ms) - history.age_ms;
}

struct stretch {
  instant start = 0;
  instant end = far_future;

  [[nodiscard]] bool contains(instant time) const { return start <= time && time < end; }
};

std::size_t count_in(const node_set& side, const auto& nodes) {
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes, [&side](node_id id) { return side.contains(id); }));
}

bool holds_majority(const node_set& side, const auto& nodes) {
  return 2 * count_in(side, nodes) > nodes.size();
}

// ---- nodes -------------------------------------------------------------------------------------

struct period {
  instant start = 0;
  std::vector<node_set> sides{};
  node_set cluster{};
};
using timeline = std::vector<period>;

/// A node that was not running, or has forgotten that time, is where the others have reached it.
std::vector<node_set> sides_at(const node_histories& histories, instant time) {
  std::vector<node_set> sides;
  for (const auto& [witness, history] : histories.nodes) {
    node_set reached;
    for (const auto& contact : history.report.contacts) {
      const stretch lasted{instant_of(history, contact.from_ms),
                           instant_of(history, contact.to_ms)};
      if (lasted.contains(time)) reached.insert(contact.node);
    }
    if (!reached.contains(witness)) continue;
    std::erase_if(sides, [&reached](const node_set& side) {
      if (count_in(side, reached) == 0) return false;
      reached.insert(side.begin(), side.end());
      return true;
    });
    sides.push_back(std::move(reached));
  }
  std::ranges::sort(sides);
  return sides;
}

/// The cluster is the side that keeps most of its nodes. The largest side would not do: nodes that
/// return together may reach each other a moment before they reach those that stayed.
timeline timeline_of(const node_histories& histories) {
  std::set<instant> changes;
  for (const auto& [witness, history] : histories.nodes) {
    for (const auto& contact : history.report.contacts) {
      changes.insert({instant_of(history, contact.from_ms), instant_of(history, contact.to_ms)});
    }
  }
  changes.erase(far_future);
  timeline periods;
  period last;
  for (const auto time : changes) {
    auto sides = sides_at(histories, time);
    if (sides.empty() || sides == last.sides) continue;
    auto cluster = *std::ranges::max_element(sides, {}, [&last](const node_set& side) {
      return std::pair(count_in(side, last.cluster), side.size());
    });
    last = {time, std::move(sides), std::move(cluster)};
    periods.push_back(last);
  }
  return periods;
}

std::map<node_id, stretch> last_absences(const timeline& periods) {
  std::map<node_id, stretch> absences;
  for (std::size_t i = 1; i < periods.size(); ++i) {
    const auto& now = periods[i];
    for (const auto id : periods[i - 1].cluster) {
      if (!now.cluster.contains(id)) absences[id] = {now.start};
    }
    for (auto& [id, absence] : absences) {
      if (now.cluster.contains(id)) absence.end = std::min(absence.end, now.start);
    }
  }
  return absences;
}

std::vector<absent_node> absent_nodes(const timeline& periods, const node_set& members,
                                      const node_set& reachable) {
  const auto absences = last_absences(periods);
  instant last_loss = -far_future;
  for (const auto& [id, absence] : absences) last_loss = std::max(last_loss, absence.start);

  std::vector<absent_node> nodes;
  for (const auto id : members) {
    if (!reachable.contains(id) && !absences.contains(id)) nodes.push_back({id});
  }
  for (const auto& [id, absence] : absences) {
    const bool has_returned = absence.end != far_future;
    if (!members.contains(id)) {
      // Its absence never ends, so it would be a part of every later outage.
      if (has_returned || absence.start != last_loss || -last_loss > outage_shown_ms) continue;
      nodes.push_back({id, absence_state::removed, -absence.start});
    } else if (!has_returned) {
      nodes.push_back({id, absence_state::unreachable, -absence.start});
    } else if (absence.contains(last_loss) && -absence.end <= outage_shown_ms) {
      nodes.push_back({id, absence_state::back, -absence.start, absence.end - absence.start});
    }
  }
  std::ranges::sort(nodes, {}, &absent_node::id);
  return nodes;
}

// ---- groups ------------------------------------------------------------------------------------

/// A leader_change, as one replica has seen it.
struct seen_change {
  const groups::leader_change* change = nullptr;
  bool is_by_leader = false;
  stretch lasted{};

  [[nodiscard]] bool is_return() const {
    return change->arrival == groups::leader_arrival::returned;
  }
};
using changes_by_term = std::map<raft::term, std::vector<seen_change>>;

std::map<std::string_view, changes_by_term> changes_by_group(const node_histories& histories) {
  std::map<std::string_view, changes_by_term> all;
  for (const auto& [witness, history] : histories.nodes) {
    for (const auto& change : history.report.changes) {
      const auto lost = change.from.is_none() ? -far_future : instant_of(history, change.lost_ms);
      all[change.group][change.term].push_back(
          {&change, change.to == witness, {lost, instant_of(history, change.found_ms)}});
    }
  }
  return all;
}

/// The election of one term. A replica that was absent measures its own absence, so the winner
/// counts, or else the first replica that learned of it. One that has restarted does not know the
/// former leader, but the next one may.
std::optional<seen_change> election_among(std::vector<seen_change> seen) {
  std::erase_if(seen, [](const seen_change& each) { return each.is_return(); });
  if (seen.empty()) return std::nullopt;
  std::ranges::sort(seen, {}, [](const seen_change& each) {
    return std::pair(!each.is_by_leader, each.lasted.end);
  });
  const auto informed = std::ranges::find_if(
      seen, [](const seen_change& each) { return !each.change->from.is_none(); });
  auto election = informed == seen.end() ? seen.front() : *informed;
  election.lasted.end = seen.front().lasted.end;
  return election;
}

/// The changes that may have ended a pause, newest first.
std::vector<seen_change> ends_of_pauses(const changes_by_term& terms) {
  std::vector<seen_change> ends;
  instant deposed = far_future;
  for (const auto& [term, seen] : std::views::reverse(terms)) {
    for (const auto& each : seen) {
      if (each.is_return() && each.lasted.end < deposed) ends.push_back(each);
    }
    const auto election = election_among(seen);
    if (!election) continue;
    deposed = election->lasted.end;
    if (election->change->arrival == groups::leader_arrival::elected) ends.push_back(*election);
  }
  std::ranges::stable_sort(ends, {}, [](const seen_change& each) { return -each.lasted.end; });
  return ends;
}

/// The stretch that explains the change: the former leader, or any node if that is unknown, had no
/// majority on its side. Of several, the nearest, and then the last.
std::optional<stretch> cause_of(const seen_change& seen, const timeline& periods,
                                instant tolerance) {
  const auto& change = *seen.change;
  const auto could_lead = [&change](const period& then) {
    return std::ranges::any_of(then.sides, [&change](const node_set& side) {
      return (change.from.is_none() || side.contains(change.from)) &&
             holds_majority(side, change.voters);
    });
  };
  std::optional<stretch> cause;
  auto nearest = tolerance;
  for (auto at = periods.begin(); at != periods.end();) {
    const auto first = std::find_if_not(at, periods.end(), could_lead);
    if (first == periods.end()) break;
    at = std::find_if(first, periods.end(), could_lead);
    const stretch without{first->start, at == periods.end() ? far_future : at->start};
    const auto distance =
        std::max({instant{0}, without.start - seen.lasted.end, seen.lasted.start - without.end});
    if (distance > nearest) continue;
    nearest = distance;
    cause = without;
  }
  // A leader that still has no majority has ended no pause.
  if (cause && seen.is_return() && cause->end > seen.lasted.end + tolerance) return std::nullopt;
  return cause;
}

/// None if the cause is older than the timeline.
std::optional<std::int64_t> length_of_pause(const seen_change& seen, const stretch& cause,
                                            const timeline& periods, instant tolerance) {
  if (cause.start == periods.front().start) return std::nullopt;
  if (seen.is_return()) return cause.end - cause.start;
  // The replica's own start is on the same clock as the end, so every request gets the same figure.
  // A later one would omit the time in which a leader without a majority still sent messages.
  const stretch near_cause{cause.start - tolerance, cause.start};
  const auto start = near_cause.contains(seen.lasted.start) ? seen.lasted.start : cause.start;
  return std::max<instant>(seen.lasted.end - start, 0);
}

/// Of one group, newest first: the pauses whose cause includes the loss of one of `nodes`.
std::vector<paused_group> ended_pauses(const changes_by_term& terms, const timeline& periods,
                                       const std::vector<absent_node>& nodes, instant tolerance) {
  std::vector<paused_group> pauses;
  for (const auto& seen : ends_of_pauses(terms)) {
    const auto cause = cause_of(seen, periods, tolerance);
    if (!cause) continue;
    const auto is_part_of_cause = [without = *cause](const absent_node& node) {
      return node.lost_ms_ago && without.contains(-*node.lost_ms_ago);
    };
    if (std::ranges::none_of(nodes, is_part_of_cause)) continue;
    pauses.push_back({seen.change->group, true, seen.change->to, seen.change->term,
                      length_of_pause(seen, *cause, periods, tolerance)});
  }
  return pauses;
}

/// Whether the nodes that stayed remember all changes of leader since the first loss.
bool remembers_all(const outage& found, const timeline& periods, const node_histories& histories) {
  instant first_loss = far_future;
  for (const auto& node : found.nodes) {
    if (node.lost_ms_ago) first_loss = std::min(first_loss, -*node.lost_ms_ago);
  }
  const auto then = std::ranges::find(periods, first_loss, &period::start);
  if (then == periods.end()) return false;
  return std::ranges::all_of(found.reachable, [&](node_id id) {
    const auto* history = lookup(histories.nodes, id);
    if (history == nullptr) return false;
    const bool has_stayed =
        then->cluster.contains(id) && std::ranges::count(found.nodes, id, &absent_node::id) == 0;
    return !has_stayed || instant_of(*history, history->report.changes_since_ms) <= first_loss;
  });
}

void add_paused_groups(outage& found, const std::vector<group_row>& rows, const timeline& periods,
                       const node_histories& histories) {
  const auto changes = changes_by_group(histories);
  bool is_longest_known = found.is_complete;
  for (const auto& row : rows) {
    const auto* terms = lookup(changes, row.name);
    const auto pauses = terms == nullptr
                            ? std::vector<paused_group>()
                            : ended_pauses(*terms, periods, found.nodes, histories.tolerance_ms);
    for (const auto& each : pauses) {
      is_longest_known = is_longest_known && each.paused_ms.has_value();
      found.longest_pause_ms = std::max(found.longest_pause_ms, each.paused_ms);
    }
    const bool has_quorum = row.voters.empty() || holds_majority(found.reachable, row.voters);
    const bool is_leader_absent = !row.leader.is_none() && !found.reachable.contains(row.leader);
    if (!has_quorum || row.is_leaderless || is_leader_absent) {
      found.groups.push_back({row.name, has_quorum});
      is_longest_known = false;
    } else if (!pauses.empty()) {
      found.groups.push_back(pauses.front());
    }
  }
  if (!is_longest_known) found.longest_pause_ms.reset();
  std::ranges::stable_sort(found.groups, {}, [](const paused_group& group) {
    return std::pair(!group.leader.is_none(), -group.paused_ms.value_or(far_future));
  });
}

/// A node that is down cannot confirm that it has deleted a replica. So the directory lists it as
/// retiring in each group that has replaced it.
void count_rebuilt_replicas(outage& found, const std::vector<group_row>& rows,
                            const placement_summary& directory) {
  node_set lost;
  for (const auto& node : found.nodes) {
    if (node.state == absence_state::unreachable) lost.insert(node.id);
  }
  for (const auto& row : rows) {
    if (row.app.empty()) continue;
    found.replicas_left += count_in(lost, row.voters);
    const auto* placed = lookup(directory.groups, row.name);
    if (placed != nullptr) found.replicas_rebuilt += count_in(lost, placed->retiring);
  }
}

}  // namespace

outage find_outage(const survey& seen, const node_histories& histories) {
  const cluster_picture cluster(seen);
  const auto rows = group_table(cluster);
  // Not the nodes' addresses, which include those that are merely listed in --members.
  node_set members;
  for (const auto& [id, node] : cluster.placement().nodes) members.insert(id);
  for (const auto& row : rows) {
    members.insert(row.voters.begin(), row.voters.end());
    if (!row.leader.is_none()) members.insert(row.leader);
  }

  const auto periods = timeline_of(histories);
  outage found;
  for (const auto id : members) {
    const bool is_reached = periods.empty() ? cluster.state_of(id) == node_state::up
                                            : periods.back().cluster.contains(id);
    if (is_reached) found.reachable.insert(id);
  }
  found.has_majority = holds_majority(found.reachable, members);
  found.nodes = absent_nodes(periods, members, found.reachable);
  found.is_complete = remembers_all(found, periods, histories);
  add_paused_groups(found, rows, periods, histories);
  count_rebuilt_replicas(found, rows, cluster.placement());
  return found;
}

}  // namespace troupe::health
