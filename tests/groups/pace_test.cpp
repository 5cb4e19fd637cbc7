// A strained node slows down its busiest groups while a quiet tenant is active: the rule on a model
// of a node, a group actor that follows it, and the limits that nodes exchange.
#include <catch2/catch.hpp>
#include <deque>

#include "group_fixture.hpp"
#include "groups/member/group_pace.hpp"
#include "groups/tables/pace_exchange.hpp"

namespace pace_test {

using namespace troupe;
using namespace troupe::testing;
using groups::cost_of;
using groups::group_pace;
using groups::tenant_pace;
using raft::node_id;

namespace {

const auto three_voters = raft::make_configuration({node_id{1}, node_id{2}, node_id{3}});
/// More commands per second than any node takes.
constexpr double flood = 1e9;

struct model_writer {
  model_writer(tenant_pace& node, std::uint64_t tenant, double wanted, std::uint64_t size)
      : pace(&node, {"a group", raft::group_id{tenant}}, [](auto) {}),
        per_second(wanted),
        bytes(size) {}

  group_pace pace;
  double per_second;
  std::uint64_t bytes;
  double queued = 0;
  // Of the last run().
  std::uint64_t written = 0;
  std::uint64_t held_ms = 0;
  std::uint64_t largest_batch = 0;
};

/// Runs in steps of 1 ms. Its I/O thread can take 100,000 small commands a second.
struct model_host {
  model_writer& add(double per_second, std::uint64_t bytes = 0, std::uint64_t tenant = 0) {
    return all.emplace_back(pace, tenant == 0 ? all.size() + 1 : tenant, per_second, bytes);
  }
  void run(std::chrono::milliseconds time) {
    for (auto& w : all) w.written = w.held_ms = w.largest_batch = 0;
    for (const auto end = now + time; now < end; now += 1ms) {
      backlog = std::max(0.0, backlog - per_ms);
      // The last that was added comes first, and the others share what is left.
      for (auto i = all.size(); i > 0; --i) step(all[i - 1], (per_ms - backlog) / double(i));
    }
  }
  void step(model_writer& w, double share) {
    w.queued += w.per_second / 1000;
    const auto each = cost_of(1, w.bytes);
    if (w.queued < 1 || (w.per_second == flood && share <= 0)) return;
    if (!w.pace.may_propose(three_voters, now)) {
      ++w.held_ms;
      return;
    }
    auto count = std::min(static_cast<std::uint64_t>(w.queued), (w.pace.allowance() / each) + 1);
    if (w.per_second == flood) {
      count = std::min(count, (static_cast<std::uint64_t>(share) / each) + 1);
    }
    w.pace.spend(count * each);
    w.queued -= double(count);
    w.written += count;
    w.largest_batch = std::max(w.largest_batch, count);
    backlog += double(count * each);
    worked += double(count * each);
    raft::entry bundle;
    bundle.type = raft::entry_type::data;
    bundle.count = count;
    bundle.data = raft::bytes(std::string(count * w.bytes, 'v'));
    w.pace.appended({std::make_shared<const raft::entry>(std::move(bundle))});
    w.pace.report(now);
    pace.synced(count * w.bytes, std::chrono::nanoseconds{count * w.bytes * sync_ns_per_byte});
  }
  actors::thread_shares measure() {
    const auto ms = double((now - std::exchange(measured_at, now)) / 1ms);
    return {std::min(1.0, std::exchange(worked, 0) / per_ms / ms), waiting};
  }

