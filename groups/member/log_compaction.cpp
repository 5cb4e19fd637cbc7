#include "groups/member/log_compaction.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {

bool log_compaction::enqueue(const snapshot_request& r) {
  if (waiting_.size() >= requests_max) return false;
  waiting_.push_back(r);
  return true;
}

std::optional<raft::log_index> log_compaction::start_if_requested(const raft::core& core,
                                                                  raft::log_index applied) {
  if (is_running_ || waiting_.empty()) return std::nullopt;
  served_ = std::exchange(waiting_, {});
  is_running_ = true;
  return std::min(applied, core.compactable());
}

std::optional<raft::log_index> log_compaction::start_if_long(const raft::core& core,
                                                             raft::log_index applied,
                                                             const node_facts& limits) {
  // A slow but responsive follower may let the log grow to this multiple of its limits.
  constexpr std::uint64_t slack = 4;
  const auto first = core.first();
  if (is_running_ || applied < first) return std::nullopt;
  const auto entries = raft::distance(first, applied);
  const bool is_long = entries > limits.log_entries_max || log_bytes_ > limits.log_bytes_max;
  if (!is_long || entries <= limits.log_entries_kept) return std::nullopt;
  const bool is_too_long =
      entries > slack * limits.log_entries_max || log_bytes_ > slack * limits.log_bytes_max;
  const raft::log_index kept{applied.value() - limits.log_entries_kept};
  const auto limit = std::min(kept, core.compactable(!is_too_long));
  // Every compaction flushes the state, which a small gain does not justify.
  if (limit < first || raft::distance(first, limit) < entries / 4) return std::nullopt;
  is_running_ = true;
  return limit;
}

void log_compaction::finished(std::uint64_t log_bytes) {
  is_running_ = false;
  log_bytes_ = log_bytes;
  for (const auto& r : std::exchange(served_, {})) (*r.done)({});
}

}  // namespace troupe::groups
