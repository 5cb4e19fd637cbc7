// fault_log: the faults of a node's replicas that must outlive the process: crashes inside apply,
// handlers that crashed or hung, and data that differs from other replicas. Independent of how they
// are detected.
//
// One text line per event, appended without a sync: a line survives a crash of the process, and a
// line lost to a power failure only means that the fault is detected again. Thread-safe.
// fault_log.cpp has the format.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "actors/applying/handler_name.hpp"
#include "codec/replica_report.hpp"
#include "persistence/status.hpp"
#include "raft/types.hpp"

namespace troupe::actors {

struct entry_id {
  raft::log_index index{};
  raft::term term{};
  friend auto operator<=>(const entry_id&, const entry_id&) = default;
};

/// A replica's state, and the entry that it concerns.
struct replica_fault {
  codec::replica_state state = codec::replica_state::healthy;
  entry_id at{};
  friend bool operator==(const replica_fault&, const replica_fault&) = default;
};

/// Hashes that show whether an operator has changed something since an earlier start.
struct process_identity {
  std::uint64_t program = 0;   ///< the executable and its shared libraries
  std::uint64_t settings = 0;  ///< arguments and environment
};
process_identity identity_of_this_process();

class fault_log {
 public:
  /// This many crashes at one entry suspend a replica. One could be a coincidence.
  static constexpr std::uint32_t crashes_to_suspend = 2;

  /// Records nothing.
  fault_log() = default;
  /// Reads the file, if there is one, and drops the lines that no longer count.
  fault_log(std::string path, process_identity identity);

  /// Async-signal-safe. `in` is null outside a handler.
  void record_crash(raft::group_id group, entry_id at,
                    const handler_site* in = nullptr) const noexcept;
  /// The handler was abandoned, which suspends the replica at once.
  void record_hang(raft::group_id group, entry_id at, const handler_name& in);
  /// In which the last crash or hang at this entry happened.
  [[nodiscard]] handler_name handler_at(raft::group_id group, entry_id at) const;
  /// How often this program has crashed at each entry of the group, in earlier runs; 0 if it hung.
  [[nodiscard]] std::map<entry_id, std::uint32_t> crashes(raft::group_id group) const;
  /// Whether the entry must not be applied. After a run in which it was suspended, other settings
  /// get one more attempt; another program starts with no crashes.
  [[nodiscard]] bool suspends(raft::group_id group, entry_id at);

  /// Async-signal-safe. `applied` is how far the replica had applied its log.
  void record_query_crash(raft::group_id group, raft::log_index applied,
                          const handler_site& in) const noexcept;
  /// Has the effect of crashes_to_suspend crashes.
  void reject_queries(raft::group_id group, raft::log_index applied, const handler_name& in);
  /// One for each actor whose queries must not run. Takes no lock if there are none on the node.
  [[nodiscard]] std::vector<handler_name> rejected_queries(raft::group_id group) const;
  /// For the entry at `index`. An entry from before the fault, which is replayed, has no effect.
  void allow_queries(raft::group_id group, const std::string& actor, raft::log_index index);

  /// diverged or no_majority; healthy ends either.
  void record_difference(raft::group_id group, const replica_fault& fault);
  [[nodiscard]] replica_fault difference(raft::group_id group) const;

  /// The group was removed from this node.
  void forget(raft::group_id group);
  /// Drops the crashes and hangs before the first entry of each group's log, which no replica
  /// applies again. Their lines name actors, so an erasure must know if the file still has them.
  persistence::status forget_compacted(const std::map<raft::group_id, raft::log_index>& firsts);

 private:
  struct crash_record {
    std::uint32_t count = 0;
    std::optional<std::uint64_t> suspended_with;  ///< settings, if no crash has followed
    handler_name in{};
    bool has_hung = false;
  };
  struct query_record {
    std::uint32_t count = 0;
    raft::log_index applied{};
    std::string handler{};
  };

  void read_line(const std::string& line);
  [[nodiscard]] persistence::status rewrite() const;
  void rewrite_or_warn() const;

  std::string path_;
  process_identity identity_;
  mutable std::mutex guard_;
  std::map<raft::group_id, std::map<entry_id, crash_record>> crashes_;
  std::map<raft::group_id, replica_fault> differences_;
  std::map<raft::group_id, std::map<std::string, query_record>> queries_;  ///< by actor
  std::atomic<bool> has_queries_{false};  ///< false while queries_ has always been empty
};

}  // namespace troupe::actors
