#include "durable/host/waiting_polls.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/callback.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/host/hosted_store.hpp"

namespace troupe::durable {

struct waiting_polls::poll {
  poll_query query;  ///< with a wait_ms of 0
  completion done;
  std::uint64_t wait_end_ms = 0;
  std::uint64_t deadline_ms = 0;
  std::uint64_t arrival = 0;
  std::optional<response> last_reply{};
  bool is_last_query = false;
  bool is_cancelled = false;
  bool has_changed = false;                 ///< since the query in flight was sent
  std::optional<schedule::iterator> due{};  ///< nullopt while a query is in flight

  void end_early() const {
    actors::call_back(done, last_reply ? result(*last_reply) : without_update(query));
  }
  /// Whether a query would have too little time left.
  [[nodiscard]] bool is_late(std::uint64_t now_ms) const {
    return now_ms > wait_end_ms + (deadline_ms - wait_end_ms) / 2;
  }
};

bool waiting_polls::by_arrival::operator()(const poll_ptr& a, const poll_ptr& b) const {
  return a->arrival < b->arrival;
}

result without_update(const poll_query& query) {
  if (!query.after) {
    return raft::unexpected(error{error_code::read_timed_out, "the poll was ended early", {}});
  }
  const poll_reply reply{.cursor = *query.after, .revision = query.revision.value_or(0)};
  return response{raft::bytes(encode_reply(reply)), {}, {}};
}

std::function<void()> waiting_polls::add(poll_query query, std::uint64_t timeout_ms,
                                         std::uint64_t now_ms, completion done) {
  constexpr std::uint64_t last_query_ms = 1'000;
  const auto wait_ms =
      std::min<std::uint64_t>({std::exchange(query.wait_ms, 0), poll_wait_ms_max,
                               timeout_ms - std::min(timeout_ms / 2, last_query_ms)});
  const auto p = std::make_shared<poll>(
      poll{std::move(query), std::move(done), now_ms + wait_ms, now_ms + timeout_ms});
  std::unique_lock lock(mutex_);
  p->arrival = ++arrivals_;
  // Before the query, so that no commit falls between the reply and the wait.
  auto& of_actor = by_actor_[p->query.actor];
  of_actor.insert(p);
  ++size_;
  const bool is_moving = in_flight_ >= queries_max || has_queue();
  // In the queue it may share a query with the actor's other polls.
  // After a release nothing runs it.
  const bool must_wait = !released_with_ && (is_moving || of_actor.size() > 1);
  if (must_wait) {
    set_due(p, 0);
  } else {
    ++in_flight_;
  }
  lock.unlock();
  if (!must_wait) send_queries({p}, now_ms);
  if (must_wait && !is_moving) wake_();
  return [weak_self = weak_from_this(), weak_poll = std::weak_ptr(p)] {
    const auto self = weak_self.lock();
    const auto held = weak_poll.lock();
    if (self && held) self->cancel(held);
  };
}

void waiting_polls::cancel(const poll_ptr& p) {
  std::unique_lock lock(mutex_);
  p->is_cancelled = true;
  // After a release, the poll is complete and `due` is invalid.
  if (released_with_ || !p->due) return;
  due_.erase(*p->due);
  p->due.reset();
  remove(p);
  lock.unlock();
  p->end_early();
}

// Always linearizable, because each query may reach another replica. One that restarts may be
// behind the cursor, and one that a restore has not reached may have discarded events after it.
//
// Polls with the same query share it, which is as good as their own, because it starts after all of
// them.
void waiting_polls::send_queries(const std::vector<poll_ptr>& polls, std::uint64_t now_ms) {
  using request = std::pair<std::string, std::chrono::milliseconds>;
  std::map<request, std::vector<poll_ptr>> sharing;
  std::vector<decltype(sharing)::iterator> in_order;
  for (const auto& p : polls) {
    p->is_last_query = now_ms >= p->wait_end_ms;
    const auto left_ms = p->deadline_ms > now_ms ? p->deadline_ms - now_ms : 1;
    const auto timeout = std::min(query_options{}.timeout, std::chrono::milliseconds(left_ms));
    const auto [at, is_new] = sharing.try_emplace({encode(shard_query{p->query}), timeout});
    if (is_new) in_order.push_back(at);
    at->second.push_back(p);
  }
  for (const auto at : in_order) {
    send_(raft::bytes(std::string(at->first.first)), {.timeout = at->first.second},
          [self = shared_from_this(), waiting = std::move(at->second)](const result& outcome) {
            // First, or each batch of the queue would search for the leader in its turn.
            if (!outcome && outcome.error().code == error_code::no_leader) {
              self->fail_queued(outcome.error());
            }
            for (const auto& p : waiting) self->replied(p, outcome);
          });
  }
}

void waiting_polls::replied(const poll_ptr& p, result outcome) {
  std::optional<event_cursor> wait_after;
  if (outcome && !p->is_last_query) {
    const auto reply = decode_reply<poll_reply>(outcome->data.view());
    if (reply && !has_update(p->query, *reply)) wait_after = reply->cursor;
  }
  std::unique_lock lock(mutex_);
  --in_flight_;
  const bool frees_queue = has_queue();
  if (p->is_cancelled) wait_after.reset();
  if (!wait_after || released_with_) {
    remove(p);
    // After an empty reply the client would poll this node again, without a pause.
    if (wait_after) {
      outcome = raft::unexpected(error{*released_with_, "the replica is stopping", {}});
    }
    lock.unlock();
    if (frees_queue) wake_();
    return actors::call_back(p->done, std::move(outcome));
  }
  p->query.after = wait_after;
  p->last_reply = *std::move(outcome);
  set_due(p, std::exchange(p->has_changed, false) ? 0 : p->wait_end_ms);
  const bool is_next = due_.begin()->second == p;
  lock.unlock();
  if (is_next || frees_queue) wake_();
}

void waiting_polls::fail_queued(const error& why) {
  std::vector<poll_ptr> failed;
  std::unique_lock lock(mutex_);
  while (has_queue()) {
    const auto& p = failed.emplace_back(due_.begin()->second);
    due_.erase(*std::exchange(p->due, std::nullopt));
    remove(p);
  }
  lock.unlock();
  for (const auto& p : failed) actors::call_back(p->done, raft::unexpected(why));
}

void waiting_polls::repeat_all() {
  std::unique_lock lock(mutex_);
  mark_all_changed();
  const bool is_due = has_queue();
  lock.unlock();
  if (is_due) wake_();
}

void waiting_polls::committed(const commit_summary& summary) {
  std::unique_lock lock(mutex_);
  last_end_.reset();
  if (size_ == 0) return;
  if (summary.is_reloaded) mark_all_changed();
  for (const auto& handled : summary.handlers) {
    const auto found = handled.has_changed ? by_actor_.find(handled.actor) : by_actor_.end();
    if (found == by_actor_.end()) continue;
    for (const auto& p : found->second) {
      if (!handled.is_quiet || p->query.revision) mark_changed(p);
    }
  }
  const bool is_due = has_queue();
  lock.unlock();
  if (is_due) wake_();
}

void waiting_polls::keys_changed(const std::vector<std::string>& keys, const event_cursor& end) {
  std::unique_lock lock(mutex_);
  for (std::size_t i = 0; i < keys.size() && size_ != 0; ++i) {
    mark_prefixes_of(keys[i]);
    const auto found = by_actor_.find({std::string(key_watch), keys[i]});
    if (found == by_actor_.end()) continue;
    for (const auto& p : found->second) mark_changed(p);
  }
  last_end_ = end;
  const bool is_due = has_queue();
  lock.unlock();
  if (is_due) wake_();
}

/// The next watched prefix of `rest` is a prefix of the entry at or before `rest` too.
void waiting_polls::mark_prefixes_of(const std::string& key) {
  actor_address rest{std::string(prefix_watch), key};
  for (;;) {
    auto before = by_actor_.upper_bound(rest);
    if (before == by_actor_.begin() || (--before)->first.type != prefix_watch) return;
    const auto& watched = before->first.key;
    auto common =
        static_cast<std::size_t>(std::ranges::mismatch(watched, rest.key).in1 - watched.begin());
    if (common == watched.size()) {
      for (const auto& p : before->second) mark_changed(p);
      if (common == 0) return;
      --common;
    }
    rest.key.resize(common);
  }
}

/// For a poll that no commit has concerned since it sent its last query.
void waiting_polls::skip_unrelated_events(poll& p) const {
  if (last_end_ && last_end_->event > p.query.after->event) p.query.after = last_end_;
}

std::uint64_t waiting_polls::run(std::uint64_t now_ms) {
  constexpr std::size_t turn_polls_max = 1024;
  std::vector<poll_ptr> due;
  std::vector<poll_ptr> late;
  std::unique_lock lock(mutex_);
  auto timed = due_.upper_bound(0);
  while (timed != due_.end() && timed->first <= now_ms) mark_changed(poll_ptr((timed++)->second));
  while (has_queue() && in_flight_ < queries_max && late.size() < turn_polls_max) {
    const auto p = std::move(due_.extract(due_.begin()).mapped());
    p->due.reset();
    if (p->is_late(now_ms)) {
      remove(p);
      late.push_back(p);
    } else {
      ++in_flight_;
      due.push_back(p);
    }
  }
  // A full queue moves on with the next reply.
  const auto next = in_flight_ < queries_max ? due_.begin() : timed;
  const auto next_ms = next == due_.end() ? never_ms : next->first;
  lock.unlock();
  send_queries(due, now_ms);
  for (const auto& p : late) actors::call_back(p->done, without_update(p->query));
  return next_ms;
}

void waiting_polls::release(error_code code) {
  std::unique_lock lock(mutex_);
  released_with_ = released_with_.value_or(code);
  const auto waiting = std::exchange(due_, {});
  for (const auto& [due_ms, p] : waiting) remove(p);
  lock.unlock();
  for (const auto& [due_ms, p] : waiting) p->end_early();
}

std::size_t waiting_polls::size() const {
  const std::lock_guard lock(mutex_);
  return size_;
}

void waiting_polls::mark_changed(const poll_ptr& p) {
  if (!p->due) {
    p->has_changed = true;
  } else if ((*p->due)->first != 0) {
    skip_unrelated_events(*p);
    set_due(p, 0);
  }
}

void waiting_polls::mark_all_changed() {
  for (const auto& [actor, polls] : by_actor_) {
    for (const auto& p : polls) mark_changed(p);
  }
}

void waiting_polls::set_due(const poll_ptr& p, std::uint64_t due_ms) {
  if (p->due) due_.erase(*p->due);
  p->due = due_.emplace(due_ms, p);
}

void waiting_polls::remove(const poll_ptr& p) {
  const auto found = by_actor_.find(p->query.actor);
  found->second.erase(p);
  if (found->second.empty()) by_actor_.erase(found);
  --size_;
}

}  // namespace troupe::durable
