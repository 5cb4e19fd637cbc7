#include "groups/tables/node_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {
namespace {

node_contact* open_contact(std::vector<node_contact>& contacts, raft::node_id node) {
  const auto found = std::ranges::find_if(contacts, [node](const node_contact& each) {
    return each.node == node && each.to_ms == contact_not_ended;
  });
  return found == contacts.end() ? nullptr : &*found;
}

void end_contact(std::vector<node_contact>& contacts, raft::node_id node,
                 node_history::time_point since) {
  auto* const ended = open_contact(contacts, node);
  if (ended != nullptr) ended->to_ms = std::max(ended->from_ms, node_history::ms_of(since));
}

}  // namespace

std::uint64_t node_history::ms_of(time_point time) {
  return static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::milliseconds{1});
}

void node_history::begin_contact(raft::node_id node, time_point since) {
  if (open_contact(contacts_, node) != nullptr) return;
  contacts_.push_back({node, ms_of(since)});
  if (contacts_.size() <= contacts_max) return;
  const auto oldest = std::ranges::min_element(contacts_, {}, &node_contact::to_ms);
  const auto forgotten_ms = oldest->to_ms;
  contacts_.erase(oldest);
  // Otherwise the forgotten contact would pass for an absence of that peer.
  for (auto& each : contacts_) {
    if (each.node == self_) each.from_ms = std::max(each.from_ms, forgotten_ms);
  }
}

void node_history::pulse(raft::node_id self, time_point now, time_point overdue_at) {
  const std::scoped_lock lock(guard_);
  if (std::exchange(self_, self).is_none()) changes_since_ms_ = ms_of(now);
  if (now > overdue_at_) {
    end_contact(contacts_, self, last_pulse_);
  } else {
    begin_contact(self, now);
  }
  last_pulse_ = now;
  overdue_at_ = overdue_at;
}

void node_history::set_contact(raft::node_id peer, bool is_up, time_point since) {
  const std::scoped_lock lock(guard_);
  if (is_up) return begin_contact(peer, since);
  end_contact(contacts_, peer, since);
}

void node_history::note(leader_change change) {
  const std::scoped_lock lock(guard_);
  if (changes_.size() == leader_changes_max) {
    changes_since_ms_ = std::max(changes_since_ms_, changes_.back().found_ms + 1);
    changes_.pop_back();
  }
  changes_.push_front(std::move(change));
}

std::optional<node_history::time_point> node_history::end_of_contact(raft::node_id peer,
                                                                     time_point time) const {
  const std::scoped_lock lock(guard_);
  auto end_ms = contact_not_ended;
  for (const auto& each : contacts_) {
    if (each.node == peer && each.from_ms <= ms_of(time)) end_ms = each.to_ms;
  }
  if (end_ms == contact_not_ended) return std::nullopt;
  return time_point(std::chrono::milliseconds(static_cast<std::int64_t>(end_ms)));
}

std::vector<leader_change> node_history::successions_of(raft::group_id group) const {
  const std::scoped_lock lock(guard_);
  std::vector<leader_change> found;
  for (const auto& change : changes_) {
    if (change.id == group && change.is_succession()) found.push_back(change);
    if (found.size() == listed_leader_changes_max) break;
  }
  return found;
}

history_report node_history::report(time_point now) const {
  const std::scoped_lock lock(guard_);
  history_report made{ms_of(now), contacts_, changes_since_ms_};
  made.changes.assign(changes_.begin(), changes_.end());
  if (now > overdue_at_) end_contact(made.contacts, self_, last_pulse_);
  return made;
}

}  // namespace troupe::groups
