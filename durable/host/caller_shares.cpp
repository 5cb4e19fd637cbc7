#include "durable/host/caller_shares.hpp"

#include <algorithm>

namespace troupe::durable {

bool caller_shares::try_add(const std::string& caller, std::uint64_t now_ms) {
  if (now_ms < ceiling_end_ms_ && held_by(caller) >= ceiling_) return false;
  held_.add(caller);
  return true;
}

void caller_shares::make_room_for(const std::string& caller, std::uint64_t now_ms) {
  const auto largest = held_.gives_way_to(caller);
  if (!largest) return;
  const auto most = held_by(*largest);
  // At most half of the difference, or the two would only change places.
  ceiling_ = most - std::min((most - held_by(caller)) / 2, step_max);
  ceiling_end_ms_ = now_ms + ceiling_ms;
}

void call_window::note_call(std::chrono::nanoseconds delay, bool is_full) {
  size_ = is_full && delay <= delay_max ? size_ + 1 : std::max(size_ - 1, size_min);
}

}  // namespace troupe::durable
