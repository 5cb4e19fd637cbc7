#include "groups/requests/wait_table.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "actors/callback.hpp"
#include "actors/fair_shares.hpp"
#include "actors/links/memory_budget.hpp"

namespace troupe::groups {
namespace {

/// The waits under one limit, by account and group.
class wait_pool {
 public:
  [[nodiscard]] std::size_t total() const { return accounts_.total(); }

  void add(const wait_request& asked, std::uint64_t number, std::size_t amount, open_wait* wait) {
    const auto at = waits_.emplace(key{asked.account, asked.group, number}, wait).first;
    bool is_counted = false;
    try {
      accounts_.add(asked.account, amount);
      is_counted = true;
      groups_[asked.account].add(asked.group, amount);
    } catch (...) {
      if (is_counted) accounts_.remove(asked.account, amount);
      waits_.erase(at);
      throw;
    }
  }

  /// Does nothing unless the wait is here.
  void remove(const wait_request& asked, std::uint64_t number, std::size_t amount) {
    if (waits_.erase({asked.account, asked.group, number}) == 0) return;
    accounts_.remove(asked.account, amount);
    groups_.at(asked.account).remove(asked.group, amount);
    if (accounts_.held_by(asked.account) == 0) groups_.erase(asked.account);
  }

  /// Null if none gives way.
  [[nodiscard]] open_wait* gives_way_to(const wait_request& asked, std::size_t amount) const {
    const auto other = accounts_.gives_way_to(asked.account, amount);
    const auto of = groups_.find(other.value_or(asked.account));
    if (of == groups_.end()) return nullptr;
    const auto group = other ? of->second.largest() : of->second.gives_way_to(asked.group, amount);
    return group ? waits_.lower_bound({of->first, *group, 0})->second : nullptr;
  }

  [[nodiscard]] open_wait* any() const { return waits_.empty() ? nullptr : waits_.begin()->second; }

 private:
  /// The account and the group point into the wait.
  using key = std::tuple<std::string_view, std::string_view, std::uint64_t>;

  actors::fair_shares<std::string> accounts_;
  std::map<std::string, actors::fair_shares<std::string>> groups_;  ///< by account
  std::map<key, open_wait*> waits_;
};

std::size_t weight_of(const wait_request& asked) {
  return wait_table::wait_bytes + asked.bytes;
}

error wait_limit_reached(const std::string& limit) {
  return {error_code::overloaded,
          "the limit of " + limit +
              " is reached, and your account or group holds the most; end some, or try again",
          {}};
}

error wait_is_cancelled() {
  return {
      error_code::read_timed_out, "the caller has stopped waiting", {}, error_reason::unchanged};
}

error waits_are_drained() {
  return {error_code::shutting_down, "the node is stopping", {}};
}

}  // namespace

/// A wait leaves it before it is destroyed, so its pointers are valid while the mutex is held.
struct wait_table::state {
  /// Waits that have lost their places. Declare it before the lock: they end after it is released.
  class ended_waits {
   public:
    ended_waits() = default;
    ended_waits(const ended_waits&) = delete;
    ended_waits& operator=(const ended_waits&) = delete;
    ~ended_waits() {
      for (const auto& one : all_) actors::call_back([&] { one.first->end(one.second); });
    }

    void add(state& table, open_wait& wait, error why) {
      // First, because the last reference to a wait must not be dropped under the mutex.
      all_.emplace_back(nullptr, std::move(why));
      all_.back().first = wait.weak_from_this().lock();
      if (!all_.back().first) all_.pop_back();
      table.remove(wait);
      wait.is_ended_ = true;
    }

   private:
    std::vector<std::pair<wait_ptr, error>> all_;
  };

  /// Ends the waits that give way until `amount` fits. False if it does not.
  template <class Describe>
  bool make_room(const wait_pool& in, std::size_t total_max, const wait_request& asked,
                 std::size_t amount, ended_waits& ended, const Describe& describe) {
    while (in.total() + amount > total_max) {
      auto* const other = in.gives_way_to(asked, amount);
      if (other == nullptr) return false;
      ended.add(*this, *other, describe());
    }
    return true;
  }

