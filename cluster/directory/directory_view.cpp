#include "cluster/directory/directory_view.hpp"

#include <algorithm>
#include <utility>

#include "raft/invariant.hpp"

namespace troupe::groups {
namespace {

directory_change change_of(const std::vector<directory_row>& rows) {
  directory_change change;
  for (const auto& row : rows) {
    const auto kind = placement::kind_of(row.key);
    if (const auto group = placement::group_of(row.key); !group.is_none()) {
      change.groups.push_back(group);
    } else if (kind != placement::row_kind::load_moved &&
               kind != placement::row_kind::last_removals) {
      change.has_nodes_or_apps = true;
    }
  }
  std::ranges::sort(change.groups);
  change.groups.erase(std::ranges::unique(change.groups).begin(), change.groups.end());
  return change;
}

}  // namespace

void directory_view::read(const std::function<void(const placement::directory&)>& reader) const {
  const std::shared_lock lock(guard_);
  reader(state_);
}

std::shared_ptr<const placement::directory> directory_view::snapshot() const {
  const std::lock_guard turn(snapshot_guard_);
  const std::shared_lock lock(guard_);
  if (!snapshot_ || snapshot_revision_ != revision_) {
    snapshot_ = std::make_shared<const placement::directory>(state_);
    snapshot_revision_ = revision_;
  }
  return snapshot_;
}

std::optional<raft::term> directory_view::leading_term() const {
  const std::shared_lock lock(guard_);
  return leading_term_;
}

std::uint64_t directory_view::now_ms() const {
  const std::shared_lock lock(guard_);
  return estimated_ms();
}

raft::log_index directory_view::index() const {
  const std::shared_lock lock(guard_);
  return index_;
}

std::shared_ptr<void> directory_view::subscribe(listener to_call) {
  auto held = std::make_shared<listener>(std::move(to_call));
  const std::lock_guard lock(listeners_guard_);
  std::erase_if(listeners_, [](const auto& one) { return one.expired(); });
  listeners_.push_back(held);
  return held;
}

void directory_view::replace(placement::directory state, placement::log_clock applied) {
  {
    const std::lock_guard lock(guard_);
    std::swap(state_, state);  // the old state is freed without the lock
    ++revision_;
    advance(applied);
  }
  notify({true, true, {}});
}

void directory_view::update(const std::vector<directory_row>& rows, placement::log_clock applied) {
  {
    const std::lock_guard lock(guard_);
    for (const auto& [key, value] : rows) {
      if (value) {
        const bool is_valid = placement::load_row(state_, key, *value);
        RAFT_CHECK(is_valid, "the directory can read the rows that it writes");
      } else {
        placement::unload_row(state_, key);
      }
      ++revision_;
    }
    advance(applied);
  }
  if (!rows.empty()) notify(change_of(rows));
}

void directory_view::set_leading_term(std::optional<raft::term> term) {
  {
    const std::lock_guard lock(guard_);
    if (std::exchange(leading_term_, term) == term) return;
  }
  notify({});
}

std::uint64_t directory_view::estimated_ms() const {
  const auto elapsed = std::chrono::steady_clock::now() - time_known_at_;
  return time_ms_ + std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
}

void directory_view::advance(placement::log_clock applied) {
  index_ = applied.position.index;
  last_removal_ = state_.last_removal();
  // A follower also goes back to the entry's time. It may lead later, and must then count no more
  // than has passed since that entry. The leader's own entries only show its time at an earlier
  // moment.
  if (leading_term_ && applied.time_ms <= estimated_ms()) return;
  time_ms_ = applied.time_ms;
  time_known_at_ = std::chrono::steady_clock::now();
}

void directory_view::notify(const directory_change& change) {
  std::unique_lock lock(listeners_guard_);
  const auto listeners = listeners_;
  lock.unlock();
  for (const auto& weak : listeners) {
    if (const auto one = weak.lock()) (*one)(change);
  }
}

}  // namespace troupe::groups
