#include "cluster/planning/replica_keeper.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/contained.hpp"
#include "actors/logging.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"

namespace troupe::groups {

replica_keeper::replica_keeper(caf::actor_system& system, shard_replicas::parts node,
                               std::shared_ptr<cluster_directory> cluster,
                               actors::fatal_handler fatal, std::chrono::milliseconds lease)
    : cluster_(std::move(cluster)), host_(node.host), fatal_(std::move(fatal)), lease_(lease) {
  subscription_ = cluster_->subscribe([inbox = inbox_](const directory_change& change) {
    inbox.post([&](replica_events& events) {
      events.is_all_due = events.is_all_due || change.is_reloaded || change.has_nodes_or_apps;
      events.due.insert(change.groups.begin(), change.groups.end());
    });
  });
  loop_.start(system, [this, replicas = std::make_shared<shard_replicas>(std::move(node))](
                          time_point now) { return step(*replicas, now); });
}

void replica_keeper::app_added() {
  inbox_.post([](replica_events& events) { events.is_all_due = true; });
}

void replica_keeper::after_step(completion done) {
  constexpr std::size_t waiting_max = 1'024;
  const auto waiter = std::make_shared<actors::promise>(
      std::move(done), error{error_code::shutting_down, "the node is stopping", {}});
  const bool is_accepted = inbox_.post([&](replica_events& events) {
    if (events.waiting.size() >= waiting_max) return false;
    events.waiting.push_back(waiter);
    return true;
  });
  if (is_accepted || loop_.is_stopped()) return;
  waiter->fail(error_code::overloaded, "too many registrations are in progress; try again");
}

void replica_keeper::stop() {
  loop_.stop_and_wait();
  static_cast<void>(inbox_.take());  // fails those that wait
}

std::vector<unaccounted_replica> replica_keeper::unaccounted() const {
  const std::lock_guard lock(guard_);
  return unaccounted_;
}

std::vector<failed_start> replica_keeper::failed_starts() const {
  const auto host = host_.lock();
  return host ? host->failed_starts() : std::vector<failed_start>{};
}

std::string replica_keeper::delay() const {
  constexpr std::chrono::seconds step_time_max{10};
  const auto host = host_.lock();
  const auto call = host ? host->slow_call() : std::string();
  const std::lock_guard lock(guard_);
  if (!busy_since_ || actors::clock::now() - *busy_since_ < step_time_max) return {};
  if (!call.empty()) return call + " has not returned";
  return failure_.empty() ? "other replicas have taken over 10 s to start or stop" : failure_;
}

replica_keeper::time_point replica_keeper::step(shard_replicas& replicas, time_point now) {
  constexpr std::chrono::milliseconds retry_pause{250};
  auto events = inbox_.take();
  auto& due = events.due;
  is_all_due_ = is_all_due_ || events.is_all_due;
  if (now >= retry_at_) {
    retry_at_ = actors::loop_actor::idle;
    due.merge(std::exchange(to_retry_, {}));
  }
  lease_ended_ = expire_leases(now);
  due.insert(lease_ended_.begin(), lease_ended_.end());
  group_ids current;
  if (const auto has_read = events.has_read) {
    (*has_read ? current : to_retry_).merge(std::exchange(reading_, {}));
  }
  // Whatever the result: the directory shows whether a confirmation is still needed.
  for (const auto id : events.confirmed) confirming_.erase(id);
  to_retry_.merge(events.confirmed);

  std::unique_lock lock(guard_);
  if (!busy_since_) busy_since_ = now;
  lock.unlock();
  bool is_done = false;
  actors::contained("the replica keeper", [&] {
    if (is_all_due_) {
      host_.lock()->update_apps();  // `replicas` owns the host
      due.merge(replicas.all());
    }
    const bool has_work = std::exchange(is_all_due_, false) || !due.empty() || !current.empty();
    is_done = !has_work || settle(replicas, due, current);
    read_directory();
  });
  if (is_done) {
    const std::lock_guard done(guard_);
    busy_since_.reset();
  } else {
    to_retry_.merge(due);
    to_retry_.merge(current);
  }
  if (!is_done || !to_retry_.empty()) retry_at_ = std::min(retry_at_, now + retry_pause);
  for (const auto& waiter : events.waiting) waiter->answer(response{});
  auto next = retry_at_;
  for (const auto& [id, until] : leased_until_) next = std::min(next, until);
  return next;
}

bool replica_keeper::settle(shard_replicas& replicas, const group_ids& due,
                            const group_ids& current) {
  auto next = replicas.settle(due, current);
  to_read_.merge(next.to_read);
  to_retry_.merge(next.to_retry);
  const auto& failure = next.failure;
  std::unique_lock lock(guard_);
  unaccounted_ = replicas.unaccounted();
  const bool was_failing = !std::exchange(failure_, failure.ok() ? "" : failure.message()).empty();
  lock.unlock();
  for (const auto& deleted : next.to_confirm) confirm(deleted);
  if (failure.ok()) return true;
  const bool may_pass = persistence::is_shortage(failure.code()) ||
                        failure.code() == persistence::status_code::stalled;
  if (!may_pass) {
    fatal_("creating or deleting a replica failed: " + persistence::with_remedy(failure));
  } else if (!was_failing) {
    actors::log_warning("replicas cannot be created or deleted yet: {}", failure.message());
  }
  return false;
}

void replica_keeper::read_directory() {
  if (!reading_.empty() || to_read_.empty()) return;
  cluster_->catch_up([inbox = inbox_](const error& why) {
    inbox.post([&](replica_events& events) { events.has_read = why.code == error_code::ok; });
  });
  reading_.swap(to_read_);
}

/// Thesis §6.4.1: a leader with a lease serves reads without its followers. A removal is complete
/// once a majority has confirmed it, and each lease rests on one of those nodes. So none is left if
/// each of them waits, from when its replica has stopped, until its own promise has run out.
bool replica_keeper::awaits_lease(raft::group_id id) {
  if (lease_.count() == 0 || lease_ended_.contains(id)) return false;
  // Not the time of this step, which began before the replica stopped.
  leased_until_.try_emplace(id, std::chrono::steady_clock::now() + lease_);
  return true;
}

group_ids replica_keeper::expire_leases(time_point now) {
  group_ids ended;
  std::erase_if(leased_until_, [&](const auto& lease) {
    return now >= lease.second && ended.insert(lease.first).second;
  });
  return ended;
}

void replica_keeper::confirm(const placement::confirm_deletion& deleted) {
  const auto id = deleted.group;
  const bool is_removal = deleted.order == placement::generation{};
  if ((is_removal && awaits_lease(id)) || !confirming_.insert(id).second) return;
  cluster_->propose(deleted, std::nullopt, [inbox = inbox_, id](const directory_result&) {
    inbox.post([id](replica_events& events) { events.confirmed.insert(id); });
  });
}

}  // namespace troupe::groups
