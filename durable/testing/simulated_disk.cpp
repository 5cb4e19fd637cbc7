#include "durable/testing/simulated_disk.hpp"

#include <utility>

namespace troupe::durable {

simulated_disk::simulated_disk(checkpoint_ptr initial)
    : hard_{initial->point.term, {}}, base_(initial->point), state_(std::move(initial)) {}

raft::restored_state simulated_disk::restore() const {
  raft::restored_state restored;
  restored.hard = hard_;
  restored.snapshot = base_;
  restored.last = base_.index + log_.size();
  restored.applied = state_->point.index;
  for (const auto& e : log_) {
    if (restored.terms.empty() || restored.terms.back().second != e->term) {
      restored.terms.emplace_back(e->index, e->term);
    }
  }
  return restored;
}

raft::entries simulated_disk::read(const raft::fetch& wanted) const {
  raft::entries found;
  std::uint64_t bytes = 0;
  if (wanted.first <= base_.index) return found;
  for (auto at = distance(base_.index, wanted.first) - 1; at < log_.size(); ++at) {
    bytes += log_[at]->size_bytes();
    if (log_[at]->index > wanted.last || (!found.empty() && bytes > wanted.bytes_max)) break;
    found.push_back(log_[at]);
  }
  return found;
}

void simulated_disk::write(const raft::write& change, const checkpoint_ptr& received) {
  if (change.hard) hard_ = *change.hard;
  if (change.snapshot) {
    base_ = change.snapshot->point;
    log_.clear();
    state_ = received;
  }
  if (change.entries.empty()) return;
  log_.resize(distance(base_.index, change.entries.front()->index) - 1);
  log_.insert(log_.end(), change.entries.begin(), change.entries.end());
}

raft::log_index simulated_disk::save(checkpoint_ptr next) {
  base_ = std::exchange(state_, std::move(next))->point;
  while (!log_.empty() && log_.front()->index <= base_.index) log_.pop_front();
  return base_.index;
}

}  // namespace troupe::durable
