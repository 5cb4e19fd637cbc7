#include "groups/registry/replica_waker.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::groups {
namespace {

/// Otherwise being awake says nothing about whether a group's election is over.
bool quiesces_soon(const node_facts& facts) {
  return facts.quiesce_after_ticks > 0 && facts.quiesce_after_ticks <= facts.election_timeout_ticks;
}

clock::duration time_per_place(const node_facts& facts) {
  return quiesces_soon(facts) ? 2 * facts.election_timeout() : 3 * facts.heartbeat();
}

}  // namespace

void replica_waker::start(caf::actor_system& system, node_parts& node, std::size_t places) {
  queue_.emplace(places);
  const actors::inbox<std::set<group_entry_ptr>> inbox(loop_);
  node.link_changes->on_event([inbox] { inbox.post([](auto& /*entries*/) {}); });
  node.wake_in_turn = [inbox](const group_entry_ptr& entry) {
    inbox.post([&](auto& entries) { entries.insert(entry); });
  };
  loop_.start(system, [this, node, inbox, places, has_failed = false](auto now) mutable {
    // An exception in the previous step may have lost any of the replicas.
    if (std::exchange(has_failed, true)) {
      queue_.emplace(places);
      woken_.clear();
      enqueue_all(*node.groups);
    }
    // By id, so that the order does not depend on addresses, and is similar on all nodes.
    const auto taken = inbox.take();
    std::vector entries(taken.begin(), taken.end());
    std::ranges::sort(entries, {}, &group_entry::id);
    for (const auto& entry : entries) enqueue(*entry);
    const auto next = step(node, now);
    has_failed = false;
    return next;
  });
}

/// The directory is needed to repair and to reach the other groups, so it never waits.
void replica_waker::enqueue(const group_entry& entry) {
  if (!entry.is_dormant() || entry.id() == codec::directory_group) return wake_now(entry);
  queue_->add(entry.id());
}

/// Followers come first, because they may have lost their leader. A replica that is waiting already
/// keeps its position, so a flapping link starves no group.
void replica_waker::enqueue_all(const local_groups& groups) {
  auto all = groups.all();
  std::ranges::stable_partition(all, [](const auto& entry) { return !entry->leads(); });
  for (const auto& entry : all) enqueue(*entry);
}

void replica_waker::wake_next(const node_parts& node, clock::time_point now) {
  while (allowed_ > 0) {
    const auto id = queue_->next();
    if (!id) return;
    auto entry = node.groups->find(*id);
    // The registry queues a replica again when it has an actor. One that is awake needs no place.
    if (!entry || !entry->actor() || !entry->is_dormant()) {
      if (entry) wake_now(*entry);
      queue_->make_room(*id);
      continue;
    }
    --allowed_;
    entry->set_dormant(false);
    wake_now(*entry);
    woken_.push_back({std::move(entry), now + time_per_place(*node.facts)});
  }
}

/// An overdue replica that has a leader is merely busy. One without shows that a disk or another
/// node does not keep up, so no other is woken. But it may never find one, so those leave one by
/// one.
void replica_waker::free_places(const node_facts& facts, clock::time_point now) {
  const bool waits_for_dormancy = quiesces_soon(facts);
  std::size_t overdue = 0;
  std::erase_if(woken_, [&](const woken_replica& woken) {
    const bool is_busy = !waits_for_dormancy || woken.entry->serves() == group_entry::service::all;
    const bool is_over =
        woken.entry->is_dormant() || (now >= woken.until && (is_busy || ++overdue == 1));
    if (is_over) queue_->make_room(woken.entry->id());
    return is_over;
  });
  if (overdue > 1) allowed_ = 0;
}

clock::time_point replica_waker::step(const node_parts& node, clock::time_point now) {
  const auto latest = node.link_changes->latest();
  if (std::exchange(event_, latest) != latest) enqueue_all(*node.groups);

  const auto tick = node.facts->tick;
  if (next_tick_ == actors::loop_actor::idle || now >= next_tick_) {
    allowed_ = wakes_per_tick(now - std::min(now, next_tick_), tick);
    next_tick_ = now + tick;
    free_places(*node.facts, now);
  }
  wake_next(node, now);
  if (woken_.empty()) next_tick_ = actors::loop_actor::idle;
  return next_tick_;
}

}  // namespace troupe::groups
