#include "cluster/planning/replica_keeper.hpp"

#include <chrono>
#include <condition_variable>
#include <optional>
#include <utility>

#include "actors/contained.hpp"
#include "actors/logging.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::groups {

struct replica_keeper::inbox {
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds retry_pause{250};

  std::mutex guard;
  std::condition_variable woken;
  bool is_stopping = false;
  bool is_all_due = true;
  group_ids due;
  group_ids to_read;  ///< they wait for the next linearizable read
  bool is_reading = false;
  group_ids current;  ///< their read has succeeded
  group_ids confirming;
  group_ids to_retry;
  std::optional<clock::time_point> retry_at;
  std::vector<unaccounted_replica> unaccounted;

  template <class Change>
  void post(const Change& change) {
    const std::lock_guard lock(guard);
    change(*this);
    woken.notify_one();
  }
  void retry(const group_ids& ids) {
    to_retry.insert(ids.begin(), ids.end());
    if (!retry_at) retry_at = clock::now() + retry_pause;
  }
  /// False if the keeper is stopping.
  bool wait_for_work(std::unique_lock<std::mutex>& lock) {
    while (!is_stopping) {
      if (retry_at && clock::now() >= *retry_at) {
        retry_at.reset();
        due.merge(std::exchange(to_retry, {}));
      }
      const bool can_read = !is_reading && !to_read.empty();
      if (is_all_due || can_read || !due.empty() || !current.empty()) return true;
      if (const auto until = retry_at) {
        woken.wait_until(lock, *until);
      } else {
        woken.wait(lock);
      }
    }
    return false;
  }
};

replica_keeper::replica_keeper(shard_replicas::parts node,
                               std::shared_ptr<cluster_directory> cluster,
                               actors::fatal_handler fatal)
    : cluster_(std::move(cluster)),
      fatal_(std::move(fatal)),
      inbox_(std::make_shared<inbox>()),
      subscription_(cluster_->subscribe([to = inbox_](const directory_change& change) {
        const bool is_all = change.is_reloaded || change.has_nodes_or_apps;
        to->post([&](inbox& in) {
          in.is_all_due = in.is_all_due || is_all;
          in.due.insert(change.groups.begin(), change.groups.end());
        });
      })),
      worker_([this, node = std::move(node)]() mutable {
        shard_replicas replicas(std::move(node));
        run(replicas);
      }) {}

replica_keeper::~replica_keeper() {
  stop();
}

void replica_keeper::app_added() {
  inbox_->post([](inbox& in) { in.is_all_due = true; });
}

std::vector<unaccounted_replica> replica_keeper::unaccounted() const {
  const std::lock_guard lock(inbox_->guard);
  return inbox_->unaccounted;
}

void replica_keeper::stop() {
  inbox_->post([](inbox& in) { in.is_stopping = true; });
  std::call_once(stopped_, [this] {
    worker_.join();
    subscription_.reset();
  });
}

void replica_keeper::run(shard_replicas& replicas) {
  persistence::name_this_thread("replica_keeper");
  auto& in = *inbox_;
  std::unique_lock lock(in.guard);
  while (in.wait_for_work(lock)) {
    const bool is_all_due = std::exchange(in.is_all_due, false);
    auto due = std::exchange(in.due, {});
    auto current = std::exchange(in.current, {});
    lock.unlock();
    bool is_done = false;
    actors::contained("the replica keeper", [&] {
      if (is_all_due) due.merge(replicas.all());
      is_done = settle(replicas, due, current);
      read_directory();
    });
    lock.lock();
    if (!is_done) {
      due.merge(current);
      in.retry(due);
    }
  }
}

bool replica_keeper::settle(shard_replicas& replicas, const group_ids& due,
                            const group_ids& current) {
  auto next = replicas.settle(due, current);
  inbox_->post([&](inbox& in) {
    in.to_read.merge(next.to_read);
    in.unaccounted = replicas.unaccounted();
  });
  for (const auto& deleted : next.to_confirm) confirm(deleted);
  const auto& failure = next.failure;
  const bool was_failing = std::exchange(is_failing_, !failure.ok());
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
  group_ids asked;
  inbox_->post([&](inbox& in) {
    if (in.is_reading || in.to_read.empty()) return;
    in.is_reading = true;
    asked.swap(in.to_read);
  });
  if (asked.empty()) return;
  cluster_->catch_up([to = inbox_, asked = std::move(asked)](const error& why) {
    to->post([&](inbox& in) {
      in.is_reading = false;
      if (why.code != error_code::ok) return in.retry(asked);
      in.current.insert(asked.begin(), asked.end());
    });
  });
}

void replica_keeper::confirm(const placement::confirm_deletion& deleted) {
  const auto id = deleted.group;
  bool is_new = false;
  inbox_->post([&](inbox& in) { is_new = in.confirming.insert(id).second; });
  if (!is_new) return;
  cluster_->propose(deleted, std::nullopt, [to = inbox_, id](const directory_result&) {
    // Whatever the result: the directory shows whether a confirmation is still needed.
    to->post([id](inbox& in) {
      in.confirming.erase(id);
      in.retry({id});
    });
  });
}

}  // namespace troupe::groups
