// How one dispatcher shares a real shard's work between workers, types, tenants and callers.
#include <catch2/catch.hpp>

#include "durable/workers/dispatcher.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

json app_with_tenants() {
  auto described = live_app();
  described["actors"]["Flow"]["shard_separator"] = "/";
  return described;
}

struct sharing_node {
  sharing_node() { turns.lead(0, s.summary.version, now_ms); }

  void commit() { turns.committed(0, s.summary, now_ms); }
  void start(const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) {
      s.send(prefix + std::to_string(i), "start");
      commit();
    }
  }
  void call(const std::string& key) {
    s.call(s.call_of(key, "x"));
    commit();
  }
  void query(const std::string& caller) {
    auto read = s.search({.query = actor_query{{"Log", caller}, "count", "\x80"}}).turns.at(0);
    read.items.at(0).caller = caller;
    turns.query(1, std::move(read), now_ms + 5'000);
  }
  void settle() {
    for (bool has_sent = true; has_sent;) {
      auto out = turns.take_output(now_ms);
      has_sent = !out.requests.empty();
      for (const auto& one : out.requests) {
        turns.completed(one.id, response{raft::bytes(s.query(one.bytes).data), {}, {}}, now_ms);
      }
      for (const auto& [worker, reply] : out.takes) received[worker] = reply.value().turns;
      for (const auto& [id, outcome] : out.queries) query_error = outcome.error().code;
    }
  }
  /// Workers are numbers. The take goes on waiting if it gets nothing.
  std::vector<turn> take(std::uint64_t worker, std::uint32_t capacity = 256,
                         const std::string& types = "") {
    const take_request request{.worker = std::to_string(worker),
                               .version = 1,
                               .schema_hash = s.app->schema_hash,
                               .capacity = capacity,
                               .has_live_runs = true,
                               .served_types = types};
    turns.take(worker, decode_take<take_request>(encode_take(request)).value(), now_ms);
    received[worker].clear();
    settle();
    return received[worker];
  }
  void append(std::uint64_t worker, const turn& read, const std::string& records) {
    const auto given = turns_as_json(*s.app, {read}).at(0);
    const json sent{{"position", given["run"]["position"]},
                    {"records", json::parse('[' + records + ']')}};
    s.finish_run(given, sent, std::to_string(worker));
    commit();
  }
  /// Worker 1 begins an attempt of each run that it gets. Returns the turns that confirm them.
  std::vector<turn> begin_attempts() {
    for (const auto& read : take(1)) {
      append(1, read, step_record(1, "effect") + ',' + attempt_record(1));
    }
    return take(1);
  }
  /// Until the retry is due.
  void fail(const turn& read, const std::string& cause) {
    append(1, read,
           R"({"kind":"failure","step":1,"error":"no","retry_ms":10,"cause":")" + cause + "\"}");
    CHECK(s.summary.turns.runs.at(0).attempts.failed == 1);
    s.advance(10);
    commit();
  }
  [[nodiscard]] type_work work_of(const std::string& type) const {
    return turns.report(now_ms).types.at(type);
  }

  live_shard s{registered(app_with_tenants())};
  dispatcher turns{1, 100};
  std::uint64_t now_ms = 10'000;
  std::map<std::uint64_t, std::vector<turn>> received;
  error_code query_error = error_code::ok;
};

}  // namespace

TEST_CASE("a burst goes to the least loaded workers") {
  sharing_node n;
  n.start("early/", 4);
  REQUIRE(n.take(1).size() == 4);
  for (const auto worker : {1U, 2U, 3U}) n.take(worker);
  n.start("burst/", 14);
  n.settle();
  CHECK(n.received[1].size() == 2);
  CHECK(n.received[2].size() == 6);
  CHECK(n.received[3].size() == 6);
}

