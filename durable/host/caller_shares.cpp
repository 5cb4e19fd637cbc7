#include "durable/host/caller_shares.hpp"

#include <algorithm>

namespace troupe::durable {

bool caller_shares::try_add(const std::string& caller, std::uint64_t now_ms) {
  const auto count = held_by(caller);
  if (now_ms < ceiling_end_ms_ && count >= ceiling_) return false;
  set_held(caller, count + 1);
  return true;
}

void caller_shares::remove(const std::string& caller) {
  set_held(caller, held_by(caller) - 1);
}

caller_shares::excess caller_shares::make_room_for(const std::string& caller,
                                                   std::uint64_t now_ms) {
  if (by_size_.empty()) return {};
  const auto& [most, largest] = *by_size_.rbegin();
  // At most half of the difference, or the two would only change places.
  const auto count = std::min((most - held_by(caller)) / 2, step_max);
  if (count == 0) return {};
  ceiling_ = most - count;
  ceiling_end_ms_ = now_ms + ceiling_ms;
  return {std::string(largest), count};
}

std::size_t caller_shares::held_by(const std::string& caller) const {
  const auto found = held_.find(caller);
  return found == held_.end() ? 0 : found->second;
}

void caller_shares::set_held(const std::string& caller, std::size_t count) {
  const auto at = held_.try_emplace(caller).first;
  by_size_.erase({std::exchange(at->second, count), at->first});
  if (count == 0) {
    held_.erase(at);
  } else {
    by_size_.emplace(count, at->first);
  }
}

void call_window::note_call(std::chrono::nanoseconds delay, bool is_full) {
  size_ = is_full && delay <= delay_max ? size_ + 1 : std::max(size_ - 1, size_min);
}

}  // namespace troupe::durable
