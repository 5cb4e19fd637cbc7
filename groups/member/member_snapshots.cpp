// Snapshots of a member, out and in, and the length of its log.

#include <algorithm>

#include "actors/logging.hpp"
#include "actors/snapshots/snapshot_sender.hpp"
#include "actors/system_clock.hpp"
#include "groups/member/member.hpp"
#include "groups/replicas/problems.hpp"

namespace troupe::groups {

using actors::send;

namespace {

/// Never 0; differs between attempts, also across restarts.
std::uint64_t name_of_transfer() {
  return system_now<std::chrono::nanoseconds>() | 1U;
}

}  // namespace

// ---- out ---------------------------------------------------------------------------------------

void member::want_snapshots(const std::vector<raft::snapshot_wanted>& wanted) {
  const auto differs = entry_ ? entry_->differs() : std::nullopt;
  if ((differs && differs->is_ours) || has_doubtful_data(monitor_->state())) {
    // A copy of this state would count as a second replica that agrees with it.
    for (const auto& w : wanted) core_->snapshot_finished(w.to, false);
    return;
  }
  for (const auto& w : wanted) {
    if (export_.add_follower(w.to))
      send(node_.snapshotter, actors::export_job{spec_.id, host_.self});
  }
}

/// Its log is as ours, so that the core sees nothing amiss: only comparing what was made of it did.
void member::heal_another() {
  const auto node = entry_ ? entry_->take_to_heal() : raft::node_id{};
  if (node.is_none() || senders_.contains(node)) return;
  if (export_.add_repair(node)) send(node_.snapshotter, actors::export_job{spec_.id, host_.self});
}

void member::exported(const actors::exported& e) {
  const auto [behind, healed] = export_.finished(e.snapshot);
  if (e.snapshot && !healed.is_none()) {
    actors::log_warning(
        "group {}: sending a snapshot to node {}, whose state is wrong, lost or blocked",
        spec_.name, to_string(healed));
    // Without a term: a core must not take the sender for its leader if the state is not wanted.
    send_snapshot({node_.facts->self, healed, raft::term{},
                   raft::install_snapshot{e.snapshot->manifest.point, {}}});
  }
  for (const auto to : behind) {
    if (e.snapshot) {
      core_->snapshot_ready(
          to, {e.snapshot->manifest.point, raft::bytes(std::string(e.snapshot->directory))});
    } else {
      core_->snapshot_finished(to, false);
    }
  }
}

void member::send_snapshot(raft::message&& announcement) {
  const auto to = announcement.to;
  if (!export_.latest()) return core_->snapshot_finished(to, false);
  actors::snapshot_sender_options o;
  o.group = spec_.id;
  o.group_name = spec_.name;
  o.announcement = std::move(announcement);
  o.snapshot = export_.latest();
  o.links = node_.links;
  o.member = host_.self;
  o.transfer = name_of_transfer();
  o.bytes_per_second = node_.facts->snapshot_bytes_per_second;
  o.pace = node_.snapshot_pace;
  if (const auto last = senders_.find(to); last != senders_.end())
    release(caf::actor_cast<caf::actor>(last->second));
  auto sender = actors::spawn_snapshot_sender(*host_.system, std::move(o));
  keep("snapshot_sender", caf::actor_cast<caf::actor>(sender));
  senders_.insert_or_assign(to, std::move(sender));
}

void member::snapshot_sent(const actors::snapshot_sent& s) {
  const auto sender = senders_.find(s.to);
  if (sender != senders_.end()) {
    release(caf::actor_cast<caf::actor>(sender->second));
    senders_.erase(sender);
  }
  core_->snapshot_finished(s.to, s.ok);
}

void member::stop_sending_snapshots() {
  for (auto& [to, sender] : std::exchange(senders_, {}))
    release(caf::actor_cast<caf::actor>(sender));
  export_.forget_followers();
}

// ---- in ----------------------------------------------------------------------------------------

/// A state that is to take the place of ours, although our log is as good as the sender's: most
/// nodes have found ours wrong, or it goes beyond an entry that cannot be applied here. What we
/// have applied beyond it stays, until the sender has applied that, too.
bool member::is_healed_by(const raft::message& m) const {
  const auto* snapshot = std::get_if<raft::install_snapshot>(&m.body);
  if (snapshot == nullptr || !entry_ || snapshot->point.index < applied_) return false;
  const auto differs = entry_->differs();
  const auto held = entry_->hold()->now();
  const auto fault = monitor_->facts().fault();
  const bool needs_rebuild = fault.state == codec::replica_state::diverged ||
                             fault.state == codec::replica_state::applied_skipped ||
                             fault.state == codec::replica_state::unsupported_version;
  return (differs && differs->is_ours) || (held && snapshot->point.index >= held->index) ||
         (needs_rebuild && m.term.is_none() && snapshot->point.index >= fault.at.index);
}

void member::install(const raft::install_snapshot& snapshot) {
  actors::log_info("group {}: installing a snapshot at index {}", spec_.name,
                   to_string(snapshot.point.index));
  if (entry_) entry_->copied(snapshot.point.index);
  installing_ = snapshot.point.index;
  monitor_->update([](actors::replica_facts& f) { f.is_loading = true; });
  monitor_->set_awaited(false);
  release(caf::actor_cast<caf::actor>(*fsm_caller_));
  release(caf::actor_cast<caf::actor>(*processor_));
  for (auto& [peer, replicator] : std::exchange(replicators_, {}))
    release(caf::actor_cast<caf::actor>(replicator));
  control_.reset();
  core_.reset();
  for (auto& r : std::exchange(proposals_, {})) refuse_while_loading(std::move(r));
  for (auto& q : std::exchange(queries_, {})) refuse_while_loading(std::move(q));
  retry_queries(reads_.take_all());
  send(node_.snapshotter,
       actors::install_job{spec_.id, snapshot.point, snapshot.source, host_.self});
}

/// After a failure the old state is back, with whatever was wrong with it.
void member::installed(const persistence::status& outcome) {
  if (!outcome.ok() || !monitor_) return;
  if (entry_) entry_->set_differs(std::nullopt);  // comparing again will tell
  monitor_->update([this](actors::replica_facts& f) { f.rebuilt_at = installing_; });
  monitor_->clear_difference();
}

// ---- the log -----------------------------------------------------------------------------------

void member::applied(const actors::applied& batch, clock::time_point now) {
  apply_times_.add(batch.took, now);
  proposal_times_->applied(batch.index, now);
  core_->applied(batch.index);
  // A halted replica passes over entries, and needs them in its log later.
  applied_ = is_out_of_service(monitor_->state()) ? std::min(batch.index, monitor_->facts().applied)
                                                  : batch.index;
  compact_if_long();
  if (!compaction_.start_sweep(*node_.facts, now)) return;
  for (const auto& entry : node_.groups->all()) {
    if (const auto other = entry->actor()) send(*other, actors::due{});
  }
}

void member::compact_if_long() {
  compact_up_to(
      compaction_.start_if_long(*core_, applied_, *node_.facts, node_.room->log_bytes_max()));
}

void member::compact_up_to(std::optional<raft::log_index> limit) {
  if (limit) send(node_.snapshotter, actors::compact_job{spec_.id, *limit, host_.self});
}

void member::snapshot(const snapshot_request& r) {
  if (!compaction_.enqueue(r)) {
    return (*r.done)({error_code::overloaded,
                      "group '" + spec_.name +
                          "': " + std::to_string(log_compaction::requests_max) +
                          " snapshot requests are already pending",
                      {}});
  }
  compact_up_to(compaction_.start_if_requested(*core_, applied_));
}

void member::compacted(const actors::log_compacted& c) {
  const auto before = core_->first();
  core_->compacted(c.index);
  compaction_.finished(c.log_bytes);
  compact_up_to(compaction_.start_if_requested(*core_, applied_));
  // What was applied meanwhile may be long again, and no further entry need come to tell.
  if (core_->first() > before) compact_if_long();
}

}  // namespace troupe::groups