TEST_CASE("a run keeps its place in a share between its turns, and the rest count as waiting") {
  sharing_node n;
  n.start("a/", 40);
  const auto held = n.begin_attempts();
  CHECK(held.size() == worker_share::size_first);
  CHECK(n.take(1).empty());
  n.now_ms += 100;
  const auto work = n.work_of("Flow");
  CHECK((work.running == 16 && work.waiting == 24 && work.waiting_ms == 100));
  SECTION("a completed run makes space") {
    n.append(1, held.at(0),
             result_record(1) + ',' + deliver_record(1) + ',' + end_record("completed"));
    CHECK(n.s.summary.turns.runs.at(0).attempts.returned == 1);
    n.settle();
    CHECK_FALSE(n.received[1].empty());
  }
  SECTION("so does time") {
    n.now_ms += worker_share::run_result_ms;
    n.settle();
    CHECK(n.take(1).size() == worker_share::size_first);
  }
  SECTION("another type has its own share") {
    n.call("a");
    n.settle();
    CHECK(n.received[1].size() == 1);
  }
  SECTION("the places end with the leadership") {
    n.turns.lead(0, n.s.summary.version, n.now_ms);
    CHECK(n.work_of("Flow").running == 0);
  }
}

TEST_CASE("the retry of a step goes to another worker if there is one") {
  sharing_node n;
  n.start("a/", 1);
  const auto held = n.begin_attempts().at(0);
  const bool has_other = GENERATE(true, false);
  n.take(1);
  n.now_ms += 200;
  if (has_other) n.take(2);
  n.fail(held, "error");
  n.settle();
  CHECK(n.received[has_other ? 2 : 1].at(0).basis.is_for_owner() == !has_other);
}

TEST_CASE("steps that have timed out together return a few at a time, and delay no new run") {
  sharing_node n;
  n.start("a/", 10);
  const auto held = n.begin_attempts();
  n.now_ms += 200;
  for (const auto& read : held) n.fail(read, "timeout");
  CHECK(n.take(1).size() == worker_share::size_min);
  n.start("a/new", 1);
  CHECK(n.take(1).at(0).basis.actor.key == "a/new0");
}

TEST_CASE("types, tenants and callers take turns, even at a capacity of one") {
  sharing_node n;
  n.take(1, 0);
  n.start("busy/", 10);
  for (int i = 0; i < 10; ++i) {
    n.call("log" + std::to_string(i));
    n.query("ann");
  }
  n.start("quiet/", 1);
  n.query("bob");
  std::string order;
  for (int i = 0; i < 6; ++i) order += n.take(1, 1).at(0).basis.actor.key + ' ';
  CHECK(order == "ann log0 busy/0 bob log1 quiet/0 ");
}

TEST_CASE("a worker gets only the types that it serves") {
  sharing_node n;
  n.call("a");
  n.start("a/", 1);
  CHECK(n.take(1, 9, "Flow").at(0).basis.actor.type == "Flow");
  n.query("ann");
  n.now_ms += 300;
  CHECK(n.take(1, 9, "Flow").empty());
  CHECK(n.query_error == error_code::unreachable);
  const auto work = n.work_of("Log");
  CHECK((work.workers == 0 && work.waiting == 1 && work.unserved_ms == 300));
  CHECK(n.take(2, 9, "Flow,Log").size() == 1);
  CHECK(n.work_of("Log").unserved_ms == 0);
}

TEST_CASE("a search for a take examines a full worker again only after it has changed") {
  std::vector<known_worker> workers(100);
  take_table takes;
  for (auto& worker : workers) takes.add({.worker = &worker});
  std::size_t examined = 0;
  const auto fits = [&examined](const waiting_take& /*take*/) {
    ++examined;
    return false;
  };
  CHECK(takes.least_loaded({}, fits) == nullptr);
  takes.note_change(workers[7]);
  CHECK(takes.least_loaded({}, fits) == nullptr);
  CHECK(examined == workers.size() + 1);
}

}  // namespace troupe::durable::worker_test
