// Leases, losses and queries, on one node that leads one shard.
#include "durable/workers/dispatcher.hpp"

#include <catch2/catch.hpp>

#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

struct leading_node {
  leading_node() { turns.lead(0, s.summary.version, now_ms); }

  void call(const std::string& key, std::size_t bytes = 1) {
    s.call(s.call_of(key, std::string(bytes, 'x')));
    turns.committed(0, s.summary, now_ms);
  }
  void finish(const turn& done, item_result result = {.value = "\xa0"}) {
    s.apply(command_of({{{done.basis, done.lease, {std::move(result)}}}}));
    turns.committed(0, s.summary, now_ms);
  }
  /// Runs until nothing is left to do, and returns the last take's reply.
  take_reply settle() {
    take_reply last;
    for (bool has_sent = true; has_sent;) {
      auto out = turns.take_output(now_ms);
      has_sent = !out.requests.empty();
      for (const auto& one : out.requests) {
        const auto done = one.is_query ? s.query(one.bytes) : s.apply_bytes(one.bytes);
        if (!one.is_query) turns.committed(0, s.summary, now_ms);
        turns.completed(one.id, response{raft::bytes(done.data), {}, {}}, now_ms);
      }
      if (!out.takes.empty()) last = out.takes.back().second.value();
      for (auto& [id, outcome] : out.queries) queries.push_back(std::move(outcome));
    }
    return last;
  }
  take_reply send(take_request request) {
    if (request.worker.empty()) request.worker = "w";
    if (request.version == 0) request.version = 1;
    request.schema_hash = registered(described_app(request.version))->schema_hash;
    turns.take(1, std::move(request), now_ms);
    return settle();
  }
  /// Leaves no take waiting.
  std::vector<turn> take(std::uint32_t capacity = 100) {
    auto reply = send({.capacity = capacity});
    if (reply.turns.empty()) send({.is_gone = true});
    return std::move(reply.turns);
  }
  void wait(std::uint64_t ms) {
    now_ms += ms;
    settle();
  }
  void kill_worker() {
    send({.is_gone = true});
    wait(dispatcher::gone_ms);
  }
  /// Returns the time until a turn is lost. The worker sends this request every 250 ms.
  std::uint64_t time_to_loss(const std::optional<take_request>& sent) {
    const auto began_ms = now_ms;
    while (turns.report(now_ms).lost_turns == 0 && now_ms < began_ms + 20'000) {
      if (sent) send(*sent);
      wait(250);
    }
    return now_ms - began_ms;
  }
  void query() {
    const actor_query sent{{"Log", "a"}, "count", "\x80"};
    turns.query(1, s.search({.query = sent}).turns.at(0), now_ms + 5'000);
    settle();
  }

  worker_shard s;
  std::uint32_t pinned = 0;
  dispatcher turns{1, 100, 1, [this](std::uint32_t /*shard*/) { return pinned; }};
  std::uint64_t now_ms = 10'000;
  std::vector<raft::expected<call_reply, error>> queries;
};

}  // namespace

TEST_CASE("an actor has one turn while its lease is renewed, and another a second later") {
  leading_node n;
  n.call("a");
  const auto first = n.take().at(0);
  n.call("a");
  n.call("b");
  n.finish(n.take().at(0));
  for (int i = 0; i < 10; ++i) {
    n.wait(900);
    n.send({.running = {first.lease}});
    CHECK(n.take().empty());
  }
  n.wait(1000);
  const auto second = n.take().at(0);
  CHECK(second.attempt == 2);
  n.finish(first);
  CHECK(n.send({.running = {second.lease}}).cancelled == std::vector{second.lease});
  CHECK(n.take().at(0).basis.first == first.basis.first + 1);
}

TEST_CASE("a new leader gives no turn to a take that waited before, whose node may have died") {
  leading_node n;
  n.turns.follow(0);
  n.send({.capacity = 1});
  n.turns.lead(0, n.s.summary.version, n.now_ms);
  n.call("a");
  CHECK(n.settle().turns.empty());
  CHECK(n.take().size() == 1);
}

