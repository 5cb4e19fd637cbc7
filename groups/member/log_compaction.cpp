#include "groups/member/log_compaction.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

namespace troupe::groups {
namespace {

/// Replaces `part` of `sum` with `value`.
void set_part(std::atomic<std::uint64_t>& sum, std::uint64_t& part, std::uint64_t value) {
  if (value == part) return;
  // Unsigned arithmetic makes this a subtraction if the part has shrunk.
  sum.fetch_add(value - std::exchange(part, value), std::memory_order_relaxed);
}

}  // namespace

// ---- the log's size ----------------------------------------------------------------------------

log_compaction::~log_compaction() {
  if (!total_) return;
  resize(0, 0);
  set_kept_for(std::nullopt);
  --total_->replicas;
}

void log_compaction::loaded(std::uint64_t log_bytes) {
  total_ = replica_.node.logs;
  ++total_->replicas;
  resize(log_bytes, log_bytes);  // the sizes of the stored entries are not known
}

std::uint64_t log_compaction::appended(const raft::entries& entries) {
  std::uint64_t bytes = 0;
  std::uint64_t weight = 0;
  for (const auto& e : entries) {
    // As on disk, where a bundle has the overhead of one entry.
    const std::uint64_t size = e->data.size() + raft::entry_overhead_bytes;
    bytes += size;
    weight += std::max(size, entry_weight_min);
  }
  unflushed_bytes_ += bytes;
  resize(log_bytes_ + bytes, weight_ + weight);
  return bytes;
}

void log_compaction::resize(std::uint64_t log_bytes, std::uint64_t weight) {
  set_part(total_->bytes, log_bytes_, log_bytes);
  set_part(total_->weight, weight_, weight);
}

void log_compaction::set_kept_for(std::optional<lag_cause> cause) {
  set_part(total_->kept_weight, kept_weight_, cause ? weight_ : 0);
  set_part(total_->transfer_weight, transfer_weight_, cause > lag_cause::absent ? weight_ : 0);
}

// ---- the other members -------------------------------------------------------------------------

/// Empty until the follower has acknowledged an entry: in this term, and since it last started.
std::optional<member_lag> log_compaction::known_lag(const raft::progress_status& follower,
                                                    bool is_connected) {
  const bool is_streaming = follower.state == raft::progress_state::replicate;
  if (is_streaming && follower.next > replica_.applied) transfers_.erase(follower.id);
  if (const auto sent = transfers_.find(follower.id); sent != transfers_.end()) {
    return member_lag{follower.id, std::max(follower.match, sent->second),
                      is_connected ? lag_cause::transfer : lag_cause::absent};
  }
  if (follower.match.is_none()) return std::nullopt;
  return member_lag{follower.id, follower.match,
                    is_streaming ? lag_cause::streaming : lag_cause::absent};
}

std::vector<member_lag> log_compaction::lagging_members() {
  const auto status = replica_.core->status();
  auto links = replica_.node.link_changes->current().links;
  const auto now = replica_.host.system->clock().now();
  const auto has_left = [&](const auto& item) { return !status.peers.contains(item.first); };
  std::erase_if(transfers_, has_left);
  std::erase_if(absences_, has_left);

  std::vector<member_lag> lagging;
  for (const auto id : status.peers.members()) {
    if (id == status.self) continue;
    const auto& link = links[id];
    auto& past = absences_[id];
    const auto follower = std::ranges::find(status.progress, id, &raft::progress_status::id);
    const bool leads = follower != status.progress.end();
    const auto known = leads ? known_lag(*follower, link.is_connected) : std::nullopt;
    if (!link.is_connected || transfers_.contains(id)) past.seen_at = now;
    const bool may_lag = leads || past.seen_at > now - catch_up_time;
    if (known) {
      lagging.push_back(*known);
    } else if (may_lag && past.given_up_at != link.changed_at) {
      lagging.push_back({id, previous(status.first), lag_cause::absent});
    }
  }
  return lagging;
}

// ---- compacting --------------------------------------------------------------------------------

bool log_compaction::enqueue(const snapshot_request& r) {
  if (waiting_.size() >= requests_max) return false;
  waiting_.push_back(r);
  return true;
}

std::optional<actors::compact_job> log_compaction::start_if_requested() {
  if (is_running_ || waiting_.empty()) return std::nullopt;
  served_ = std::exchange(waiting_, {});
  return start(std::min(replica_.applied, replica_.core->compactable()), lagging_members());
}

std::optional<actors::compact_job> log_compaction::start_if_long() {
  const auto& core = *replica_.core;
  if (is_running_ || replica_.applied < core.first()) return std::nullopt;
  const auto& facts = replica_.facts();
  const retention_limits limits{.entries_max = facts.log_entries_max,
                                .bytes_max = facts.log_bytes_max,
                                .entries_kept = facts.log_entries_kept,
                                .node_bytes_max = facts.node_log_bytes_max,
                                .disk_bytes_max = replica_.node.room->log_bytes_max()};
  const replica_log log{core.first(), replica_.applied, log_bytes_, weight_, state_bytes_};
  const node_logs node{.replicas = total_->replicas,
                       .bytes = total_->bytes,
                       .weight = total_->weight,
                       .others_kept_weight = total_->kept_weight - kept_weight_,
                       .others_transfer_weight = total_->transfer_weight - transfer_weight_};
  // The end of a transfer must be noticed while the log is short, too.
  const bool needs_members = is_long(log, node, limits) || !transfers_.empty();
  const auto members = needs_members ? lagging_members() : std::vector<member_lag>{};
  const auto decided = retention_of(log, members, node, limits);
  set_kept_for(decided.kept_for);
  if (decided.compact_to && *decided.compact_to <= core.compactable(false)) {
    return start(*decided.compact_to, members);
  }
  if (!decided.kept_for || !is_flush_due()) return std::nullopt;
  auto job = start(raft::log_index{}, members);
  job.flush_to = replica_.applied;
  was_flush_ = true;
  return job;
}

/// While a long log is kept, the state is flushed as often as it would be otherwise. That bounds
/// what is applied again after a power loss, and measures the state.
bool log_compaction::is_flush_due() const {
  const auto& facts = replica_.facts();
  return !state_bytes_ || unflushed_bytes_ > facts.log_bytes_max ||
         replica_.applied > flushed_to_ + facts.log_entries_max;
}

actors::compact_job log_compaction::start(raft::log_index limit,
                                          const std::vector<member_lag>& members) {
  for (const auto& member : members) {
    if (member.holds >= limit) continue;
    auto links = replica_.node.link_changes->current().links;
    absences_[member.id].given_up_at = links[member.id].changed_at;
  }
  is_running_ = true;
  was_flush_ = false;
  flushed_to_ = replica_.applied;
  unflushed_bytes_ = 0;
  return {replica_.spec.id, limit, replica_.host.self};
}

bool log_compaction::start_sweep(clock::time_point now) {
  if (total_->weight <= replica_.facts().node_log_bytes_max) return false;
  auto due = total_->next_sweep.load();
  return now >= due &&
         total_->next_sweep.compare_exchange_strong(due, now + std::chrono::seconds{1});
}

void log_compaction::finished(const actors::log_compacted& outcome, std::uint64_t unwritten_bytes) {
  is_running_ = false;
  state_bytes_ = outcome.state_bytes;
  if (!outcome.index.is_none()) set_kept_for(std::nullopt);
  // The remaining entries are assumed to be of the same sizes as before.
  const auto weight_per_byte = static_cast<double>(std::max<std::uint64_t>(weight_, 1)) /
                               static_cast<double>(std::max<std::uint64_t>(log_bytes_, 1));
  const auto bytes = replica_.node.log->bytes(replica_.spec.id) + unwritten_bytes;
  resize(bytes, static_cast<std::uint64_t>(weight_per_byte * static_cast<double>(bytes)));
  for (const auto& r : std::exchange(served_, {})) (*r.done)({});
}

}  // namespace troupe::groups
