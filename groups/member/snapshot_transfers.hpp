// snapshot_transfers: a replica's snapshots (thesis §5): it compacts the log, sends snapshots to
// other replicas, and installs those that arrive. The node's snapshotter does the disk work, and
// one snapshot sender for each recipient does the sending. Independent of a snapshot's format.
//
// The processor's state is on disk with its applied index, so it is always a snapshot of itself.
// Compacting only flushes it. Files are exported only when another replica needs them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "groups/member/cluster_agreement.hpp"
#include "groups/member/log_compaction.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class snapshot_transfers {
 public:
  snapshot_transfers(replica_parts& replica, const cluster_agreement& agreement)
      : replica_(replica), agreement_(agreement), compaction_(replica) {}

  // ---- sending, in the order of the calls -------------------------------------------------------

  /// The core has followers that need compacted entries. One export serves all that wait for it.
  void export_for(const std::vector<raft::snapshot_wanted>& wanted);
  /// Also exports one for a replica whose data the replica watch has found to be wrong. The core
  /// cannot notice that, because the two logs are equal.
  void send_repair();
  void exported(const actors::exported& e);
  /// Starts a sender for the newest export, which ends by delivering `announcement`.
  void send(raft::message&& announcement);
  /// The senders hold the export now, and its files are deleted when the last of them is done.
  void flushed() { export_.reset(); }
  void sent(const actors::snapshot_sent& s);
  /// This replica is no longer the leader.
  void stop_sending();

  // ---- receiving --------------------------------------------------------------------------------

  enum class handling : std::uint8_t { pass_to_core, install, drop };
  /// The core decides about a leader's snapshot. It would reject the two other kinds, because its
  /// log is not behind: a repair, and the state of a backup (prepared_state.hpp).
  [[nodiscard]] handling examine(const raft::message& message);
  /// The replica must have stopped serving. The group actor gets `installed` afterwards.
  void install(const raft::install_snapshot& snapshot);
  void installed(const persistence::status& outcome);

  // ---- compacting -------------------------------------------------------------------------------

  void loaded(std::uint64_t log_bytes) { compaction_.loaded(log_bytes); }
  std::uint64_t appended(const raft::entries& entries) { return compaction_.appended(entries); }
  void applied(clock::time_point now);
  void compact_if_long();
  void compact(const snapshot_request& r);
  void compacted(const actors::log_compacted& c, std::uint64_t unwritten_bytes);

 private:
  void start_export();
  [[nodiscard]] bool is_repair(const raft::message& message) const;
  void run(const std::optional<actors::compact_job>& job) const;

  replica_parts& replica_;
  const cluster_agreement& agreement_;

  bool is_exporting_ = false;
  std::vector<raft::node_id> behind_;  ///< the followers that wait for the export
  raft::node_id to_repair_;            ///< waits for it too
  std::shared_ptr<const actors::exported_snapshot> export_;  ///< until the next flush has ended
  std::map<raft::node_id, actors::snapshot_sender_actor> senders_;

  raft::log_index installing_;
  log_compaction compaction_;
};

}  // namespace troupe::groups