TEST_CASE("a turn survives a pause of its worker, but not its death or a lost response") {
  leading_node n;
  n.call("a");
  const auto lease = n.take().at(0).lease;
  SECTION("paused") {
    n.wait(worker_table::silence_ms - 100);
    n.send({});  // a request that was due during the pause
    n.wait(100);
    CHECK(n.time_to_loss(take_request{.running = {lease}}) == 20'000);
  }
  SECTION("unresponsive") {
    CHECK(n.time_to_loss(std::nullopt) == worker_table::silence_ms);
  }
  SECTION("disconnected") {
    n.send({.is_gone = true});
    CHECK(n.time_to_loss(std::nullopt) == dispatcher::gone_ms);
  }
  SECTION("never received") {
    CHECK(n.time_to_loss(take_request{}) <= dispatcher::unlisted_ms + 500);
  }
}

TEST_CASE("batches shrink to fit a slow link, and grow on a fast one") {
  leading_node n;
  const std::size_t bytes_per_ms = GENERATE(as<std::size_t>(), 125, 1'250, 1'000'000);
  for (int i = 0; i < 250; ++i) n.call(std::to_string(i), 20'000);
  std::size_t batches = 0;
  for (std::size_t left = 250; left > 0; ++batches) {
    const auto turns = n.take(256);
    REQUIRE(!turns.empty());
    const auto transfer_ms = turns.size() * 20'000 / bytes_per_ms;
    CHECK(transfer_ms <= (batches == 0 ? 2'100 : 1'000));
    n.wait(transfer_ms);
    for (const auto& turn : turns) n.finish(turn);
    left -= turns.size();
  }
  CHECK(n.turns.report(n.now_ms).lost_turns == 0);
  if (bytes_per_ms == 1'000'000) CHECK(batches <= 5);
}

TEST_CASE("a worker holds only so many bytes, and gets more when a turn ends") {
  leading_node n;
  const std::uint64_t limit = GENERATE(as<std::uint64_t>(), 0, 1U << 20U);
  for (int i = 0; i < 40; ++i) n.call(std::to_string(i), 1U << 19U);
  std::vector<turn> held;
  take_request request{.capacity = 256, .held_bytes_max = limit};
  for (int i = 0; i < 40; ++i) {
    n.now_ms += 100;  // for its share to grow
    for (auto& turn : n.send(request).turns) {
      request.running.push_back(held.emplace_back(std::move(turn)).lease);
    }
  }
  CHECK(held.size() == (limit == 0 ? held_bytes_default : limit) >> 19U);
  n.finish(held.front());
  CHECK(n.settle().turns.size() == 1);
}

TEST_CASE("a worker with a blocked event loop gets nothing, and only the cause loses an attempt") {
  leading_node n;
  for (const char* key : {"cause", "bystander"}) n.call(key);
  const auto turns = n.send({.capacity = 2, .timeouts = {{"Log", 3'000}}}).turns;
  n.call("later");
  const blocked_loop blocked{3'000, turns.at(0).lease, "shop.py:1"};
  const std::vector running{turns[0].lease, turns.at(1).lease};
  CHECK(n.send({.capacity = 9, .running = running, .blocked = blocked}).turns.empty());
  const auto report = decode_take<turns_report>(encode_take(n.turns.report(n.now_ms))).value();
  CHECK_THAT(report.workers.at(0).problem, Catch::Contains("shop.py:1"));
  CHECK(report.shards.at(0).workers == 0);

  n.wait(3'000);
  const auto again = n.send({.worker = "other", .capacity = 9}).turns;
  REQUIRE(again.size() == 3);
  for (const auto& turn : again) CHECK(turn.attempt == (turn.basis.actor.key == "cause" ? 2 : 1));
}

TEST_CASE("an item that blocks every worker without being named becomes a dead letter") {
  leading_node n;
  n.call("a");
  for (int i = 0; i < 8; ++i) {
    const auto worker = std::to_string(i);
    const auto turn =
        n.send({.worker = worker, .capacity = 1, .timeouts = {{"Log", 900}}}).turns.at(0);
    CHECK(turn.is_alone == (i >= 3));
    n.send({.worker = worker, .alone = turn.is_alone ? turn.lease : 0, .blocked = {1'000}});
    n.wait(900);
  }
  CHECK(n.s.dead_letters().size() == 1);
}

TEST_CASE("a worker whose turns time out gets no more while those of another worker do not") {
  leading_node n;
  const auto hangs = [&n](const char* worker) {
    const auto turns = n.send({.worker = worker, .capacity = 1, .timeouts = {{"Log", 500}}}).turns;
    n.wait(500);
    return !turns.empty();
  };
  n.call("a");
  n.send({.worker = "sound"});
  for (std::uint32_t i = 0; i < worker_table::timeouts_until_suspect; ++i) CHECK(hangs("hung"));
  CHECK(!hangs("hung"));
  CHECK(!n.turns.report(n.now_ms).workers.at(0).problem.empty());
  CHECK(hangs("sound"));  // so the item is to blame
  CHECK(n.turns.report(n.now_ms).workers.at(0).problem.empty());
}

TEST_CASE("while an app is pinned, workers of other versions stand by") {
  leading_node n;
  n.pinned = 1;
  CHECK(!n.send({.worker = "new", .version = 2}).is_behind);
  n.pinned = 2;
  CHECK(n.send({.worker = "new", .version = 2}).is_behind);
  n.s.apply(declare_command{registered(described_app(2))->encoded_schema});
  n.turns.committed(0, n.s.summary, n.now_ms);
  const auto waiting = n.send({});
  CHECK((waiting.newest_version == 1 && waiting.active_version == 2));
  n.pinned = 0;
  CHECK(n.send({}).newest_version == 2);
}

TEST_CASE("going back cancels the later version's turns, and gives their items to the earlier") {
  leading_node n;
  const auto second = registered(described_app(2))->encoded_schema;
  n.s.apply(declare_command{second});
  n.call("a");
  const auto lease = n.send({.worker = "new", .version = 2, .capacity = 1}).turns.at(0).lease;
  n.s.apply(declare_command{second, {}, {{"ann", "", true, n.s.app->encoded_schema}}});
  n.turns.committed(0, n.s.summary, n.now_ms);
  const auto reply = n.send({.worker = "new", .version = 2, .running = {lease}});
  CHECK((reply.cancelled.size() == 1 && !reply.is_behind && reply.newest_version == 1));
  CHECK(n.take().at(0).attempt == 1);
}

TEST_CASE("a retry delays only its own actor, for its pause") {
  leading_node n;
  n.call("a");
  n.finish(n.take().at(0), {.how = result_kind::retry, .retry_ms = 5'000});
  n.call("a");
  n.call("b");
  n.finish(n.take().at(0));
  n.wait(4'999);
  CHECK(n.take().empty());
  n.wait(1);
  CHECK(n.take().at(0).attempt == 2);
}

TEST_CASE("an item that hangs becomes a dead letter after five timeouts, and never runs alone") {
  leading_node n;
  n.call("a");
  for (int i = 0; i < 5; ++i) {
    const auto turn = n.send({.capacity = 1, .timeouts = {{"Log", 500}}}).turns.at(0);
    CHECK(!turn.is_alone);
    n.wait(500);
    CHECK(n.send({.running = {turn.lease}}).cancelled.size() == 1);
  }
  CHECK_THAT(n.s.dead_letters().at(0).reason.message, Catch::Contains("timed out 5 times"));
  CHECK(n.take().empty());
}

TEST_CASE("only the item that kills its workers alone becomes a dead letter") {
  leading_node n;
  for (const char* key : {"poison", "poison", "bystander"}) n.call(key);
  for (int i = 0; i < 3; ++i) {
    const auto turns = n.take();
    REQUIRE(turns.size() == 2);
    CHECK(!turns[0].is_alone);
    n.kill_worker();
  }
  for (int i = 0; i < 5; ++i) {
    CHECK(n.s.dead_letters().empty());
    for (const auto& turn : n.take()) {
      const bool is_poison = turn.basis.actor.key == "poison";
      CHECK(turn.is_alone == (is_poison || i == 0));
      if (is_poison) n.send({.alone = turn.lease});
      if (!is_poison && i > 0) n.finish(turn);
    }
    n.kill_worker();
  }
  CHECK(n.s.dead_letters().size() == 1);
  const auto next = n.take().at(0);
  CHECK((next.basis.actor.key == "poison" && next.attempt == 1 && !next.is_alone));
}

TEST_CASE("a turn that is given back is no loss") {
  leading_node n;
  n.call("a");
  n.send({.returned = {n.take().at(0).lease}});
  CHECK(n.take().at(0).attempt == 1);
}

TEST_CASE("a query runs beside a turn, and fails retriably without a worker") {
  leading_node n;
  n.query();
  CHECK(n.queries.at(0).error().code == error_code::unreachable);
  n.call("a");
  n.take();
  n.query();
  n.send({.results = {{n.take().at(0).lease, {.value = "\x07"}}}});
  CHECK(n.queries.at(1).value().value == "\x07");
  n.query();
  n.take();
  n.kill_worker();
  CHECK(n.queries.at(2).error().code == error_code::unreachable);
}

TEST_CASE("a query whose worker cannot read its tables ends, so that it can be read again") {
  leading_node n;
  n.send({});
  n.query();
  n.send({.results = {{n.take().at(0).lease, {.how = result_kind::retry}}}});
  CHECK(n.queries.at(0).error().code == error_code::term_mismatch);
}

TEST_CASE("a report lists the oldest turns first, and counts how each has ended") {
  leading_node n;
  n.call("a");
  n.wait(700);
  CHECK(n.turns.report(n.now_ms).shards.at(0).waiting_ms == 700);
  const auto first = n.take().at(0);
  n.wait(300);
  for (std::size_t i = 0; i < reported_turns_max; ++i) n.query();
  n.send({.capacity = 1000, .node = 3});
  auto report = decode_take<turns_report>(encode_take(n.turns.report(n.now_ms))).value();
  CHECK(report.workers.at(0).node == 3);
  CHECK(report.running_turns == reported_turns_max + 1);
  CHECK(report.running.size() == reported_turns_max);
  CHECK((report.running[0].actor.key == "a" && report.running[0].age_ms == 300));
  add_report(report, {.running_turns = 1, .running = {{.worker = "other", .age_ms = 200}}});
  CHECK(report.running.size() == reported_turns_max);
  CHECK(report.running[1].worker == "other");

  n.finish(first);
  n.kill_worker();
  report = n.turns.report(n.now_ms);
  CHECK((report.finished_turns == 1 && report.finished_ms == 300));
  CHECK((report.lost_turns == reported_turns_max && report.running.empty()));
}

TEST_CASE("a report shows how long the items of a busy actor wait, but not for a whole long turn") {
  leading_node n;
  n.call("a");
  n.s.advance(90'000);
  n.call("a");
  const auto turn = n.send({.capacity = 1, .timeouts = {{"Log", 3'600'000}}}).turns.at(0);
  CHECK(n.turns.report(n.now_ms).shards.at(0).waiting_ms == 90'000);
  CHECK(n.turns.report(n.now_ms + handler_timeout_ms_default).shards.at(0).waiting_ms == 0);
  n.kill_worker();
  CHECK(n.take().at(0).basis.first == turn.basis.first);
  CHECK(n.turns.report(n.now_ms).shards.at(0).waiting_ms == 0);
}

TEST_CASE("a report names the item that has been retried longest, until it succeeds") {
  leading_node n;
  const auto shard = [&n] { return n.turns.report(n.now_ms).shards.at(0); };
  n.call("a");
  n.call("a");
  for (int i = 0; i < 3; ++i) {
    n.finish(n.take().at(0), {.how = result_kind::retry, .retry_ms = 5'000});
    n.wait(5'000);
  }
  const auto last = n.take().at(0);
  CHECK((shard().retried.key == "a" && shard().retried_ms == 15'000));
  n.finish(last);
  CHECK(shard().retried_ms == 0);
}

TEST_CASE("shards share the capacity of a take, and a slow one holds up no other") {
  dispatcher turns{1, 100};
  commit_summary woken{.version = {1, 7, 1}};
  for (int i = 0; i < 10; ++i) woken.turns.woken.push_back({"Log", std::to_string(i)});
  for (std::uint32_t shard = 0; shard < 8; ++shard) {
    turns.lead(shard, woken.version, 0);
    turns.committed(shard, woken, 0);
  }
  turns.take(1, {.worker = "w", .version = 1, .schema_hash = 7, .capacity = 15}, 0);
  std::uint64_t wake_ms = 0;
  const auto reads_at = [&](std::uint64_t now_ms) {
    std::map<std::uint32_t, std::size_t> wanted;
    const auto out = turns.take_output(now_ms);
    for (const auto& sent : out.requests) {
      const auto query = std::get<turns_query>(decode_query(sent.bytes).value());
      const auto count = decode_turns<turn_search>(query.search).value().wanted.size();
      if (count != 0) wanted[sent.shard] = count;
    }
    wake_ms = out.wake_ms;
    return wanted;
  };
  using counts = std::map<std::uint32_t, std::size_t>;
  CHECK(reads_at(0) == counts{{0, 10}, {1, 5}});
  CHECK(reads_at(1).empty());
  CHECK(wake_ms == 100);
  CHECK(reads_at(100) == counts{{2, 10}, {3, 5}});
}

TEST_CASE("a relay splits results so that no entry exceeds its budget with large states") {
  worker_shard s;
  auto finished = json::array();
  for (int i = 0; i < 24; ++i) {
    const auto key = std::to_string(i);
    s.call(s.call_of(key, "x"));
    s.finish(s.turn_of(key),
             R"([{"value":"","state":{"lines":[")" + std::string(900'000, 'x') + R"("]}}])");
    s.call(s.call_of(key, "y"));
    finished.push_back({{"id", s.turn_of(key)["id"]}, {"results", {{{"value", ""}}}}});
  }
  relay workers{1};
  workers.exchange(1, parse_as(s.app, {{"finished", finished}}).request, 0);
  for (const auto& sent : workers.take_output({1}, 0).proposals) s.apply_bytes(sent.bytes);
  CHECK(s.status().backlogs.inboxes.count == 0);
}

TEST_CASE("a check goes only to a worker that offers it, even to a full one") {
  leading_node n;
  n.send({.worker = "other", .capacity = 1, .checked_types = "Logs"});
  CHECK_FALSE(n.turns.has_checker(1, "Log"));
  turn check{.basis = {.actor = {"Log", "a"}, .items = 1, .version = 1}};
  check.items.push_back({.kind = item_kind::check, .name = "add"});
  n.turns.query(1, check, n.now_ms + 500);
  CHECK(n.settle().turns.empty());
  SECTION("its result ends the check") {
    const auto taken = n.send({.capacity = 1, .only_own_runs = true, .checked_types = "A,Log"});
    CHECK(n.turns.has_checker(1, "Log"));
    CHECK_FALSE(n.turns.has_checker(2, "Log"));
    const item_result invalid{result_kind::rejected, {error_code::invalid_argument, "no", {}}};
    n.send({.results = {query_result{taken.turns.at(0).lease, invalid}}});
    CHECK(n.queries.at(0).value().failure.code == error_code::invalid_argument);
  }
  SECTION("so does its deadline") {
    n.wait(500);
    CHECK(n.queries.at(0).error().code == error_code::unreachable);
  }
}

TEST_CASE("checks that wait leave space for queries") {
  leading_node n;
  n.send({});
  turn check{.basis = {.actor = {"Log", "a"}, .items = 1, .version = 1}};
  check.items.push_back({.kind = item_kind::check, .name = "add"});
  for (std::size_t i = 0; i < dispatcher::queries_max; ++i) n.turns.query(1, check, n.now_ms + 500);
  n.query();
  CHECK(n.take().size() == 1);
}

}  // namespace troupe::durable::worker_test
