#include "groups/processing/query_pool.hpp"

#include <algorithm>
#include <deque>
#include <exception>
#include <mutex>

#include "actors/applying/monitored_state.hpp"
#include "actors/logging.hpp"

namespace troupe::groups {
namespace {

struct pooled_query {
  std::shared_ptr<const processor> answerer;
  actors::waiting_query query;
  std::shared_ptr<persistence::group_state> data;
};

struct worker {
  query_worker_actor actor;
  bool at_work = false;  ///< an answer_next is on its way to it, or being handled
};

reply ask(const processor& p, std::string_view request, const persistence::state_view& view,
          actors::apply_monitor* monitor) {
  try {
    return p.query(request, view);
  } catch (const std::exception& e) {
    if (monitor != nullptr) monitor->note_exception("a query", e.what());
    return reply::refused(std::string("the processor failed: ") + e.what());
  } catch (...) {
    if (monitor != nullptr) monitor->note_exception("a query", "not a std::exception");
    return reply::refused("the processor failed");
  }
}

/// Who asks need not know where our files are.
void fail_reading(actors::promise& done, const persistence::status& why) {
  if (why.code() == persistence::status_code::fenced) {
    return done.fail(error_code::no_leader, "the replica was deleted from this node");
  }
  actors::log_error("a query failed: {}", why.message());
  if (why.code() == persistence::status_code::lacking) {
    return done.fail(error_code::overloaded, "the node is short of memory or open files");
  }
  done.fail(error_code::storage_failed, "the node cannot read its disk; see its log");
}

}  // namespace

struct query_pool::desk {
  std::mutex guard;
  std::uint32_t queries_max = 0;
  std::deque<pooled_query> waiting;
  const actors::queue_length length = std::make_shared<std::atomic<std::size_t>>(0);
  std::vector<worker> workers;  ///< none once the pool was stopped

  /// While something waits, nobody is idle.
  void wake(worker& w) {
    if (w.at_work || waiting.empty()) return;
    w.at_work = true;
    actors::send(w.actor, answer_next{});
  }

  std::optional<pooled_query> take(const caf::actor_addr& who) {
    std::lock_guard lock(guard);
    if (!waiting.empty()) {
      std::optional<pooled_query> next(std::move(waiting.front()));
      waiting.pop_front();
      *length = waiting.size();
      return next;
    }
    for (auto& w : workers) {
      if (w.actor.address() == who) w.at_work = false;
    }
    return std::nullopt;
  }
};

namespace {

/// Commits go on meanwhile. If they never pause, the index is one that the view has passed.
std::pair<std::unique_ptr<persistence::state_view>, raft::log_index> view_with_index(
    persistence::group_state& data, bool needs_index) {
  constexpr int attempts_max = 8;
  if (!needs_index) return {data.view(), raft::log_index{}};
  for (int attempt = 1;; ++attempt) {
    const auto index = data.applied();
    auto view = data.view();
    if (data.applied() == index || attempt == attempts_max) return {std::move(view), index};
  }
}

query_worker_actor::behavior_type make_worker(query_worker_actor::pointer self,
                                              std::shared_ptr<query_pool::desk> desk) {
  return {[=](answer_next) {
    auto next = desk->take(self->address());
    if (!next) return;
    const auto* monitored = dynamic_cast<const actors::monitored_state*>(next->data.get());
    auto* const monitor = monitored == nullptr ? nullptr : &monitored->monitor();
    std::optional<actors::processor_call> call;
    if (monitor != nullptr) call.emplace(*monitor, actors::activity::pooled_query);
    const auto [view, index] = view_with_index(*next->data, next->query.after.has_value());
    answer_query(*next->answerer, next->query, *view, self->clock().now(), monitor, index);
    actors::send(query_worker_actor(self), answer_next{});
  }};
}

}  // namespace

void answer_query(const processor& p, actors::waiting_query& query,
                  const persistence::state_view& view, clock::time_point now,
                  actors::apply_monitor* monitor, raft::log_index index) {
  auto& done = *query.done;
  if (query.deadline <= now) {
    return done.fail(error_code::read_timed_out, "the query timed out in the queue");
  }
  auto r = ask(p, query.request.view(), view, monitor);
  // A read that failed looks like "absent" to the processor: what it made of it is worth nothing.
  if (const auto read = view.read_status(); !read.ok()) {
    return fail_reading(done, read);
  }
  if (!r.success) return done.fail({r.code, std::move(r.error), {}, r.reason});
  done.answer(
      response{raft::bytes(std::move(r.data)), query.after ? index : raft::log_index{}, {}});
}

query_pool::query_pool(caf::actor_system& system, std::size_t workers, std::uint32_t queries_max)
    : system_(system), desk_(std::make_shared<desk>()) {
  desk_->queries_max = queries_max;
  for (std::size_t i = 0; i < workers; ++i) {
    desk_->workers.push_back({actors::spawn_blocking(system_, make_worker, desk_)});
  }
}

void query_pool::answer(std::shared_ptr<const processor> p, actors::waiting_query&& query,
                        std::shared_ptr<persistence::group_state> data) {
  auto& done = *query.done;
  std::unique_lock lock(desk_->guard);
  // Answered without the lock: a caller may ask again at once.
  if (desk_->workers.empty()) {
    lock.unlock();
    return done.fail(error_code::shutting_down, "the node is stopping");
  }
  if (desk_->waiting.size() >= desk_->queries_max) {
    lock.unlock();
    return done.fail(error_code::overloaded,
                     "more than " + std::to_string(desk_->queries_max) + " queries are waiting");
  }
  desk_->waiting.push_back({std::move(p), std::move(query), std::move(data)});
  *desk_->length = desk_->waiting.size();
  auto& workers = desk_->workers;
  const auto idle =
      std::find_if(workers.begin(), workers.end(), [](const worker& w) { return !w.at_work; });
  if (idle != workers.end()) desk_->wake(*idle);
}

std::optional<query_worker_actor> query_pool::replace(const caf::actor_addr& ended) {
  std::lock_guard lock(desk_->guard);
  for (auto& w : desk_->workers) {
    if (w.actor.address() != ended) continue;
    w = {actors::spawn_blocking(system_, make_worker, desk_)};
    desk_->wake(w);
    return w.actor;
  }
  return std::nullopt;
}

std::vector<query_worker_actor> query_pool::workers() const {
  std::lock_guard lock(desk_->guard);
  std::vector<query_worker_actor> all;
  for (const auto& w : desk_->workers) all.push_back(w.actor);
  return all;
}

actors::queue_length query_pool::waiting() const {
  return desk_->length;
}

void query_pool::stop() {
  std::deque<pooled_query> left;
  {
    std::lock_guard lock(desk_->guard);
    for (const auto& w : desk_->workers) actors::stop(w.actor);
    desk_->workers.clear();
    left.swap(desk_->waiting);
    *desk_->length = 0;
  }
  for (auto& q : left) {
    q.query.done->fail(error_code::shutting_down, "the node is stopping");
  }
}

}  // namespace troupe::groups
