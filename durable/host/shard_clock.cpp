#include "durable/host/shard_clock.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>

#include "actors/logging.hpp"
#include "durable/protocol.hpp"
#include "groups/time/clock_exchange.hpp"

namespace troupe::durable {
namespace {

class own_clock final : public shard_clock, public std::enable_shared_from_this<own_clock> {
 public:
  own_clock(std::shared_ptr<groups::node_clock> node, raft::node_id self, std::string group,
            std::function<void()> wake)
      : node_(std::move(node)),
        group_(std::move(group)),
        wake_(std::move(wake)),
        clocks_(self, node_->samples()) {}

  void start(caf::actor_system& system) override {
    node_->subscribe(this, system, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->tick();
    });
  }
  void stop() override { node_->unsubscribe(this); }
  void set_voters(const std::vector<raft::node_id>& voters) override { clocks_.set_voters(voters); }
  void set_shard_time(std::uint64_t now_ms) override { shard_ms_ = now_ms; }

  groups::clock_reading read() override {
    const auto now = clocks_.read(groups::read_local_time(), shard_ms_);
    if (now.has_jumped) {
      actors::log_warning("group {}: the clock moved forward by over an hour", group_);
    }
    const auto before = state_.exchange(now.state);
    if (now.state == groups::clock_state::disagreeing && before != now.state) {
      actors::log_warning("group {}: the clocks of the connected voters disagree; synchronize them",
                          group_);
    }
    return now;
  }

  std::uint64_t wake_at(std::uint64_t due_ms, std::uint64_t now_ms) override {
    due_ms_ = due_ms;
    if (due_ms == never_ms) return never_ms;
    if (now_ms == 0) return groups::node_clock::recheck_ms;
    const auto pause_ms = due_ms - std::min(due_ms, now_ms);
    return pause_ms > timer_horizon_ms ? never_ms : pause_ms;
  }

 private:
  /// The driver sets no timer for later work, so that an idle shard has none.
  static constexpr std::uint64_t timer_horizon_ms = 2'000;

  /// Followers read the clock too; see cluster_clock.hpp. An idle shard's driver is not woken.
  void tick() {
    if (due_ms_ <= read().time_ms + timer_horizon_ms) wake_();
  }

  const std::shared_ptr<groups::node_clock> node_;
  const std::string group_;
  const std::function<void()> wake_;
  groups::voter_clocks clocks_;
  std::atomic<groups::clock_state> state_{groups::clock_state::unknown};
  std::atomic<std::uint64_t> shard_ms_{0};
  std::atomic<std::uint64_t> due_ms_{never_ms};
};

class shared_clock final : public shard_clock {
 public:
  shared_clock(std::shared_ptr<groups::node_clock> node, std::function<void()> wake)
      : node_(std::move(node)), wake_(std::move(wake)) {}

  void start(caf::actor_system& system) override {
    const std::lock_guard lock(mutex_);
    node_->subscribe(this, system);
    is_subscribed_ = true;
    if (follows()) node_->follow(this, voters_);
  }

  void stop() override {
    const std::lock_guard lock(mutex_);
    if (std::exchange(is_subscribed_, false)) node_->unsubscribe(this);
  }

  /// This removes the deadline, so wake the driver afterwards.
  void set_voters(const std::vector<raft::node_id>& voters) override {
    const std::lock_guard lock(mutex_);
    if (voters.empty() || voters == voters_) return;
    voters_ = voters;
    if (follows()) node_->follow(this, voters_);
  }

  groups::clock_reading read() override {
    const std::lock_guard lock(mutex_);
    return follows() ? node_->read(this) : groups::clock_reading{};
  }

  std::uint64_t wake_at(std::uint64_t due_ms, std::uint64_t now_ms) override {
    if (now_ms != 0 && due_ms <= now_ms) return 0;
    const std::lock_guard lock(mutex_);
    if (!follows()) return never_ms;
    if (due_ms == never_ms) {
      node_->wake_at(this, 0, {});
    } else {
      node_->wake_at(this, now_ms == 0 ? 1 : due_ms, wake_);
    }
    return never_ms;
  }

 private:
  [[nodiscard]] bool follows() const { return is_subscribed_ && !voters_.empty(); }

  const std::shared_ptr<groups::node_clock> node_;
  const std::function<void()> wake_;
  std::mutex mutex_;
  std::vector<raft::node_id> voters_;
  bool is_subscribed_ = false;
};

}  // namespace

std::shared_ptr<shard_clock> make_own_clock(std::shared_ptr<groups::node_clock> node,
                                            raft::node_id self, std::string group,
                                            std::function<void()> wake) {
  return std::make_shared<own_clock>(std::move(node), self, std::move(group), std::move(wake));
}

std::shared_ptr<shard_clock> make_shared_clock(std::shared_ptr<groups::node_clock> node,
                                               std::function<void()> wake) {
  return std::make_shared<shared_clock>(std::move(node), std::move(wake));
}

}  // namespace troupe::durable
