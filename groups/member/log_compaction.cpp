#include "groups/member/log_compaction.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {

log_compaction::~log_compaction() {
  if (!total_) return;
  resize(0);
  --total_->replicas;
}

void log_compaction::loaded(std::uint64_t log_bytes, std::shared_ptr<log_total> total) {
  total_ = std::move(total);
  ++total_->replicas;
  resize(log_bytes);
}

void log_compaction::appended(const raft::entries& entries) {
  std::uint64_t bytes = 0;
  // As on disk, where a bundle has the overhead of one entry.
  for (const auto& e : entries) bytes += e->data.size() + raft::entry_overhead_bytes;
  resize(log_bytes_ + bytes);
}

void log_compaction::resize(std::uint64_t log_bytes) {
  // Unsigned arithmetic makes this a subtraction if the log has shrunk.
  total_->bytes.fetch_add(log_bytes - log_bytes_, std::memory_order_relaxed);
  log_bytes_ = log_bytes;
}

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
                                                             const node_facts& limits,
                                                             std::uint64_t disk_bytes_max) {
  // A slow but responsive follower may let the log grow to this multiple of its limits.
  constexpr std::uint64_t slack = 4;
  const auto first = core.first();
  if (is_running_ || applied < first) return std::nullopt;
  const auto entries = raft::distance(first, applied);
  const auto node_bytes = total_->bytes.load(std::memory_order_relaxed);
  // If every replica keeps to half of its share, the node is well below its limit.
  const auto share_of = [&](std::uint64_t all_max) {
    return node_bytes > all_max ? all_max / (2 * total_->replicas) : UINT64_MAX;
  };
  const auto bytes_max = std::min({limits.log_bytes_max, share_of(limits.node_log_bytes_max),
                                   std::max(share_of(disk_bytes_max), small_log_bytes)});
  const bool is_large = log_bytes_ > bytes_max;
  if (!is_large && entries <= limits.log_entries_max) return std::nullopt;
  auto entries_kept = limits.log_entries_kept;
  if (is_large) {
    // What is kept of large entries must be well below the limit too.
    const auto entry_bytes = log_bytes_ / (entries + 1) + 1;
    entries_kept = std::min(entries_kept, bytes_max / 2 / entry_bytes);
  }
  if (entries <= entries_kept && entries_kept > 0) return std::nullopt;
  const bool is_too_long = entries > slack * limits.log_entries_max ||
                           log_bytes_ > slack * limits.log_bytes_max ||
                           node_bytes / slack > limits.node_log_bytes_max;
  const raft::log_index kept{applied.value() - entries_kept};
  const auto limit = std::min(kept, core.compactable(!is_too_long));
  // Every compaction flushes the state, which a small gain does not justify.
  if (limit < first || raft::distance(first, limit) < entries / 4) return std::nullopt;
  is_running_ = true;
  return limit;
}

bool log_compaction::start_sweep(const node_facts& limits, clock::time_point now) {
  if (total_->bytes.load(std::memory_order_relaxed) <= limits.node_log_bytes_max) return false;
  auto due = total_->next_sweep.load();
  return now >= due &&
         total_->next_sweep.compare_exchange_strong(due, now + std::chrono::seconds{1});
}

void log_compaction::finished(std::uint64_t log_bytes) {
  is_running_ = false;
  resize(log_bytes);
  for (const auto& r : std::exchange(served_, {})) (*r.done)({});
}

}  // namespace troupe::groups
