// shard_report: what a replica reports about its shard, the sum of such reports, and their bytes
// between nodes (shard_report.cpp). Independent of how they are collected.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "durable/effects/effect_report.hpp"
#include "durable/protocol.hpp"
#include "groups/time/cluster_clock.hpp"
#include "raft/types.hpp"

namespace troupe::durable {

/// It needs no leader, and may be stale.
struct shard_report {
  std::uint32_t shard = 0;
  raft::node_id node{};  ///< none if no replica has responded
  bool is_leading = false;
  bool is_stopped = false;           ///< it needs a start_command
  bool has_schema_conflict = false;  ///< `problem` then names the difference
  std::string problem{};  ///< why it cannot accept calls, apart from a stop; empty if it can
  groups::clock_reading clock{};
  shard_status status{};
  /// One entry per effect type and node. After a survey, also those of former leaders. They travel
  /// in an effect_report, because older releases accept no further field here.
  std::vector<overdue_effect> overdue_effects{};
  /// Only in the survey of all tenants, whose `is_stopped` means that each of them is. Not encoded.
  std::uint32_t stopped_tenants = 0;
};

/// One report for several shards: the sums of their counts, the earliest of their pending times,
/// the lowest schema version, the worst clock state and the first problem.
shard_report total_of(const std::vector<shard_report>& shards);

/// Whether the shard rejects calls until an operator has resolved some of its dead letters.
[[nodiscard]] bool are_dead_letters_full(const shard_status& status);

/// Keeps a leader's report, or else the one that has applied more. Ignores an unknown shard.
void keep_better(std::vector<shard_report>& by_shard, shard_report offered);

std::string encode_reports(const std::vector<shard_report>& reports);
/// Error: invalid_argument.
raft::expected<std::vector<shard_report>, error> decode_reports(std::string_view bytes);

}  // namespace troupe::durable
