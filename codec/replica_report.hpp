// replica_report: what a replica reports to the other nodes about its processor: its health, its
// versions and a digest of what it wrote. Independent of what follows from a report.
// replica_report.cpp has the bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

inline constexpr std::uint32_t reports_per_batch_max = 1024;
inline constexpr std::uint32_t checkpoints_per_report_max = 16;

/// The running digests after the command at `index`.
struct checkpoint {
  raft::log_index index{};
  std::uint64_t writes = 0;   ///< equal on all replicas that wrote the same up to here
  std::uint64_t replies = 0;  ///< a sum since the replica started: only differences compare
  friend bool operator==(const checkpoint&, const checkpoint&) = default;
};

/// Values are on the wire: never renumber.
enum class replica_state : std::uint8_t {
  healthy = 0,
  loading = 1,              ///< installing a snapshot
  stuck = 2,                ///< its processor makes no progress
  suspended = 3,            ///< the entry at `needs` crashes the process
  unsupported_version = 4,  ///< the active version is outside the processor's range
  applied_skipped = 5,      ///< it has applied an entry that the group then skipped
  diverged = 6,             ///< its data lost against the other replicas' data
  no_majority = 7,          ///< replicas differ, and no majority agrees
};

struct replica_report {
  raft::group_id group{};
  std::uint64_t start = 0;  ///< counts the replica's starts; checkpoints of two starts do not mix
  replica_state state = replica_state::loading;
  raft::log_index applied{};
  /// Unless healthy: another replica can take this one's place once it has applied this index.
  raft::log_index needs{};
  raft::term needs_term{};  ///< of a suspended entry
  std::uint32_t version_active = 1;
  std::uint32_t version_lowest = 1;
  std::uint32_t version_highest = 1;
  raft::log_index kept_at{};     ///< an operator chose this replica when it had applied this index
  raft::log_index rebuilt_at{};  ///< of the last snapshot that this process installed
  raft::log_index last_skipped{};         ///< digests compare only where this is equal
  std::vector<checkpoint> checkpoints{};  ///< the newest ones, ascending
  friend bool operator==(const replica_report&, const replica_report&) = default;
};

/// Which of a node's reports the requester already has.
struct report_cursor {
  std::uint64_t run = 0;  ///< identifies the reporting process; with another one all are sent again
  std::uint64_t revision = 0;
  friend bool operator==(const report_cursor&, const report_cursor&) = default;
};

struct report_request {
  report_cursor after;
  raft::node_id node;  ///< the requester: it gets the reports of the groups that it is a member of
  friend bool operator==(const report_request&, const report_request&) = default;
};

struct report_batch {
  report_cursor next;
  std::vector<replica_report> reports;
  friend bool operator==(const report_batch&, const report_batch&) = default;
};

std::string encode_report_request(const report_request& request);
raft::expected<report_request, decode_error> decode_report_request(std::string_view record);
std::string encode_report_batch(const report_batch& batch);
raft::expected<report_batch, decode_error> decode_report_batch(std::string_view record);

}  // namespace troupe::codec
