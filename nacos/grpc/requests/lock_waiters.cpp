#include "nacos/grpc/requests/lock_waiters.hpp"

#include <utility>

namespace troupe::grpc {

bool lock_waiters::add(const lock_name& lock, const std::string& owner, const session_ptr& who,
                       std::uint64_t until_ms) {
  const std::lock_guard guard(mutex_);
  const auto known = locks_.find(lock);
  if (known == locks_.end() || !known->second.contains(owner)) {
    if (size_ == waiters_max) return false;
    ++size_;
  }
  locks_[lock][owner] = {who, until_ms, 0};
  return true;
}

void lock_waiters::remove(const lock_name& lock, const std::string& owner) {
  const std::lock_guard guard(mutex_);
  const auto known = locks_.find(lock);
  if (known == locks_.end()) return;
  size_ -= known->second.erase(owner);
  if (known->second.empty()) locks_.erase(known);
}

std::vector<lock_waiters::lock_name> lock_waiters::next_locks(std::uint64_t now_ms) {
  const std::lock_guard guard(mutex_);
  std::vector<lock_name> out;
  auto at = locks_.lower_bound(next_);
  while (at != locks_.end() && out.size() < processors::locks::queried_locks_max) {
    size_ -= std::erase_if(at->second, [now_ms](const auto& each) {
      const auto who = each.second.who.lock();
      return !who || who->has_ended() || each.second.until_ms <= now_ms;
    });
    if (at->second.empty()) {
      at = locks_.erase(at);
    } else {
      out.push_back((at++)->first);
    }
  }
  next_ = at == locks_.end() ? lock_name() : at->first;
  return out;
}

void lock_waiters::notify(const lock_name& lock, const processors::locks::availability& state,
                          std::uint64_t now_ms) {
  std::vector<std::pair<std::string, session_ptr>> due;
  {
    const std::lock_guard guard(mutex_);
    const auto known = locks_.find(lock);
    if (known == locks_.end()) return;
    auto& all = known->second;
    auto [at, end] =
        state.is_free ? std::pair(all.begin(), all.end()) : all.equal_range(state.reserved_for);
    for (; at != end; ++at) {
      auto who = at->second.who.lock();
      if (!who || now_ms < at->second.quiet_until_ms) continue;
      at->second.quiet_until_ms = now_ms + repeated_after_ms;
      due.emplace_back(at->first, std::move(who));
    }
  }
  for (const auto& [owner, who] : due) {
    if (!who->is_signed_in()) continue;
    json_members more;
    more.text("lockKey", lock.name)
        .text("lockType", lock.is_reentrant ? "REENTRANT" : "NON_REENTRANT")
        .text("owner", owner)
        .text("notificationType", "AVAILABLE");
    who->push("LockNotificationRequest", "lock", who->next_request(), more);
  }
}

}  // namespace troupe::grpc