  /// Code ok if the wait has got its places.
  error admit(open_wait& wait, ended_waits& ended) {
    if (is_draining) return waits_are_drained();
    const auto& asked = wait.asked_;
    if (weight_of(asked) > limit.bytes_max) {
      return {error_code::too_large,
              "a query that waits has " + std::to_string(asked.bytes) +
                  " bytes, but all waits of this node may have only " +
                  std::to_string(limit.bytes_max),
              {}};
    }
    const auto node_is_full = [this] {
      return wait_limit_reached(std::to_string(limit.bytes_max) + " bytes for a node's waits");
    };
    const auto connection_is_full = [this] {
      return wait_limit_reached(std::to_string(limit.connection_waits_max) +
                                " waits on one connection");
    };
    if (asked.connection != 0 &&
        !make_room(by_connection[asked.connection], limit.connection_waits_max, asked, 1, ended,
                   connection_is_full)) {
      return connection_is_full();
    }
    if (!make_room(all, limit.bytes_max, asked, weight_of(asked), ended, node_is_full)) {
      return node_is_full();
    }
    by_group.add(asked.group);
    wait.number_ = ++last_number;
    all.add(asked, wait.number_, weight_of(asked), &wait);
    if (asked.connection != 0) {
      by_connection[asked.connection].add(asked, wait.number_, 1, &wait);
      by_request.emplace(std::tuple(asked.connection, asked.id, wait.number_), &wait);
    }
    publish();
    return {};
  }

  void remove(open_wait& wait) {
    if (wait.number_ == 0) return;
    const auto& asked = wait.asked_;
    leave_peer(wait);
    const auto number = std::exchange(wait.number_, 0);
    all.remove(asked, number, weight_of(asked));
    by_group.remove(asked.group);
    if (const auto pool = by_connection.find(asked.connection); pool != by_connection.end()) {
      pool->second.remove(asked, number, 1);
    }
    by_request.erase({asked.connection, asked.id, number});
    publish();
  }

  void leave_peer(open_wait& wait) {
    const auto pool = by_peer.find(std::exchange(wait.forwarded_to_, {}));
    if (pool != by_peer.end()) pool->second.remove(wait.asked_, wait.number_, 1);
  }

  void publish() {
    claim.hold(all.total());
    *shown_bytes = all.total();
  }

