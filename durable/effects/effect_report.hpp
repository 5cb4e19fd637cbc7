// effect_report: what a node knows about effects only in its memory, and its bytes between nodes
// (effect_report.cpp). Independent of how it is collected.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::durable {

/// A leader keeps one for each failing effect, and there may be a million.
inline constexpr std::size_t last_error_bytes_max = 256;

/// A pending effect as its shard's leader sees it. A new leader starts from 0 attempts.
struct effect_progress {
  std::uint64_t id = 0;
  std::uint32_t attempts = 0;  ///< including one that is running
  bool is_running = false;
  bool is_overdue = false;     ///< it is running, and past its deadline
  std::uint64_t retry_ms = 0;  ///< the cluster time from which it may be retried; else 0
  /// The start of the last failed attempt's exception text, which may not be UTF-8; else empty.
  std::string last_error{};
  friend bool operator==(const effect_progress&, const effect_progress&) = default;
};

/// The attempts of one effect type that still run on one node after their deadline.
struct overdue_effect {
  std::string name{};
  raft::node_id node{};
  std::uint32_t shard = 0;  ///< that started them
  std::uint64_t count = 0;
  std::uint64_t longest_ms = 0;  ///< how long the oldest has run
};

/// Adds to the entry with the same name and node, whatever its shard, or appends one.
void add_overdue(std::vector<overdue_effect>& total, const overdue_effect& more);

struct effect_report {
  std::vector<effect_progress> progress{};  ///< of the requested effects whose shard it leads
  std::vector<overdue_effect> overdue{};
};

/// At most page_items_max.
std::string encode_effect_ids(const std::vector<std::uint64_t>& ids);
std::string encode_effect_report(const effect_report& report);
// Error: invalid_argument.
raft::expected<std::vector<std::uint64_t>, error> decode_effect_ids(std::string_view bytes);
raft::expected<effect_report, error> decode_effect_report(std::string_view bytes);

}  // namespace troupe::durable
