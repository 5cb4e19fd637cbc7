#include "groups/member/snapshot_transfers.hpp"

#include <chrono>
#include <string>
#include <utility>

#include "actors/logging.hpp"
#include "actors/snapshots/snapshot_sender.hpp"
#include "actors/system_clock.hpp"
#include "groups/member/prepared_state.hpp"
#include "groups/replicas/problems.hpp"

namespace troupe::groups {

// ---- sending -----------------------------------------------------------------------------------

void snapshot_transfers::start_export() {
  if (std::exchange(is_exporting_, true)) return;
  actors::send(replica_.node.snapshotter, actors::export_job{replica_.spec.id, replica_.host.self});
}

void snapshot_transfers::export_for(const std::vector<raft::snapshot_wanted>& wanted) {
  if (wanted.empty()) return;
  // Data that may be wrong is not sent: its copy would count as a second replica that agrees.
  const auto differs = replica_.entry ? replica_.entry->differs() : std::nullopt;
  if ((differs && differs->is_ours) || has_doubtful_data(replica_.monitor->state())) {
    for (const auto& w : wanted) replica_.core->snapshot_finished(w.to, false);
    return;
  }
  for (const auto& w : wanted) {
    behind_.push_back(w.to);
    compaction_.transfer_started(w.to, replica_.applied);
  }
  start_export();
}

void snapshot_transfers::send_repair() {
  const auto node = replica_.entry ? replica_.entry->take_to_heal() : raft::node_id{};
  if (node.is_none() || senders_.contains(node)) return;
  to_repair_ = node;
  start_export();
}

void snapshot_transfers::exported(const actors::exported& e) {
  is_exporting_ = false;
  export_ = e.snapshot;
  if (const auto node = std::exchange(to_repair_, {}); export_ && !node.is_none()) {
    actors::log_warning(
        "group {}: sending a snapshot to node {}, whose state is wrong, lost or blocked",
        replica_.spec.name, to_string(node));
    // It has no term, so that a recipient that needs no repair does not take this node for its
    // leader.
    send({replica_.facts().self, node, raft::term{},
          raft::install_snapshot{export_->manifest.point, {}}});
  }
  // The core then outputs an install_snapshot message for each of them, which comes to send().
  for (const auto to : std::exchange(behind_, {})) {
    if (export_) {
      compaction_.transfer_started(to, export_->manifest.point.index);
      replica_.core->snapshot_ready(
          to, {export_->manifest.point, raft::bytes(std::string(export_->directory))});
    } else {
      replica_.core->snapshot_finished(to, false);
    }
  }
}

void snapshot_transfers::send(raft::message&& announcement) {
  const auto to = announcement.to;
  if (!export_) return replica_.core->snapshot_finished(to, false);
  actors::snapshot_sender_options options;
  options.group = replica_.spec.id;
  options.group_name = replica_.spec.exact_name();
  options.announcement = std::move(announcement);
  options.snapshot = export_;
  options.links = replica_.node.links;
  options.member = replica_.host.self;
  // Never 0, and differs between attempts, also across restarts.
  options.transfer = system_now<std::chrono::nanoseconds>() | 1U;
  options.bytes_per_second = replica_.facts().snapshot_bytes_per_second;
  options.pace = replica_.node.snapshot_pace;
  if (const auto former = senders_.find(to); former != senders_.end()) {
    replica_.release(former->second);
  }
  auto sender = actors::spawn_snapshot_sender(*replica_.host.system, std::move(options));
  replica_.adopt("snapshot_sender", sender);
  senders_.insert_or_assign(to, std::move(sender));
}

void snapshot_transfers::sent(const actors::snapshot_sent& s) {
  if (const auto sender = senders_.extract(s.to)) replica_.release(sender.mapped());
  replica_.core->snapshot_finished(s.to, s.ok);
}

void snapshot_transfers::stop_sending() {
  for (const auto& [to, sender] : std::exchange(senders_, {})) replica_.release(sender);
  behind_.clear();
  compaction_.leadership_ended();
}

// ---- receiving ---------------------------------------------------------------------------------

/// This replica needs another's state if a majority has found its own wrong, or if that state goes
/// beyond an entry that cannot be applied here. It never goes back to an earlier index, because
/// callers may have read what it has applied.
bool snapshot_transfers::is_repair(const raft::message& message) const {
  const auto index = std::get<raft::install_snapshot>(message.body).point.index;
  if (!replica_.entry || index < replica_.applied) return false;
  const auto differs = replica_.entry->differs();
  const auto blocked_at = replica_.monitor->held();
  const auto fault = replica_.monitor->facts().fault();
  const bool needs_rebuild = fault.state == codec::replica_state::diverged ||
                             fault.state == codec::replica_state::applied_skipped ||
                             fault.state == codec::replica_state::unsupported_version;
  return (differs && differs->is_ours) || (blocked_at && index >= blocked_at->at.index) ||
         (needs_rebuild && message.term.is_none() && index >= fault.at.index);
}

snapshot_transfers::handling snapshot_transfers::examine(const raft::message& message) {
  const auto* snapshot = std::get_if<raft::install_snapshot>(&message.body);
  if (snapshot == nullptr) return handling::pass_to_core;
  const auto& group = replica_.spec.name;
  if (prepared_in(message) != nullptr) {
    if (may_take(message, replica_.core->status(), agreement_.level())) return handling::install;
    actors::log_warning("group {}: ignoring a backup's state because the group has advanced",
                        group);
    return handling::drop;
  }
  if (!is_repair(message)) return handling::pass_to_core;
  replica_.node.states->distrust(replica_.spec.id);
  if (replica_.monitor->pass_hold(snapshot->point.index)) {
    actors::log_info("group {}: another node has applied the entry that is blocked on this node",
                     group);
  }
  return handling::install;
}

void snapshot_transfers::install(const raft::install_snapshot& snapshot) {
  installing_ = snapshot.point.index;
  actors::log_as(replica_.spec.routine(), "group {}: installing a snapshot at index {}",
                 replica_.spec.name, to_string(installing_));
  if (replica_.entry) replica_.entry->copied(installing_);
  replica_.monitor->update([](actors::replica_facts& f) { f.is_loading = true; });
  replica_.monitor->set_awaited(false);
  actors::send(replica_.node.snapshotter, actors::install_job{replica_.spec.id, snapshot.point,
                                                              snapshot.source, replica_.host.self});
}

/// After a failure the old state is back, with whatever was wrong with it.
void snapshot_transfers::installed(const persistence::status& outcome) {
  if (!outcome.ok() || !replica_.monitor) return;
  if (replica_.entry) replica_.entry->set_differs(std::nullopt);  // until the next comparison
  replica_.monitor->update([this](actors::replica_facts& f) { f.rebuilt_at = installing_; });
  replica_.monitor->clear_difference();
}

// ---- compacting --------------------------------------------------------------------------------

void snapshot_transfers::applied(clock::time_point now) {
  compact_if_long();
  if (!compaction_.start_sweep(now)) return;
  // The node's logs are too large together, and idle groups would not notice.
  for (const auto& entry : replica_.node.groups->all()) {
    replica_.node.wake_in_turn(entry);
  }
}

void snapshot_transfers::compact_if_long() {
  run(compaction_.start_if_long());
}

void snapshot_transfers::compact(const snapshot_request& r) {
  if (!compaction_.enqueue(r)) {
    return (*r.done)({error_code::overloaded,
                      "group '" + replica_.spec.name +
                          "': " + std::to_string(log_compaction::requests_max) +
                          " snapshot requests are already pending",
                      {}});
  }
  run(compaction_.start_if_requested());
}

void snapshot_transfers::run(const std::optional<actors::compact_job>& job) const {
  if (job) actors::send(replica_.node.snapshotter, *job);
}

void snapshot_transfers::compacted(const actors::log_compacted& c, std::uint64_t unwritten_bytes) {
  auto& core = *replica_.core;
  const auto before = core.first();
  core.compacted(c.index);
  compaction_.finished(c, unwritten_bytes);
  run(compaction_.start_if_requested());
  // The log may have grown long again meanwhile, and the group may be idle from now on.
  if (core.first() > before || compaction_.was_flush()) compact_if_long();
}

}  // namespace troupe::groups
