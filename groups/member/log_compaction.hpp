// log_compaction: decides when a replica compacts its log and up to which index. One compaction
// runs at a time. Independent of the snapshotter, which does the work.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "groups/messages.hpp"
#include "groups/tables/services.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class log_compaction {
 public:
  static constexpr std::size_t requests_max = 1'024;
  /// A full disk does not shorten a log below this: followers would need snapshots for no gain.
  static constexpr std::uint64_t small_log_bytes = 256U << 10U;

  log_compaction() = default;
  log_compaction(const log_compaction&) = delete;
  log_compaction& operator=(const log_compaction&) = delete;
  ~log_compaction();

  /// From now on the log counts towards `total`.
  void loaded(std::uint64_t log_bytes, std::shared_ptr<log_total> total);
  void appended(const raft::entries& entries);
  /// Queues an operator's request. False if `requests_max` are already waiting.
  [[nodiscard]] bool enqueue(const snapshot_request& r);

  /// Both return the index up to which the caller must compact now, if any. `disk_bytes_max` is
  /// actors::disk_room::log_bytes_max().
  [[nodiscard]] std::optional<raft::log_index> start_if_requested(const raft::core& core,
                                                                  raft::log_index applied);
  [[nodiscard]] std::optional<raft::log_index> start_if_long(const raft::core& core,
                                                             raft::log_index applied,
                                                             const node_facts& limits,
                                                             std::uint64_t disk_bytes_max);
  /// True if the caller must wake the node's replicas, because the logs exceed the node's limit
  /// and the long ones may be idle. For one caller per second.
  [[nodiscard]] bool start_sweep(const node_facts& limits, clock::time_point now);
  /// Responds to the requests that this compaction served.
  void finished(std::uint64_t log_bytes);

 private:
  void resize(std::uint64_t log_bytes);

  bool is_running_ = false;
  /// They need the next compaction: a running one may have started before the latest entry.
  std::vector<snapshot_request> waiting_;
  std::vector<snapshot_request> served_;  ///< by the running compaction
  std::uint64_t log_bytes_ = 0;           ///< approximate size on disk
  std::shared_ptr<log_total> total_;
};

}  // namespace troupe::groups