  double per_ms = double(cost_of(100, 0));
  double waiting = 0;  ///< the share of the time in which the thread waits for a core
  std::uint64_t sync_ns_per_byte = 0;
  double backlog = 0;
  double worked = 0;
  tenant_pace::time_point now{1h};
  tenant_pace::time_point measured_at = now;
  std::vector<std::uint64_t> announced;
  tenant_pace pace{[this] { return measure(); },
                   [this](std::uint64_t limit, auto) { announced.push_back(limit); }};
  std::deque<model_writer> all;
};

/// A leader whose follower on node 2 allows it the lowest pace, about 0.5 MB a second.
struct paced_leader : scripted_group {
  paced_leader() {
    node.pace = std::make_shared<tenant_pace>([] { return actors::thread_shares{}; });
    start();
    term = lead();
    acknowledge(term, status().core.last.value());
    node.pace->heard(node_id{2}, 0, t.now());
  }
  /// As callers do. Each write costs 50 ms of the pace.
  void add(std::string_view labels, std::chrono::milliseconds timeout = 5s) {
    for (const char label : labels) {
      auto fresh = newest.add({raft::bytes(std::string(25'088, label)),
                               {},
                               t.now() + timeout,
                               promise(std::string(1, label)),
                               false,
                               t.now()});
      if (fresh) actors::send(*member, groups::request_batch{std::move(fresh), {}});
    }
    t.run();
  }
  /// The labels of the writes that reach the log within this time.
  std::string appended_in(std::chrono::milliseconds time) {
    for (; time > 0ms; time -= 10ms) {
      from(2, term, raft::heartbeat_response{});
      t.pass(10ms);
    }
    std::string labels;
    for (const auto& command : written()) labels += command.front();
    return labels;
  }

  groups::newest_batch newest;
  raft::term term;
};

}  // namespace

TEST_CASE("pace: a flood leaves the node time for a quiet tenant, in small batches") {
  model_host n;
  auto& noisy = n.add(flood);
  auto& quiet = n.add(GENERATE(1.0, 50.0, 1000.0));
  n.run(3s);
  n.run(5s);
  CHECK(noisy.written > 5UL * 50'000);
  CHECK(noisy.written < 5UL * 70'000);
  CHECK(noisy.largest_batch < 250);
  CHECK(quiet.held_ms == 0);
  CHECK(n.announced.size() > 5UL * 4);
}

TEST_CASE("pace: a burst of large writes starts slowly only if another tenant is active") {
  const bool is_shared = GENERATE(false, true);
  model_host n;
  n.per_ms = 1e9;
  auto& bursting = n.add(is_shared ? 0 : 10, 1000);
  if (is_shared) n.add(50);
  n.run(1s);
  bursting.bytes = 100'000;
  bursting.queued = 300;
  n.run(1ms);
  CHECK((is_shared ? bursting.written < 20 : bursting.written == 300));
  n.run(500ms);
  CHECK(bursting.queued < 1);
}

TEST_CASE("pace: several floods get equal shares, and a moderate group is not held back") {
  model_host n;
  auto &a = n.add(flood), &b = n.add(flood), &moderate = n.add(5000);
  n.add(10);
  n.run(3s);
  n.run(1s);
  CHECK(a.written + b.written + moderate.written < 70'000);
  CHECK(double(a.written) == Approx(double(b.written)).epsilon(0.05));
  CHECK(moderate.held_ms == 0);
}

TEST_CASE("pace: there is no limit for a lone tenant, or for tenants that are equally busy") {
  model_host n;
  SECTION("one group") {
    n.add(flood);
  }
  SECTION("256 groups") {
    for (int i = 0; i < 256; ++i) n.add(390);
  }
  SECTION("an app with a hot shard and a quiet one") {
    n.add(flood, 0, 7);
    n.add(10, 0, 7);
  }
  n.run(3s);
  for (const auto& w : n.all) CHECK(w.held_ms == 0);
  CHECK(n.announced.empty());
}

TEST_CASE("pace: a short burst of another group, as from a health check, causes no limit") {
  model_host n;
  auto &noisy = n.add(flood), &polled = n.add(0);
  for (int i = 0; i < 3; ++i) {
    polled.per_second = 100;
    n.run(100ms);
    polled.per_second = 0;
    n.run(2s);
    CHECK(noisy.held_ms == 0);
  }
}

TEST_CASE("pace: there is no limit on a node that has time to spare") {
  model_host n;
  auto& busy = n.add(40'000);
  n.add(10);
  n.run(3s);
  CHECK(busy.held_ms == 0);
  CHECK(n.announced.empty());
}

TEST_CASE("pace: the limit ends soon after the quiet tenant's last request") {
  model_host n;
  auto &noisy = n.add(flood), &quiet = n.add(50);
  n.run(2s);
  REQUIRE(noisy.held_ms > 0);
  quiet.per_second = 0;
  n.run(1600ms);
  n.run(1s);
  CHECK(noisy.held_ms == 0);
}

TEST_CASE("pace: large writes get only a part of the disk's time") {
  model_host n;
  n.per_ms = 1e9;
  n.sync_ns_per_byte = 10;  // 100 MB a second
  auto& noisy = n.add(100, 1'000'000);
  n.add(50);
  n.run(3s);
  n.run(2s);
  CHECK(noisy.written > 2UL * 2);
  CHECK(noisy.written < 2UL * 6);
}

TEST_CASE("pace: a flood goes on while other programs keep the cores busy") {
  model_host n;
  n.waiting = 0.9;
  auto& noisy = n.add(flood);
  n.add(10);
  n.run(4s);
  n.run(1s);
  CHECK(noisy.written > 15'000);
  CHECK(noisy.written < 25'000);
}

TEST_CASE("pace: another node's limit holds for the groups that it has, while it repeats it") {
  model_host n;
  n.pace.heard(node_id{3}, 9'000'000, n.now);
  n.pace.heard(node_id{2}, 7'000'000, n.now);
  n.pace.heard(node_id{4}, 1'000'000, n.now);
  CHECK(n.pace.limit(three_voters, n.now) == 7e6);
  CHECK_FALSE(n.pace.limit(raft::make_configuration({node_id{1}}), n.now));
  CHECK_FALSE(n.pace.limit(three_voters, n.now + 1s));
}

TEST_CASE("pace: only queries beyond the limit wait, and then for at most 10 ms") {
  const bool is_limited = GENERATE(false, true);
  const std::size_t per_ms = GENERATE(3U, 20U);  // the lowest limit allows 4
  model_host n;
  std::optional<tenant_pace::time_point> asked_at;
  group_pace reader(&n.pace, {"a group", raft::group_id{1}},
                    [&](auto pause) { asked_at = n.now + pause; });
  std::size_t waiting = 0;
  std::size_t largest_round = 0;
  for (int i = 0; i < 1000; ++i, n.now += 1ms) {
    if (is_limited) n.pace.heard(node_id{2}, 0, n.now);
    waiting += per_ms;
    if (reader.may_read(waiting, three_voters, n.now)) {
      largest_round = std::max(largest_round, std::exchange(waiting, 0));
    } else {
      REQUIRE(asked_at > n.now);
    }
  }
  CHECK(largest_round == (is_limited && per_ms > 4 ? 10 * per_ms : per_ms));
}

TEST_CASE("pace: a #pace request has a node ID and its limit in decimal") {
  scripted_group g;
  groups::neighbours nodes(g.node.facts, g.node.links);
  const auto pace = groups::share_pace(
      nodes, g.node, [] { return actors::thread_shares{}; }, [&g] { return g.t.now(); });
  const auto code_for = [&nodes](const std::string& text) {
    auto code = error_code::outcome_unknown;
    nodes.answer("#pace", raft::bytes(text),
                 [&code](const result& r) { code = r ? error_code::ok : r.error().code; });
    return code;
  };
  for (const auto* text : {"", "2", "2 ", " 5", "2 -5", "2 5 5", "2 99999999999999999999"}) {
    CHECK(code_for(text) == error_code::invalid_argument);
  }
  CHECK_FALSE(pace->limit(three_voters, g.t.now()));
  CHECK(code_for("2 3000000") == error_code::ok);
  CHECK(pace->limit(three_voters, g.t.now()) == 3e6);
}

TEST_CASE("pace: a leader appends the writes in order, as its limit allows") {
  paced_leader g;
  g.add("abcde");
  CHECK(g.appended_in(0ms) == "ab");  // from its savings
  CHECK(g.appended_in(60ms).empty());
  CHECK(g.appended_in(20ms) == "cd");
  g.add("fg");
  CHECK(g.appended_in(100ms) == "ef");
  CHECK(g.appended_in(100ms) == "g");
  CHECK(g.heard->empty());
}

TEST_CASE("pace: a write that cannot have its turn in time is rejected, and is not appended") {
  paced_leader g;
  g.add("abcdefghij");
  g.add("x", 300ms);
  g.add("k");
  CHECK(g.appended_in(290ms) == "abcdefgh");
  CHECK(*g.heard == answers{"x overloaded"});
  CHECK(g.appended_in(300ms) == "ijk");
}

TEST_CASE("pace: a write with a short timeout is not rejected if its turn comes soon") {
  paced_leader g;
  g.add("abc", 140ms);
  CHECK(g.appended_in(80ms) == "abc");
  CHECK(g.heard->empty());
}

TEST_CASE("pace: the writes that wait go to the new leader") {
  paced_leader g;
  g.add("abcde");
  g.from(2, next(g.term), raft::heartbeat_request{});
  g.t.run();
  CHECK(*g.declined == std::vector<node_id>(3, node_id{2}));
}

}  // namespace pace_test