  std::mutex guard;
  limits limit;
  wait_pool all;                                     ///< in bytes
  std::map<std::uint64_t, wait_pool> by_connection;  ///< each until its connection closes
  std::map<raft::node_id, wait_pool> by_peer;
  /// By connection, request ID and number, because a client may repeat an ID.
  std::map<std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>, open_wait*> by_request;
  actors::fair_shares<std::string> by_group;
  std::uint64_t last_number = 0;
  bool is_draining = false;
  std::shared_ptr<actors::memory_budget> memory;
  actors::memory_claim claim;
  actors::queue_length shown_bytes = std::make_shared<std::atomic<std::size_t>>(0);
};

// ---- the table ---------------------------------------------------------------------------------

wait_table::wait_table(const limits& given) : state_(std::make_shared<state>()) {
  state_->limit = given;
}

void wait_table::count_in(std::shared_ptr<actors::memory_budget> memory,
                          actors::queue_table& queues) {
  const std::lock_guard lock(state_->guard);
  auto& bytes_max = state_->limit.bytes_max;
  bytes_max = std::min<std::uint64_t>(bytes_max, memory->bytes_max() / 2);
  state_->claim = actors::memory_claim(memory.get());
  state_->memory = std::move(memory);
  queues.add("wait_bytes", bytes_max, state_->shown_bytes);
}

wait_ptr wait_table::add(wait_request wanted, completion done) {
  auto wait = std::make_shared<open_wait>(state_, std::move(wanted), std::move(done));
  state::ended_waits ended;
  std::unique_lock lock(state_->guard);
  auto why = state_->admit(*wait, ended);
  lock.unlock();
  if (why.code == error_code::ok) return wait;
  wait->finish(raft::unexpected(std::move(why)));
  return nullptr;
}

void wait_table::close(std::uint64_t connection) {
  state::ended_waits ended;
  const std::lock_guard lock(state_->guard);
  const auto pool = state_->by_connection.find(connection);
  if (pool == state_->by_connection.end()) return;
  while (auto* const wait = pool->second.any()) ended.add(*state_, *wait, wait_is_cancelled());
  state_->by_connection.erase(pool);
}

void wait_table::cancel(std::uint64_t connection, std::uint64_t id) {
  state::ended_waits ended;
  const std::lock_guard lock(state_->guard);
  const auto found = state_->by_request.lower_bound({connection, id, 0});
  if (found == state_->by_request.end()) return;
  const auto& asked = found->second->asked_;
  if (asked.connection == connection && asked.id == id) {
    ended.add(*state_, *found->second, wait_is_cancelled());
  }
}

void wait_table::drain() {
  state::ended_waits ended;
  const std::lock_guard lock(state_->guard);
  state_->is_draining = true;
  while (auto* const wait = state_->all.any()) ended.add(*state_, *wait, waits_are_drained());
}

std::size_t wait_table::count_of(const std::string& group) const {
  const std::lock_guard lock(state_->guard);
  return state_->by_group.held_by(group);
}

// ---- one wait ----------------------------------------------------------------------------------

open_wait::open_wait(std::shared_ptr<wait_table::state> table, wait_request wanted, completion done)
    : table_(std::move(table)), asked_(std::move(wanted)), done_(std::move(done)) {}

open_wait::~open_wait() {
  std::unique_lock lock(table_->guard);
  table_->remove(*this);
  lock.unlock();
  if (!done_) return;
  actors::call_back([this] {
    done_(raft::unexpected(error{error_code::read_timed_out, "the node has lost the wait", {}}));
  });
}

completion open_wait::finisher() {
  return [self = shared_from_this()](result outcome) {
    // Whatever drops the query of an ended wait fails it, but end() has the reason.
    if (outcome || !self->is_ended_) self->finish(std::move(outcome));
  };
}

std::function<void()> open_wait::canceller() {
  return [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->end(wait_is_cancelled());
  };
}

void open_wait::on_end(std::function<void()> drop) {
  std::unique_lock lock(table_->guard);
  if (!is_ended_) return drop_.swap(drop);
  lock.unlock();
  if (drop) drop();
}

error open_wait::forward_to(raft::node_id node) {
  wait_table::state::ended_waits ended;
  const std::lock_guard lock(table_->guard);
  if (number_ == 0) return wait_is_cancelled();
  table_->leave_peer(*this);
  auto& pool = table_->by_peer[node];
  const auto waits_max = table_->limit.forwarded_waits_max;
  const auto is_full = [&] {
    return wait_limit_reached(std::to_string(waits_max) + " waits forwarded to node " +
                              to_string(node));
  };
  if (!table_->make_room(pool, waits_max, asked_, 1, ended, is_full)) return is_full();
  pool.add(asked_, number_, 1, this);
  forwarded_to_ = node;
  return {};
}

void open_wait::returned() {
  const std::lock_guard lock(table_->guard);
  table_->leave_peer(*this);
}

void open_wait::finish(result outcome) {
  std::unique_lock lock(table_->guard);
  table_->remove(*this);
  const auto done = std::exchange(done_, nullptr);
  const auto drop = std::exchange(drop_, nullptr);
  lock.unlock();
  if (done) actors::call_back(done, std::move(outcome));
}

void open_wait::end(const error& why) {
  std::unique_lock lock(table_->guard);
  is_ended_ = true;
  const auto drop = std::exchange(drop_, nullptr);
  lock.unlock();
  if (drop) actors::call_back(drop);
  finish(asked_.if_ended ? result(*asked_.if_ended) : result(raft::unexpected(why)));
}

}  // namespace troupe::groups
