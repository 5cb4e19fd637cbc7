#include "groups/tables/open_batch.hpp"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "groups/tables/tenant_pace.hpp"

namespace troupe::groups {

bool open_batch::add(propose_request& r) {
  const std::lock_guard lock(guard_);
  if (!is_taken_) proposals_.push_back(std::move(r));
  return !is_taken_;
}

std::vector<propose_request> open_batch::take() {
  const std::lock_guard lock(guard_);
  is_taken_ = true;
  drop_taken();
  return std::exchange(proposals_, {});
}

open_batch::portion open_batch::take_up_to(std::uint64_t cost_max) {
  const std::lock_guard lock(guard_);
  portion taken;
  const auto left = std::span(proposals_).subspan(first_);
  auto end = left.begin();
  for (; end != left.end() && taken.cost < cost_max; ++end) {
    taken.cost +=
        cost_of(std::max<std::size_t>(end->channel_commands.size(), 1), end->command.size());
  }
  taken.is_last = end == left.end();
  if (taken.is_last) {
    is_taken_ = true;
    drop_taken();
    taken.proposals.swap(proposals_);
    return taken;
  }
  taken.proposals.assign(std::make_move_iterator(left.begin()), std::make_move_iterator(end));
  first_ += taken.proposals.size();
  // Not each time, which would move thousands of proposals to take a few.
  if (2 * first_ > proposals_.size()) drop_taken();
  return taken;
}

std::vector<propose_request> open_batch::take_due(clock::time_point now, clock::time_point cutoff) {
  const std::lock_guard lock(guard_);
  const auto is_kept = [&](const propose_request& r) {
    return r.deadline > cutoff || r.deadline - now > now - r.came;
  };
  const auto left = std::span(proposals_).subspan(first_);
  if (std::ranges::all_of(left, is_kept)) return {};
  const auto due = std::ranges::stable_partition(left, is_kept);
  std::vector<propose_request> taken(std::make_move_iterator(due.begin()),
                                     std::make_move_iterator(due.end()));
  proposals_.erase(proposals_.end() - std::ssize(taken), proposals_.end());
  return taken;
}

void open_batch::drop_taken() {
  const auto count = static_cast<std::ptrdiff_t>(std::exchange(first_, 0));
  proposals_.erase(proposals_.begin(), proposals_.begin() + count);
}

std::shared_ptr<open_batch> newest_batch::add(propose_request r) {
  // Outlives the lock: the last owner of a dropped batch runs completions, which may propose.
  std::shared_ptr<open_batch> batch;
  const std::lock_guard lock(guard_);
  batch = batch_.lock();
  if (batch && batch->add(r)) {
    ++added_;
    return nullptr;
  }
  constexpr std::size_t reserved_max = 2048;
  auto fresh = std::make_shared<open_batch>(std::min(std::exchange(added_, 1), reserved_max));
  static_cast<void>(fresh->add(r));
  batch_ = fresh;
  return fresh;
}

}  // namespace troupe::groups
