// simulated_cluster: real shards, drivers, dispatchers and relays in virtual time. Raft is reduced
// to what they see of it: one log per shard, a leader, and requests that may be lost. A subclass
// adds the workers and the clients.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <random>
#include <set>

#include "durable/shard/driving/driver.hpp"
#include "durable/workers/waiting_calls.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {

using broken_rules = std::set<std::string>;

class simulated_cluster {
 public:
  static constexpr std::uint32_t shard_count = 2;
  static constexpr std::uint64_t fault_ms = 8'000;

  simulated_cluster(const simulated_cluster&) = delete;
  simulated_cluster& operator=(const simulated_cluster&) = delete;
  /// A pending take owns the node that sent it.
  virtual ~simulated_cluster() {
    for (const auto& [id, one] : nodes_) one->takes.clear();
  }

 protected:
  /// `describe` gives versions 1 and 2 of the app, of which the shards begin with the first.
  simulated_cluster(unsigned seed, json (*describe)(std::uint32_t version, std::uint32_t shards),
                    bool is_pinned)
      : random_(seed),
        is_pinned_(is_pinned),
        apps_{registered(describe(1, shard_count)), registered(describe(2, shard_count))} {
    for (const auto id : node_ids_) restart_node(id);
    for (std::uint32_t i = 0; i < shard_count; ++i) {
      shards_.push_back(std::make_unique<group>(apps_[0], i));
      elect(i);
    }
  }

  struct node {
    node(std::uint64_t id, std::uint64_t lease, std::uint32_t pinned)
        : turns(id, lease, shard_count, [pinned](std::uint32_t /*shard*/) { return pinned; }) {}
    dispatcher turns;
    relay workers{shard_count};
    waiting_calls calls;
    std::map<std::uint64_t, std::function<void(raft::expected<take_reply, error>)>> takes;
    std::map<std::uint64_t, std::function<void(exchange_reply)>> exchanges;
    std::uint64_t wake_ms = never_ms;
    std::uint64_t clock_ahead_ms = 0;  ///< of its estimate of cluster time
    bool is_up = true;
  };
  using node_ptr = std::shared_ptr<node>;
  struct group {
    group(const registration_ptr& app, std::uint32_t index) : main(app, index), other(app, index) {}
    worker_shard main;
    worker_shard other;  ///< a replica that restarts at other times
    node_ptr leader;
    std::shared_ptr<driver> drives;
  };

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  bool is_faulty(std::uint64_t one_in) { return now_ms_ < fault_ms && below(one_in) == 0; }
  void after(std::uint64_t ms, std::function<void()> work) {
    events_.emplace(now_ms_ + ms, std::move(work));
  }
  void soon(std::function<void()> work) {
    after(is_faulty(50) ? below(1500) : below(5), std::move(work));
  }
  void run_event() {
    auto next = events_.extract(events_.begin());
    now_ms_ = next.key();
    next.mapped()();
  }

  /// From now on, the leaders' clocks jump in both directions while there are faults.
  void let_clocks_jump() {
    do_clocks_jump_ = true;
    for (int i = 0; i < 60; ++i) {
      after(below(fault_ms), [this] {
        const auto& leader = shards_[below(shard_count)]->leader;
        leader->clock_ahead_ms = below(2) == 0 ? below(50) : below(3000);
      });
    }
  }

  // ---- shards ----

  [[nodiscard]] std::uint64_t cluster_time_ms(std::uint32_t index) const {
    return 1'000'000 + now_ms_ + shards_[index]->leader->clock_ahead_ms;
  }

  void elect(std::uint32_t index) {
    auto& g = *shards_[index];
    if (g.leader) g.leader->turns.follow(index);
    g.leader = nodes_[node_ids_[below(node_ids_.size())]];
    g.other.term = ++g.main.term;
    g.main.restart();
    g.leader->turns.lead(index, g.main.summary.version, now_ms_);
    g.drives = std::make_shared<driver>(definition_of(*apps_[0]), driver_options{7});
    drive(index);
    step(g.leader);
  }

  void drive(std::uint32_t index) {
    const auto drives = shards_[index]->drives;
    drives->observe(shards_[index]->main.status());
    auto out = drives->take_output(cluster_time_ms(index));
    for (auto& sent : out.requests) {
      send({0, sent.to_shard.value_or(index), sent.is_query, std::move(sent.bytes)},
           [this, index, drives, id = sent.id](const result& r) {
             drives->completed(id, r);
             drive(index);
           });
    }
  }

