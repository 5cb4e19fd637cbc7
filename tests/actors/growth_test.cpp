// A filling disk stops the group that grows most, on every node, and the small ones go on.
#include <algorithm>
#include <array>
#include <catch2/catch.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <ranges>

#include "actors/disk_room.hpp"
#include "actors/growth_table.hpp"

namespace growth_test {

using namespace std::chrono_literals;
using namespace troupe;
using actors::growth_table;
using actors::growth_verdict;
using raft::group_id;

namespace {

constexpr std::uint64_t mib = 1U << 20U;
constexpr std::uint64_t reserve = 256 * mib;
constexpr growth_table::time_point start{1h};

persistence::free_space with_free(double reserves) {
  return {static_cast<std::uint64_t>(reserves * reserve), 100'000 * mib};
}

/// Three nodes with one replica of each group. A write takes space in the log when it arrives and
/// in the state later, and then gives the first back. Stops and entries arrive late. A node that
/// was down catches up as fast as the rule lets it.
class filling_cluster {
 public:
  static constexpr std::size_t groups = 20;
  static constexpr std::chrono::milliseconds step_time{10};

  struct node {
    std::unique_ptr<growth_table> table = std::make_unique<growth_table>();
    std::uint64_t disk_bytes = 0;
    std::uint64_t used_bytes = 0;
    std::array<std::uint64_t, groups> state_bytes{};
    growth_table::bytes_by_group saved{};
    bool is_down = false;
    std::array<bool, groups> has_left{};
    std::array<std::uint64_t, groups> missing_bytes{};

    [[nodiscard]] persistence::free_space space() const {
      return {disk_bytes - std::min(disk_bytes, used_bytes), disk_bytes};
    }
    [[nodiscard]] double reserves_free() const {
      return static_cast<double>(space().free_bytes) /
             static_cast<double>(actors::disk_room::reserve_of(space()));
    }
  };

  explicit filling_cluster(std::uint64_t seed) : random_(seed) {
    const auto disk_bytes = (300 + below(5'000)) * mib;
    for (auto& each : nodes) each.disk_bytes = below(2) == 0 ? disk_bytes : 100'000 * mib;
    tight().disk_bytes = disk_bytes;
    for (auto& leader : leaders_) leader = below(nodes.size());
    for (auto& id : ids_) id = group_id{++last_id_};
  }

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  node& tight() { return nodes[0]; }

  /// The groups from 2 on write a little in any case.
  void run(std::chrono::seconds time, std::array<std::uint64_t, 2> bytes_per_step) {
    for (const auto end = now_ + time; now_ < end; now_ += step_time) {
      for (std::size_t group = 0; group < 2; ++group) {
        if (bytes_per_step[group] > 0) write(group, bytes_per_step[group]);
      }
      write(2 + below(groups - 2), 100);
      for (auto due = events_.begin(); due != events_.end() && due->first <= now_;) {
        due->second();
        due = events_.erase(due);
      }
      for (std::size_t id = 0; id < nodes.size(); ++id) {
        if (nodes[id].is_down) continue;
        catch_up(nodes[id]);
        keep(id);
      }
      if (has_churn) replace(2 + below(groups - 2));
      if (below(100) == 0) leaders_[below(groups)] = below(nodes.size());
      lowest = std::min(lowest, tight().reserves_free());
    }
  }

  void restart(node& each) {
    each.is_down = false;
    each.table = std::make_unique<growth_table>();
    each.table->restore(each.saved);
    each.table->review(each.space(), now_);
  }

  void restart_all() {
    for (auto& each : nodes) restart(each);
    for (std::size_t id = 0; id < nodes.size(); ++id) announce(id);
    run(1s, {});
  }

  void erase(std::size_t group) {
    for (auto& each : nodes) erase(each, group);
  }

  /// Moves the tight node's replica to a node outside this model, or back if its snapshot fits.
  void move(std::size_t group) {
    auto& own = tight();
    const auto bytes = nodes[1].state_bytes[group];
    if (!own.has_left[group]) {
      own.has_left[group] = true;
      erase(own, group);
    } else if (actors::has_space_for_snapshot(own.space(), bytes, 0)) {
      own.has_left[group] = false;
      own.state_bytes[group] = bytes;
      own.used_bytes += bytes;
    }
  }

  std::array<node, 3> nodes;
  std::array<std::uint64_t, groups> accepted{};
  std::array<std::uint64_t, groups> rejected{};
  double lowest = 100;  ///< of the tight node's free space, in reserves
  std::optional<std::size_t> first_rejected;
  bool has_churn = false;  ///< each step removes a small group, and creates another

 private:
  static void erase(node& own, std::size_t group) {
    own.used_bytes -= std::exchange(own.state_bytes[group], 0);
    own.missing_bytes[group] = 0;
  }

  void replace(std::size_t group) {
    erase(group);
    ids_[group] = group_id{++last_id_};
  }

  node& leader_of(std::size_t group) {
    const auto can_lead = [group](const node& each) {
      return !each.is_down && !each.has_left[group] && each.missing_bytes[group] == 0;
    };
    if (can_lead(nodes[leaders_[group]])) return nodes[leaders_[group]];
    return nodes[1];  // which never fails
  }

  /// Up to two more than `least`.
  std::chrono::milliseconds steps(int least) {
    return step_time * (least + static_cast<int>(below(3)));
  }

  void after(std::chrono::milliseconds delay, std::function<void()> event) {
    events_.emplace(now_ + delay, std::move(event));
  }

  void write(std::size_t group, std::uint64_t bytes) {
    auto& leader = leader_of(group);
    const auto id = ids_[group];
    const auto growth = leader.table->of(id, now_);
    if (actors::judge_growth(leader.space(), growth, bytes) != growth_verdict::goes_on) {
      leader.table->stop(id, now_);
    }
    const auto is_voter = [&](raft::node_id peer) {
      return !nodes[peer.value() - 1].has_left[group];
    };
    if (leader.reserves_free() < 1 || leader.table->of(id, now_).is_stopped ||
        std::ranges::any_of(leader.table->peers_stopping(id, now_), is_voter)) {
      ++rejected[group];
      if (!first_rejected) first_rejected = group;
      return;
    }
    ++accepted[group];
    for (auto& each : nodes) {
      if (each.has_left[group]) continue;
      if (each.is_down || each.missing_bytes[group] > 0) {
        each.missing_bytes[group] += bytes;
      } else {
        store(each, group, bytes, &each == &leader ? 0ms : steps(0));
      }
    }
  }

  void store(node& own, std::size_t group, std::uint64_t bytes, std::chrono::milliseconds arrival) {
    const auto id = ids_[group];
    after(arrival, [=, this, &own] {
      own.table->count(id, bytes, 0, own.space(), now_);
      own.used_bytes += bytes;
    });
    after(arrival + 20ms, [=, this, &own] { own.table->count(id, 0, bytes, own.space(), now_); });
    after(arrival + 100ms, [=, this, &own] {
      if (ids_[group] != id || own.has_left[group]) return;
      own.used_bytes += bytes;
      own.state_bytes[group] += bytes;
    });
    after(arrival + 250ms, [=, &own] { own.used_bytes -= bytes; });
  }

  void catch_up(node& own) {
    for (std::size_t group = 0; group < groups; ++group) {
      const auto bytes = std::min(own.missing_bytes[group], mib);
      if (bytes == 0) continue;
      const auto id = ids_[group];
      const auto verdict = actors::judge_growth(own.space(), own.table->of(id, now_), bytes);
      if (verdict != growth_verdict::goes_on) own.table->stop(id, now_);
      if (verdict == growth_verdict::dropped) continue;
      own.missing_bytes[group] -= bytes;
      store(own, group, bytes, 0ms);
    }
  }

  [[nodiscard]] std::optional<std::uint64_t> size_of(const node& own, group_id id) const {
    const auto group = static_cast<std::size_t>(std::ranges::find(ids_, id) - ids_.begin());
    if (group == groups || own.has_left[group]) return std::nullopt;
    return own.state_bytes[group];
  }

  void keep(std::size_t id) {
    auto& own = nodes[id];
    const bool is_due = now_.time_since_epoch() % 1s == 0s;
    if (!is_due && own.table->stopped().size() <= announced_[id]) return;
    own.table->review(own.space(), now_);
    announce(id);
    own.table->measure([&](group_id group) { return size_of(own, group); }, now_);
    own.saved = own.table->grown();
  }

  void announce(std::size_t id) {
    const auto stopped = nodes[id].table->stopped();
    announced_[id] = stopped.size();
    const auto keys = std::views::keys(stopped);
    after(steps(1), [this, id, ids = std::set(keys.begin(), keys.end())] {
      for (auto& other : nodes) {
        if (&other != &nodes[id]) other.table->note_peer_stops(raft::node_id{id + 1}, ids, now_);
      }
    });
  }

  std::mt19937_64 random_;
  growth_table::time_point now_ = start;
  std::array<group_id, groups> ids_{};
  std::uint64_t last_id_ = 0;
  std::array<std::size_t, groups> leaders_{};
  std::array<std::size_t, 3> announced_{};
  std::multimap<growth_table::time_point, std::function<void()>> events_;
};

}  // namespace

TEST_CASE("growth: two noisy groups are stopped in turn at any speed, and small groups never") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 41));
  CAPTURE(seed);
  filling_cluster c(seed);
  auto& tight = c.tight();
  // The disk fills in 3 to 60 seconds.
  const auto speed = [&] { return tight.disk_bytes / (300 + c.below(5'700)); };
  const auto first = speed();
  c.run(90s, {first, 0});
  CHECK(c.rejected[0] > 0);
  CHECK(tight.reserves_free() > 1.5);
  CHECK(tight.reserves_free() < 2.1);

  c.restart_all();
  const auto before = c.accepted[0];
  const auto second = speed();
  c.run(30s, {first, second});
  CHECK(c.accepted[0] == before);
  CHECK(c.accepted[1] > 0);
  CHECK(tight.table->stopped().size() == 2);

  c.erase(0);
  c.run(7s, {});
  const auto rejected = c.rejected;
  c.run(1s, {1'000, 1'000});
  CHECK(c.rejected == rejected);
  CHECK(c.lowest > 1);
  CHECK(std::ranges::max(c.rejected | std::views::drop(2)) == 0);
}

TEST_CASE("growth: small groups go on while a node is down, replicas move and groups come and go") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 41));
  CAPTURE(seed);
  filling_cluster c(seed);
  c.has_churn = true;
  auto& tight = c.tight();
  const auto fast = tight.disk_bytes / (300 + c.below(2'700));
  const std::array speeds{fast, fast / 8};
  c.run(40s, speeds);
  CHECK(c.first_rejected == 0);

  for (int round = 0; round < 8; ++round) {
    if (c.below(2) == 0) {
      tight.is_down = true;
      c.run(std::chrono::seconds(1 + c.below(15)), speeds);
      c.restart(tight);
    } else {
      c.move(c.below(3));
    }
    c.run(std::chrono::seconds(1 + c.below(10)), speeds);
  }

  c.run(1s, {});
  c.erase(0);
  c.erase(1);
  c.run(7s, {});
  for (const auto& each : c.nodes) CHECK(each.table->stopped().empty());
  const auto rejected = c.rejected;
  c.run(1s, {1'000, 1'000});
  CHECK(c.rejected == rejected);
  CHECK(c.lowest > 1);
  CHECK(std::ranges::max(c.rejected | std::views::drop(2)) == 0);
}

TEST_CASE("growth: overwriting is no growth, and neither is what a group held before") {
  growth_table table;
  const group_id large{1};
  auto now = start;
  for (int second = 0; second < 600; ++second, now += 1s) {
    table.count(large, mib, mib, with_free(1.4), now);
    table.review(with_free(1.4), now);
    table.measure([](group_id) { return 50'000 * mib; }, now);
    REQUIRE(table.stopped().empty());
  }
}

TEST_CASE("growth: a stopped group goes on once it has shrunk, although others took the space") {
  growth_table table;
  const group_id noisy{1};
  std::optional<std::uint64_t> size = 600 * mib;
  auto now = start;
  const auto pass = [&] {
    now += 3s;
    table.measure([&](group_id) { return size; }, now);
    table.review(with_free(1.6), now);
  };
  table.count(noisy, 0, *size, with_free(1.6), now);
  pass();
  pass();
  CHECK(table.stopped() == growth_table::bytes_by_group{{noisy, 600 * mib}});
  size = GENERATE(std::optional(10 * mib), std::optional<std::uint64_t>());  // or it has left
  pass();
  CHECK(table.stopped().empty());
}

TEST_CASE("growth: the stops of a node that no longer repeats them end") {
  growth_table table;
  table.note_peer_stops(raft::node_id{2}, {group_id{1}}, start);
  CHECK(table.peers_stopping(group_id{1}, start + 4s).size() == 1);
  CHECK(table.peers_stopping(group_id{2}, start + 4s).empty());
  CHECK(table.peers_stopping(group_id{1}, start + 5s).empty());
  table.review(with_free(100), start + 5s);
  CHECK_FALSE(table.has_peer_stops());
}

TEST_CASE("growth: leaders stop before followers drop, also for deletions that are none") {
  const actors::group_growth noisy{.grown_bytes = 3 * reserve, .is_stopped = true};
  CHECK(judge_growth(with_free(1.5), noisy, 0) == growth_verdict::stopped);
  CHECK(judge_growth(with_free(1.1), noisy, 0) == growth_verdict::dropped);
  CHECK(actors::judge_growth(with_free(1.0), {.grown_bytes = mib}, 100) == growth_verdict::goes_on);

  CHECK(judge_deletion(with_free(0.3), noisy, 100) == growth_verdict::goes_on);
  CHECK(judge_deletion(with_free(0.2), noisy, 100) == growth_verdict::stopped);
  CHECK(judge_deletion(with_free(0.1), noisy, 100) == growth_verdict::dropped);
  auto excused = noisy;
  excused.excused_bytes = reserve;
  CHECK(judge_deletion(with_free(1.5), excused, 100) == growth_verdict::goes_on);
  excused.excused_growth_bytes = reserve / 8;
  CHECK(judge_deletion(with_free(1.5), excused, 100) == growth_verdict::stopped);
  excused.excused_growth_bytes = reserve / 2;
  CHECK(judge_deletion(with_free(1.5), excused, 100) == growth_verdict::dropped);
}

TEST_CASE("growth: writes that arrive after a deletion do not count against expiries") {
  growth_table table;
  const group_id group{7};
  table.count(group, 0, 3 * reserve, with_free(1.5), start);
  REQUIRE(table.of(group, start).is_stopped);
  table.excuse(group, 100);
  table.count(group, 0, reserve, with_free(1.4), start);
  CHECK(table.growth_while_expiring(group) == 0);
  table.count(group, 0, 5 * mib, with_free(1.4), start + 3s);
  CHECK(table.growth_while_expiring(group) == 5 * mib);

  table.review(with_free(3.9), start + 1min);
  REQUIRE_FALSE(table.of(group, start + 1min).is_stopped);
  table.count(group, 0, 4 * reserve, with_free(1.4), start + 1min);
  CHECK(table.growth_while_expiring(group) == 0);
}

TEST_CASE("growth: expiries may not write back what was deleted, nor pay for an estimate") {
  growth_table table;
  const group_id group{7};
  auto now = start;
  const auto growth_at_size = [&](std::uint64_t size) {
    now += 3s;
    table.measure([size](group_id) { return std::optional(size); }, now);
    return table.growth_while_expiring(group);
  };
  table.count(group, 0, 3 * reserve, with_free(1.5), now);
  REQUIRE(growth_at_size(3 * reserve) == 0);
  REQUIRE(growth_at_size(reserve) == 0);
  REQUIRE(table.of(group, now).grown_bytes == reserve);
  CHECK(growth_at_size(2 * reserve) == 0);
  table.count(group, 0, 50 * mib, with_free(1.4), now);
  CHECK(table.growth_while_expiring(group) == 50 * mib);
}

TEST_CASE("growth: a snapshot may not fill the disk, unless it replaces as much") {
  CHECK(actors::has_space_for_snapshot(with_free(4), 2 * reserve, 0));
  CHECK_FALSE(actors::has_space_for_snapshot(with_free(3), 2 * reserve, 0));
  CHECK(actors::has_space_for_snapshot(with_free(3), 2 * reserve, 5 * reserve));
  CHECK(actors::has_space_for_snapshot(with_free(1), mib, 0));
}

}  // namespace growth_test
