#include "durable/host/caller_gate.hpp"

#include <atomic>
#include <vector>

#include "actors/callback.hpp"
#include "actors/deadline.hpp"
#include "groups/time/clock_exchange.hpp"

namespace troupe::durable {
namespace {

void reject_at_gate(const completion& done, std::string why, error_reason reason = {}) {
  actors::call_back(done,
                    raft::unexpected(error{error_code::overloaded, std::move(why), {}, reason}));
}

std::string largest_share_text(const std::string& what) {
  return "the limit on " + what + " is reached, and you hold the most; end some, or try again";
}

}  // namespace

bool is_shared_limit(const error& why) {
  return why.code == error_code::overloaded && why.reason == error_reason::unspecified;
}

// ---- watches -----------------------------------------------------------------------------------

caller_gate::canceller caller_gate::watch(const std::string& caller,
                                          const std::function<canceller(completion)>& send,
                                          completion done) {
  if (caller.empty()) return send(std::move(done));
  std::unique_lock lock(mutex_);
  if (!watches_.try_add(caller, groups::read_local_time().monotonic_ms)) {
    lock.unlock();
    reject_at_gate(done, largest_share_text("watches"));
    return {};
  }
  const watch_id id{caller, ++last_watch_};
  cancellers_.try_emplace(id);
  lock.unlock();

  const auto has_room = std::make_shared<std::atomic<bool>>(false);
  auto cancel = send([self = shared_from_this(), id, has_room, done = std::move(done)](result r) {
    *has_room = self->end_watch(id, r);
    done(std::move(r));
  });
  if (*has_room) return [] {};
  lock.lock();
  if (const auto held = cancellers_.find(id); held != cancellers_.end()) held->second = cancel;
  return cancel;
}

bool caller_gate::end_watch(const watch_id& id, const result& outcome) {
  std::unique_lock lock(mutex_);
  cancellers_.erase(id);
  watches_.remove(id.first);
  if (outcome || !is_shared_limit(outcome.error())) return false;
  const auto largest = watches_.make_room_for(id.first, groups::read_local_time().monotonic_ms);
  // The oldest, because a poll on another node keeps its place there until its time is over.
  std::vector<canceller> ended;
  auto at = cancellers_.lower_bound({largest.caller, 0});
  while (ended.size() < largest.count && at != cancellers_.end() &&
         at->first.first == largest.caller) {
    if (at->second) ended.push_back(std::move(at->second));
    at = cancellers_.erase(at);
  }
  lock.unlock();
  for (const auto& cancel : ended) cancel();
  return largest.count != 0;
}

// ---- calls -------------------------------------------------------------------------------------

completion caller_gate::admit_call(const std::string& caller, completion done) {
  if (caller.empty()) return done;
  std::unique_lock lock(mutex_);
  const bool is_admitted = calls_.try_add(caller, groups::read_local_time().monotonic_ms);
  lock.unlock();
  if (!is_admitted) {
    reject_at_gate(done, largest_share_text("calls in progress"));
    return {};
  }
  // A call cannot be taken back, so a share above the ceiling shrinks only as its calls end.
  return [self = shared_from_this(), caller, done = std::move(done)](result r) {
    std::unique_lock ending(self->mutex_);
    self->calls_.remove(caller);
    if (!r && is_shared_limit(r.error())) {
      self->calls_.make_room_for(caller, groups::read_local_time().monotonic_ms);
    }
    ending.unlock();
    done(std::move(r));
  };
}

void caller_gate::send_in_turn(const queue_id& id, std::chrono::milliseconds timeout,
                               call_sender send, completion done) {
  const auto deadline = deadline_after(std::chrono::steady_clock::now(), timeout);
  std::unique_lock lock(mutex_);
  auto& own = queues_[id];
  if (own.in_flight >= own.window.size() && queued_ >= queued_max) {
    lock.unlock();
    return reject_at_gate(done, "this node already holds " + std::to_string(queued_max) + " calls");
  }
  own.waiting.push_back({deadline, std::move(send), std::move(done)});
  ++queued_;
  send_queued(id, std::move(lock));
}

/// Only one thread sends a caller's calls, which keeps their order, and keeps calls that fail at
/// once from nesting.
void caller_gate::send_queued(const queue_id& id, std::unique_lock<std::mutex> lock) {
  auto& own = queues_.at(id);
  if (std::exchange(own.is_sending, true)) return;
  for (; !own.waiting.empty() && own.in_flight < own.window.size(); lock.lock()) {
    auto next = std::move(own.waiting.front());
    own.waiting.pop_front();
    --queued_;
    ++own.in_flight;
    lock.unlock();
    const auto sent = std::chrono::steady_clock::now();
    completion ended = [self = shared_from_this(), id, sent,
                        done = std::move(next.done)](result r) {
      const bool has_run = r.has_value();
      actors::call_back(done, std::move(r));
      std::unique_lock ending(self->mutex_);
      auto& queue = self->queues_.at(id);
      --queue.in_flight;
      if (has_run) {
        queue.window.note_call(std::chrono::steady_clock::now() - sent, !queue.waiting.empty());
      }
      self->send_queued(id, std::move(ending));
    };
    const auto left = next.deadline - sent;
    if (left.count() > 0) {
      next.send(std::chrono::ceil<std::chrono::milliseconds>(left), std::move(ended));
    } else {
      reject_at_gate(ended, "the call has timed out behind your other calls; send fewer at once",
                     error_reason::app_busy);
    }
  }
  own.is_sending = false;
  if (own.in_flight == 0) queues_.erase(id);
}

}  // namespace troupe::durable
