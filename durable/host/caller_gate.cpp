#include "durable/host/caller_gate.hpp"

#include "actors/callback.hpp"
#include "actors/deadline.hpp"
#include "groups/time/clock_exchange.hpp"

namespace troupe::durable {
namespace {

void reject_at_gate(const completion& done, std::string why, error_reason reason = {}) {
  actors::call_back(done,
                    raft::unexpected(error{error_code::overloaded, std::move(why), {}, reason}));
}

}  // namespace

bool is_shared_limit(const error& why) {
  return why.code == error_code::overloaded && why.reason == error_reason::unspecified;
}

completion caller_gate::admit_call(const std::string& caller, completion done) {
  if (caller.empty()) return done;
  std::unique_lock lock(mutex_);
  const bool is_admitted = calls_.try_add(caller, groups::read_local_time().monotonic_ms);
  lock.unlock();
  if (!is_admitted) {
    reject_at_gate(
        done,
        "the limit on calls in progress is reached, and you hold the most; end some, or try again");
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
