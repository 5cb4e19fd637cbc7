#include "tests/simulation/plan.hpp"

#include <initializer_list>

#include "tests/simulation/chance.hpp"
#include "tests/simulation/replicated_state.hpp"

namespace troupe::simulation {

namespace {

constexpr fault network_faults[] = {fault::loss,      fault::duplication,    fault::reorder,
                                    fault::delay,     fault::corruption,     fault::one_way_cut,
                                    fault::partition, fault::isolated_leader};
constexpr fault node_faults[] = {fault::crash,          fault::storage_crash, fault::torn_write,
                                 fault::unsynced_state, fault::slow_disk,     fault::failed_sync,
                                 fault::full_disk,      fault::clock_jump,    fault::clock_drift,
                                 fault::pause,          fault::slow_processor};
constexpr fault other_faults[] = {
    fault::broken_transfer, fault::membership, fault::leader_removal, fault::transfer,
    fault::refusal,         fault::wipe,       fault::impostor,       fault::stray_request};

/// The last four are drawn by themselves.
constexpr std::size_t others_count = fault_count - 4;
static_assert(static_cast<std::size_t>(fault::time_of_day) == others_count);
static_assert(static_cast<std::size_t>(fault::old_copy) == others_count + 1);
static_assert(static_cast<std::size_t>(fault::copied_node) == others_count + 2);
static_assert(static_cast<std::size_t>(fault::deletion) == others_count + 3);

template <std::size_t N>
void choose(chance& c, const fault (&from)[N], std::uint32_t per_mille, fault_set& to) {
  for (const fault f : from) {
    if (c.per_mille(per_mille)) {
      to.add(f);
    }
  }
}

fault_set choose_faults(chance& c) {
  fault_set chosen;
  const std::uint32_t weights[] = {150, 400, 600, 850};
  if (c.one_in(4)) {
    // Few kinds: the group gets further between them.
    for (auto count = c.between(1, 4); count > 0; --count) {
      chosen.add(static_cast<fault>(c.below(others_count)));
    }
    return chosen;
  }
  choose(c, network_faults, weights[c.below(4)], chosen);
  choose(c, node_faults, weights[c.below(4)], chosen);
  choose(c, other_faults, weights[1 + c.below(3)], chosen);
  return chosen;
}

void tune_core(chance& c, plan& p) {
  auto& o = p.core;
  o.seed = c.draw();
  o.election_timeout_ticks = c.between(8, 16);
  o.heartbeat_ticks = c.between(1, 3);
  o.pre_vote = !c.one_in(4);
  o.check_quorum = !c.one_in(5);
  o.asks_what_is_committed = !c.one_in(3);
  p.leases = c.one_in(3);
  if (p.leases) {
    o.reads = raft::read_policy::lease;
    o.check_quorum = true;
  }
  const std::uint64_t sizes[] = {60, 200, 600, 1U << 20U};
  o.append_bytes_max = sizes[c.below(4)];
  o.append_requests_in_flight_max = c.one_in(3) ? c.between(1, 4) : c.between(5, 256);
  o.append_bytes_in_flight_max = c.one_in(4) ? 400 : 1U << 20U;
  o.cached_bytes_max = sizes[c.below(4)];
  o.spare_bytes_max = o.cached_bytes_max / 4;
  o.apply_bytes_max = sizes[c.below(4)];
  o.unapplied_bytes_max = sizes[c.below(4)];
  o.uncommitted_bytes_max = c.one_in(4) ? 600 : 1U << 20U;
  o.pending_reads_max = 16;
  o.quiesce_after_ticks = c.one_in(3) ? c.between(3, 40) : 0;
  o.commit_notice_ticks = c.one_in(2) ? c.between(1, 3) : 0;
  o.promotion_lag_max = c.one_in(2) ? c.below(10) : 1024;
  p.has_priorities = c.one_in(5);
}

void set_rates(chance& c, plan& p) {
  p.loss_per_mille = c.between(5, 150);
  p.duplicate_per_mille = c.between(5, 100);
  p.reorder_per_mille = c.between(20, 400);
  p.delay_per_mille = c.between(5, 100);
  p.corrupt_per_mille = c.between(2, 30);
  p.storage_crash_per_myriad = c.between(3, 40);
  p.stray_per_mille = c.between(10, 200);
  p.refusal_per_mille = c.between(10, 100);
  p.keys = c.between(1, 4);
  p.think_units = c.one_in(2) ? c.between(1, 30) : c.between(30, 300);
  p.patience_units = c.one_in(2) ? c.between(150, 400) : c.between(400, 1500);
  p.sync_units = c.between(1, 60);
  p.travel_units = c.between(2, 40);
  p.apply_units = c.between(1, 40);
  p.strike_units = 300U << c.below(7);
  p.flush_units = c.between(300, 6000);
  p.administer_units = c.one_in(2) ? c.between(50, 500) : c.between(500, 5000);
  p.keep_entries = c.one_in(2) ? c.below(4) : c.between(4, 60);
  p.chunks_per_snapshot = c.between(1, 12);
}

/// What is not on does not happen.
void drop_rates(plan& p) {
  const auto drop = [&p](fault f, std::uint32_t& rate) { rate = p.faults.has(f) ? rate : 0; };
  drop(fault::loss, p.loss_per_mille);
  drop(fault::duplication, p.duplicate_per_mille);
  drop(fault::reorder, p.reorder_per_mille);
  drop(fault::delay, p.delay_per_mille);
  drop(fault::corruption, p.corrupt_per_mille);
  drop(fault::storage_crash, p.storage_crash_per_myriad);
  drop(fault::stray_request, p.stray_per_mille);
  drop(fault::refusal, p.refusal_per_mille);
}

// ---- regimes --------------------------------------------------------------------------------
// What goes wrong only when several things meet within a few ticks is rare under chance alone. In
// part of the seeds the frame is set so that they do; chance has the rest.

void only(plan& p, std::initializer_list<fault> kinds) {
  p.faults.clear();
  for (const fault f : kinds) {
    p.faults.add(f);
  }
}

/// Short ways, busy clients on one key, trouble all the time.
void make_tight(chance& c, plan& p) {
  p.groups = 1;
  p.spares = 0;
  p.voters = 3;
  p.clients_per_group = client_count_max;
  p.keys = 1;
  p.think_units = c.between(1, 20);
  p.patience_units = c.between(60, 200);
  p.travel_units = c.between(2, 8);
  p.sync_units = c.between(1, 6);
  p.apply_units = c.between(1, 4);
  p.strike_units = c.between(300, 1200);
  p.door_units = 0;
  p.batches_inputs = false;
  p.has_priorities = false;
  p.is_ambushed = true;
  auto& o = p.core;
  o.append_bytes_max = o.append_bytes_in_flight_max = o.uncommitted_bytes_max = 1U << 20U;
  o.unapplied_bytes_max = o.apply_bytes_max = 1U << 20U;
  o.append_requests_in_flight_max = 64;
  o.quiesce_after_ticks = 0;
}

/// Leaders that are cut off or hand over while their lease lasts.
void regime_of_leases(chance& c, plan& p) {
  make_tight(c, p);
  p.leases = true;
  p.core.reads = raft::read_policy::lease;
  p.core.check_quorum = true;
  p.read_per_mille = c.one_in(2) ? 333 : 980;
  p.has_blackouts = c.one_in(2);
  only(p, {fault::isolated_leader, fault::one_way_cut, fault::transfer, fault::crash});
}

/// One change of members after the other, by leaders that do not stay.
void regime_of_changes(chance& c, plan& p) {
  make_tight(c, p);
  p.voters = c.one_in(2) ? 3 : 5;
  p.spares = 2;
  p.clients_per_group = 2;
  p.administer_units = c.between(30, 300);
  p.single_changes = true;
  p.has_priorities = c.one_in(3);
  p.core.pre_vote = c.one_in(2);
  p.core.check_quorum = p.leases || c.one_in(2);
  only(p, {fault::isolated_leader, fault::partition, fault::crash, fault::membership});
}

/// Logs that are truncated while writes of them are under way.
void regime_of_slow_disks(chance& c, plan& p) {
  make_tight(c, p);
  p.sync_units = c.between(100, 600);
  p.strike_units = c.between(600, 3000);
  p.batches_inputs = c.one_in(2);
  only(p, {fault::isolated_leader, fault::slow_disk, fault::crash, fault::torn_write,
           fault::partition});
}

/// Answers that come after another leader was elected.
void regime_of_late_answers(chance& c, plan& p) {
  make_tight(c, p);
  p.leases = false;
  p.core.reads = raft::read_policy::quorum;
  p.core.check_quorum = c.one_in(3);
  only(p, {fault::isolated_leader, fault::delay, fault::one_way_cut, fault::pause});
  p.delay_per_mille = c.between(10, 60);
}

/// Members that are gone, and are removed, while reads are under way.
void regime_of_losses(chance& c, plan& p) {
  make_tight(c, p);
  p.voters = c.one_in(2) ? 3 : 5;
  p.spares = 3;
  p.travel_units = c.between(60, 150);
  p.patience_units = 1000;
  p.administer_units = c.between(100, 600);
  p.single_changes = true;
  p.core.heartbeat_ticks = 1;
  p.strike_units = c.between(2000, 10'000);
  p.read_per_mille = 900;
  p.leases = false;
  p.core.reads = raft::read_policy::quorum;
  p.core.check_quorum = true;
  only(p, {fault::wipe, fault::membership});
}

/// Members are removed, deleted and added again, while others have not heard of their removal.
void regime_of_deletions(chance& c, plan& p) {
  regime_of_changes(c, p);
  p.voters = 3;
  p.single_changes = c.one_in(2);
  p.faults.add(fault::leader_removal);
  p.faults.add(fault::deletion);
  if (c.one_in(2)) {
    p.faults.add(fault::delay);
    p.faults.add(fault::duplication);
    p.faults.add(fault::reorder);
  }
}

void choose_regime(chance& c, plan& p) {
  switch (c.below(22)) {
    case 0:
    case 1:
      return regime_of_leases(c, p);
    case 2:
    case 3:
    case 4:
    case 5:
      return regime_of_changes(c, p);
    case 6:
      return regime_of_slow_disks(c, p);
    case 7:
    case 8:
    case 9:
      return regime_of_late_answers(c, p);
    case 10:
      return regime_of_losses(c, p);
    default:
      return;
  }
}

plan plan_of(std::uint64_t seed, const plan_changes& changes, bool deletes) {
  chance c(seed);
  plan p;
  p.seed = seed;
  p.steps_max = changes.steps_max;
  p.faults = choose_faults(c);
  const std::uint32_t sizes[] = {3, 3, 3, 5, 5, 7};
  p.voters = sizes[c.below(6)];
  p.spares = c.below(3);
  p.groups = c.between(1, 3);
  p.clients_per_group = c.between(1, client_count_max);
  p.batches_inputs = c.one_in(3);
  p.owes_ticks = c.one_in(2);
  p.plain_commands = c.one_in(3);
  p.door_units = c.one_in(5) ? c.between(100, 6000) : 0;
  p.pins_log = c.one_in(2);
  p.tells_unreachable = c.one_in(2);
  tune_core(c, p);
  set_rates(c, p);
  choose_regime(c, p);
  p.puts_off_notices = c.one_in(2);
  p.commit_notices = p.core.seed % 3 != 0;
  p.bundles = p.core.seed % 5 != 0;
  if (c.one_in(2)) {
    p.faults.add(fault::time_of_day);
  }
  // A member asks the others what it may have forgotten, for one election timeout.
  const bool is_answered_in_time = 10 * p.travel_units < p.timeout_units();
  const bool finds_out = p.core.asks_what_is_committed && p.core.check_quorum;
  if (finds_out && is_answered_in_time && c.one_in(3)) {
    p.faults.add(fault::old_copy);
    if (c.one_in(2)) {
      p.faults.add(fault::copied_node);
    }
  }
  if (deletes) {
    regime_of_deletions(c, p);
  }
  p.faults = fault_set::of_bits(p.faults.bits() & ~changes.faults_off);
  drop_rates(p);
  return p;
}

}  // namespace

std::vector<plan> plans_of(std::uint64_t seed, const plan_changes& changes) {
  std::vector plans{plan_of(seed, changes, false)};
  if (seed % 10 == 0) {
    plans.push_back(plan_of(seed, changes, true));
  }
  return plans;
}

}  // namespace troupe::simulation
