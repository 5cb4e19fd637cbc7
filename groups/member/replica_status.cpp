#include "groups/member/replica_status.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "actors/kind_counts.hpp"
#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "codec/status_texts.hpp"
#include "groups/replicas/problems.hpp"

namespace troupe::groups {
namespace {

std::vector<actors::queue_fill> queues_of(const raft::core_status& core, const group_entry& entry,
                                          const node_facts& facts) {
  std::uint32_t appends = 0;
  std::uint64_t append_bytes = 0;
  for (const auto& follower : core.progress) {
    appends = std::max(appends, follower.in_flight);
    append_bytes = std::max(append_bytes, follower.in_flight_bytes);
  }
  return {
      {"group_requests", entry.waiting(), facts.requests_max},
      {"group_request_bytes", entry.waiting_bytes(), facts.request_bytes_max},
      {"uncommitted_bytes", core.uncommitted_bytes, facts.core.uncommitted_bytes_max},
      {"follower_appends", appends, facts.core.append_requests_in_flight_max},
      {"follower_append_bytes", append_bytes, facts.core.append_bytes_in_flight_max},
      {"unapplied_bytes", core.unapplied_bytes, facts.core.unapplied_bytes_max},
  };
}

}  // namespace

// ---- status and readiness ----------------------------------------------------------------------

group_status replica_status::describe(clock::time_point now) const {
  const auto& facts = replica_.facts();
  const auto& spec = replica_.spec;
  count_led_entries();
  group_status s;
  s.name = spec.name;
  s.id = spec.id;
  s.app = spec.app;
  s.is_of_kind = spec.is_of_kind;
  // A replica that waits for its founding is not restarting, and has a status to show.
  s.available = replica_.core || !facts.nodes->founding_of(spec.id).start;
  s.core.self = facts.self;
  if (membership_.is_fenced()) {
    s.problems.push_back({problem_kind::conflict, why_fenced(facts.self, membership_.fenced_by())});
  } else if (auto problem = agreement_.problem()) {
    s.problems.push_back(std::move(*problem));
  }
  if (replica_.monitor) describe_processor(*replica_.monitor, s);
  if (!replica_.core) return s;

  s.core = replica_.core->status();
  s.core.applied = std::min(s.core.applied, replica_.applied);  // see member::applied
  s.level = agreement_.level();
  s.apply_longest = apply_times_.longest(now);
  s.leader_address = facts.address_of(s.core.soft.leader);
  s.leaderless = leadership_.time_without(now);
  s.pending_proposals_max = facts.requests_max;
  if (const auto entry = replica_.node.groups->find(spec.id)) {
    s.pending_proposals = entry->waiting();
    describe_difference(*entry, s);
    s.queues = queues_of(s.core, *entry, facts);
  }
  return s;
}

void replica_status::count_led_entries() const {
  if (!counted_ || replica_.applied <= *counted_) return;
  // Only a leap (raft/rescue.hpp) covers this many indexes, and it would swamp the kind's counter.
  constexpr std::uint64_t leap_min = std::uint64_t{1} << 32U;
  const auto count = distance(*std::exchange(counted_, replica_.applied), replica_.applied);
  if (count < leap_min) actors::add_to_kind(replica_.spec.app, {.committed = count});
}

std::string replica_status::why_not_loaded(const founding_status& founding) const {
  const auto& name = replica_.spec.name;
  if (!founding.start) {
    // The list starts with "node", which completes codec::waits_for_node_mark.
    const auto nodes = replica_.facts().nodes->founding_waits_for();
    return name + (nodes.empty() ? std::string(codec::no_leader_mark) : ": waits for " + nodes);
  }
  const auto entry = replica_.node.groups->find(replica_.spec.id);
  const auto why = entry ? held_up(*entry) : std::string{};
  return why.empty() ? name + ": loading" : why;
}

std::string replica_status::not_ready() const {
  const auto& nodes = *replica_.facts().nodes;
  const auto& spec = replica_.spec;
  if (const auto rescuer = nodes.fenced_by(); !rescuer.is_none()) {
    return spec.name + ": given up by a rescue on node " + to_string(rescuer);
  }
  // During a rolling upgrade that adds a processor, its group must not hold up the next node.
  const auto founding = nodes.founding_of(spec.id);
  if (spec.is_stand_in || !founding.without_processor.empty()) return {};
  if (!replica_.core) return why_not_loaded(founding);

  const auto& core = *replica_.core;
  const auto marked = [&spec](std::string_view mark) { return spec.name + std::string(mark); };
  if (const auto& conflict = core.conflict()) return spec.name + ": " + raft::describe(*conflict);
  if (membership_.status() == standing::removed) return marked(codec::removed_mark);
  if (membership_.status() == standing::waits) return marked(codec::waits_to_be_added_mark);
  if (const auto entry = replica_.node.groups->find(spec.id)) {
    if (auto why = held_up(*entry); !why.empty()) return why;
  }
  if (core.soft().leader.is_none()) {
    if (const auto& why = agreement_.why_blocked(); !why.empty()) return spec.name + ": " + why;
    if (!core.is_copy()) return marked(codec::no_leader_mark);
    return spec.name + ' ' + std::string(codec::copy_without_leader_mark);
  }
  const auto& monitor = *replica_.monitor;
  if (monitor.state() > codec::replica_state::loading) return readiness_reason(monitor);
  // Other nodes serve the queries of a shard that falls behind later.
  const bool is_behind = read_lag_.is_behind() && !spec.is_shard();
  if (!reads_.has_caught_up(replica_.applied) || core.is_copy() || is_behind) {
    return spec.name + ": catching up";
  }
  const auto why = spec.gate ? spec.gate->not_ready() : std::string{};
  return why.empty() ? why : spec.name + ": " + why;
}

// ---- log messages ------------------------------------------------------------------------------

void replica_status::log(const story_line& line) const {
  if (line.is_warning) return actors::log_warning("group {}: {}", replica_.spec.name, line.text);
  actors::log_as(replica_.spec.routine(), "group {}: {}", replica_.spec.name, line.text);
}

void replica_status::started(clock::time_point now) {
  leadership_.changed(replica_.core->soft(), false, false, now);  // without a leader from now on
  began_with_log_ = !replica_.core->status().last.is_none();
}

void replica_status::note_leader(leader_change change) const {
  const auto& spec = replica_.spec;
  const bool leads = change.to == replica_.facts().self;
  const bool is_first = change.from.is_none();
  // The first leader of a kind's group is part of its creation.
  if (leads && (!is_first || !spec.is_of_kind)) {
    const auto pause_ms = is_first ? 0 : change.found_ms - change.lost_ms;
    actors::note_event(actors::event_kind::election, is_first ? "" : to_string(change.from),
                       spec.name, std::chrono::milliseconds(static_cast<std::int64_t>(pause_ms)));
  }
  // The first leader that a follower finds may have led all along, and a new group has lost none.
  if (is_first && (!leads || !began_with_log_)) return;
  change.group = spec.name;
  change.id = spec.id;
  change.voters = replica_.core->peers().voters;
  replica_.node.history->note(std::move(change));
}

void replica_status::role_changed(const raft::soft_state& soft, bool is_last_leader_gone,
                                  clock::time_point now) {
  const bool votes = replica_.core->peers().is_voter(replica_.facts().self);
  if (const auto line = leadership_.changed(soft, votes, is_last_leader_gone, now)) log(*line);
  auto change = pause_.changed(soft, *replica_.node.history, now);
  if (change) note_leader(*std::move(change));
  count_led_entries();
  counted_.reset();
  if (soft.role == raft::role::leader) {
    if (replica_.spec.is_of_kind) counted_ = replica_.core->commit();
    return;
  }
  lag_.forget();
  if (soft.leader.is_none()) return;
  actors::log_debug("group {}: node {} leads in term {}", replica_.spec.name,
                    to_string(soft.leader), to_string(soft.term));
}

void replica_status::log_delays(clock::time_point now) {
  const auto& core = *replica_.core;
  if (replica_.leads()) {
    if (!lag_.is_due(now)) return;
    const auto known = core.status();
    if (known.transferee.is_none()) leadership_.hands_over(false);
    for (const auto& line : lag_.look(known, now)) log(line);
    return;
  }
  if (!core.soft().leader.is_none() || !leadership_.is_long_without(now)) return;
  // A node that waits to be added has logged that instead.
  if (!membership_.is_member() || membership_.joining_until()) return;
  const auto& facts = replica_.facts();
  std::vector<raft::node_id> unreachable;
  for (const auto node : core.peers().members()) {
    const bool counts = core.peers().is_voter(node) && node != facts.self;
    if (counts && !facts.nodes->is_connected(node)) unreachable.push_back(node);
  }
  log(leadership_.still_without(core.peers(), unreachable, now));
  if (core.is_copy()) actors::log_error("{}", refusal_of_copy(agreement_.origin()));
}

void replica_status::log_disk_transfer(raft::node_id successor, clock::time_point now) {
  const auto& node = replica_.node;
  auto why = "log write stalled for " +
             std::to_string(node.writing->under_way(now) / std::chrono::milliseconds{1}) + " ms";
  if (node.room->is_failing(now)) why = "the disk does not complete writes";
  if (node.room->is_short()) why = "the disk is full";
  actors::log_warning("group {}: {}; transferring leadership to node {}", replica_.spec.name, why,
                      to_string(successor));
  transfer_started();
}

void replica_status::log_conflict() const {
  actors::log_critical(
      "group {}: {}. The replica has stopped and keeps its data. To return a whole cluster to "
      "earlier data, use troupectl restore",
      replica_.spec.name, raft::describe(*replica_.core->conflict()));
}

}  // namespace troupe::groups
