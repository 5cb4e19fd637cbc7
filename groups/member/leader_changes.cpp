#include "groups/member/leader_changes.hpp"

#include <algorithm>
#include <utility>

#include "actors/system_clock.hpp"

namespace troupe::groups {

std::optional<leader_change> leader_pause_timer::changed(const raft::soft_state& soft,
                                                         const node_history& history,
                                                         time_point now) {
  const bool had_leader = std::exchange(has_leader_, !soft.leader.is_none());
  if (!has_leader_) return std::nullopt;
  const auto former = std::exchange(leader_, soft.leader);
  const bool is_same_term = std::exchange(term_, soft.term) == soft.term;
  const auto last_message = std::exchange(last_message_, now);
  auto lost = std::exchange(last_contact_, now);
  if (had_leader && is_same_term) return std::nullopt;
  const auto ended = former == self_ ? std::nullopt : history.end_of_contact(former, last_message);
  // A leader that was still working a heartbeat interval later would have sent a message.
  if (ended) lost = std::max(last_message, std::min<time_point>({*ended, lost + heartbeat_, now}));
  auto arrival = is_same_term ? leader_arrival::returned : leader_arrival::elected;
  if (soft.leader == self_ && soft.term == offered_term_) arrival = leader_arrival::handed_over;
  return leader_change{.term = soft.term,
                       .from = former,
                       .to = soft.leader,
                       .arrival = arrival,
                       .lost_ms = node_history::ms_of(lost),
                       .found_ms = node_history::ms_of(now),
                       .time_ms = system_now_ms()};
}

}  // namespace troupe::groups
