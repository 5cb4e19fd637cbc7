#include "groups/member/log_retention.hpp"

#include <algorithm>

namespace troupe::groups {
namespace {

/// One log, measured against the limits.
class log_measure {
 public:
  log_measure(const replica_log& log, const node_logs& node, const retention_limits& limits)
      : log_(log),
        node_(node),
        limits_(limits),
        entries_(raft::distance(log.first, log.applied)),
        node_share_(share_of(node.weight, limits.node_bytes_max)),
        disk_share_(std::max(share_of(node.bytes, limits.disk_bytes_max), small_log_bytes)) {}

  [[nodiscard]] std::uint64_t entries() const { return entries_; }
  [[nodiscard]] bool is_long() const { return is_large() || entries_ > limits_.entries_max; }

  /// How many entries are kept although no member is known to need them.
  [[nodiscard]] std::uint64_t spare_entries() const {
    if (!is_large()) return limits_.entries_kept;
    // What is kept of large entries must be well below the limits too.
    const auto fitting = [this](std::uint64_t size, std::uint64_t size_max) {
      return size_max / 2 / ((size / (entries_ + 1)) + 1);
    };
    return std::min({limits_.entries_kept, fitting(log_.bytes, bytes_max()),
                     fitting(log_.weight, node_share_)});
  }

  [[nodiscard]] bool keeps_entries_of(const member_lag& member) const {
    if (next(member.holds) < log_.first) return false;  // it needs a snapshot in any case
    const auto missing = bytes_after(member.holds);
    if (member.cause == lag_cause::streaming && missing <= streamed_bytes_max) {
      return !is_crowded_out(member.cause, missing);
    }
    if (is_crowded_out(member.cause, log_.weight)) return false;
    if (log_.bytes > disk_share_) return false;
    if (member.cause == lag_cause::transfer || !log_.state_bytes) return true;
    // `missing` is an estimate, and the log may have been nearly full when the member left. So the
    // log's real size must confirm it.
    const auto budget = std::max(*log_.state_bytes, limits_.bytes_max);
    return missing <= budget || log_.bytes - limits_.bytes_max <= budget;
  }

 private:
  /// If every replica keeps to half of its share, the node is well below its limit.
  [[nodiscard]] std::uint64_t share_of(std::uint64_t all, std::uint64_t all_max) const {
    return all > all_max ? all_max / (2 * node_.replicas) : UINT64_MAX;
  }
  [[nodiscard]] std::uint64_t bytes_max() const { return std::min(limits_.bytes_max, disk_share_); }
  [[nodiscard]] bool is_large() const {
    return log_.bytes > bytes_max() || log_.weight > node_share_;
  }

  /// The shares leave half of the node's limit to the logs that are kept for members. Members that
  /// are receiving data compete only with each other for it.
  [[nodiscard]] bool is_crowded_out(lag_cause cause, std::uint64_t wanted) const {
    const auto others =
        cause == lag_cause::absent ? node_.others_kept_weight : node_.others_transfer_weight;
    return log_.weight > node_share_ && others + wanted > limits_.node_bytes_max / 2;
  }

  /// Assumes that the entries are equally large.
  [[nodiscard]] std::uint64_t bytes_after(raft::log_index index) const {
    const auto part = static_cast<double>(raft::distance(index, log_.applied)) /
                      static_cast<double>(entries_ + 1);
    return static_cast<std::uint64_t>(part * static_cast<double>(log_.bytes));
  }

  replica_log log_;
  node_logs node_;
  retention_limits limits_;
  std::uint64_t entries_;
  std::uint64_t node_share_;  ///< in weight
  std::uint64_t disk_share_;  ///< in bytes
};

}  // namespace

bool is_long(const replica_log& log, const node_logs& node, const retention_limits& limits) {
  return log_measure(log, node, limits).is_long();
}

retention retention_of(const replica_log& log, const std::vector<member_lag>& members,
                       const node_logs& node, const retention_limits& limits) {
  const log_measure measure(log, node, limits);
  const auto spare = measure.spare_entries();
  if (!measure.is_long() || (measure.entries() <= spare && spare > 0)) return {};
  const raft::log_index unkept{log.applied.value() - spare};
  auto limit = unkept;
  retention decided;
  for (const auto& member : members) {
    if (member.holds >= unkept || !measure.keeps_entries_of(member)) continue;
    limit = std::min(limit, member.holds);
    decided.kept_for = std::max(decided.kept_for.value_or(member.cause), member.cause);
  }
  // Every compaction flushes the state, which a small gain does not justify.
  if (limit >= log.first && raft::distance(log.first, limit) >= measure.entries() / 4) {
    decided.compact_to = limit;
  }
  return decided;
}

}  // namespace troupe::groups