  void send(shard_request request, const completion& done) {
    soon([this, request = std::move(request), done, history = history_] {
      const error lost{error_code::outcome_unknown, "lost", {}};
      // A restore discards the batches between shards that are on their way.
      const bool is_old =
          history != history_ && operation_of(request.bytes) != operation::turn_done;
      if (is_old || is_faulty(30)) return done(raft::unexpected(lost));
      if (do_clocks_jump_) shards_[request.shard]->main.clock_ms = cluster_time_ms(request.shard);
      const auto got = request.is_query ? shards_[request.shard]->main.query(request.bytes)
                                        : apply(request.shard, request.bytes);
      result outcome = raft::unexpected(is_faulty(30) ? lost : error{got.code, got.error, {}});
      if (got.success && outcome.error().code != lost.code) {
        outcome = response{raft::bytes(got.data), {}, {}};
      }
      soon([done, outcome] { done(outcome); });
    });
  }

  virtual reply apply(std::uint32_t index, std::string bytes) {
    auto& g = *shards_[index];
    if (below(20) == 0) g.other.restart();
    g.main.stamp.time_ms = g.other.stamp.time_ms = cluster_time_ms(index);
    auto response = g.main.apply_bytes(bytes);
    if (g.other.apply_bytes(std::move(bytes)).data != response.data) {
      broken_.insert("replicas agree");
    }
    if (g.main.summary.version.active == 0) return response;
    waiting_calls::replies ready;
    g.leader->calls.committed(g.main.summary.turns.calls, ready);
    g.leader->turns.committed(index, g.main.summary, now_ms_);
    for (auto& [done, outcome] : ready) done(std::move(outcome));
    step(g.leader);
    drive(index);
    return response;
  }

  /// One shard, as in a rescue, or all, as in a restore.
  void roll_back_soon(std::uint32_t count) {
    std::vector<persistence::memory_keys> saved;
    saved.reserve(count);
    for (std::uint32_t i = 0; i < count; ++i) saved.push_back(shards_[i]->main.state.keys());
    after(below(1000), [this, saved] {
      ++history_;
      for (std::uint32_t i = 0; i < saved.size(); ++i) {
        shards_[i]->main.roll_back(saved[i]);
        shards_[i]->other.roll_back(saved[i]);
      }
      for (std::uint32_t i = 0; i < shard_count; ++i) elect(i);
    });
  }

  // ---- nodes ----

  void restart_node(std::uint64_t id) {
    const auto old =
        std::exchange(nodes_[id], std::make_shared<node>(id, ++ids_ << 32U, is_pinned_ ? 1 : 0));
    if (!old) return;
    old->is_up = false;
    for (const auto& [take, done] : std::exchange(old->takes, {})) {
      done(raft::unexpected(error{error_code::unreachable, "down", {}}));
    }
    for (std::uint32_t i = 0; i < shard_count; ++i) {
      if (shards_[i]->leader == old) elect(i);
    }
  }

  void step(const node_ptr& at) {
    if (!at->is_up) return;
    auto handed = at->turns.take_output(now_ms_);
    auto relayed = at->workers.take_output(node_ids_, now_ms_);
    for (auto& [id, reply] : handed.takes) at->takes.extract(id).mapped()(std::move(reply));
    for (auto& [id, reply] : relayed.replies) {
      at->exchanges.extract(id).mapped()(reply ? *reply : exchange_reply{});
    }
    for (const auto& sent : handed.requests) {
      send(sent, [this, at, id = sent.id](const result& r) {
        at->turns.completed(id, r, now_ms_);
        step(at);
      });
    }
    for (const auto& sent : relayed.proposals) {
      send(sent, [this, at, id = sent.id](const result& r) {
        at->workers.completed(id, r, now_ms_);
        step(at);
      });
    }
    for (const auto& sent : relayed.takes) soon([this, at, sent] { take(at, sent); });
    const auto wake_ms = std::min(handed.wake_ms, relayed.wake_ms);
    if (wake_ms >= at->wake_ms) return;
    at->wake_ms = wake_ms;
    after(wake_ms - std::min(wake_ms, now_ms_), [this, at, wake_ms] {
      if (at->wake_ms != wake_ms) return;
      at->wake_ms = never_ms;
      step(at);
    });
  }

  void take(const node_ptr& from, const node_take& sent) {
    const auto to = nodes_[sent.node];
    to->takes[++ids_] = [this, from, id = sent.id](const auto& reply) {
      soon([this, from, id, reply] {
        from->workers.taken(id, reply ? decode_take<take_reply>(encode_take(*reply)) : reply,
                            now_ms_);
        step(from);
      });
    };
    to->turns.take(ids_, decode_take<take_request>(encode_take(sent.request)).value(), now_ms_);
    step(to);
  }

  std::mt19937_64 random_;
  const bool is_pinned_;
  bool do_clocks_jump_ = false;
  const std::vector<std::uint64_t> node_ids_{1, 2, 3};
  const std::vector<registration_ptr> apps_;
  std::uint64_t now_ms_ = 1;
  std::uint64_t ids_ = 0;
  std::uint64_t history_ = 0;
  std::multimap<std::uint64_t, std::function<void()>> events_;
  std::map<std::uint64_t, node_ptr> nodes_;
  std::vector<std::unique_ptr<group>> shards_;
  broken_rules broken_;
};

}  // namespace troupe::durable::worker_test
