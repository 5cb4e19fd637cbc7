// Which worker gets a live run, on one node that leads one shard.
#include <catch2/catch.hpp>
#include <set>

#include "durable/workers/dispatcher.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

struct node_with_runs {
  explicit node_with_runs(codec::group_level level = codec::newest_group_level) : s(level) {
    turns.lead(0, s.summary.version, now_ms);
    s.send("a", "start");
    commit();
  }

  void commit() { turns.committed(0, s.summary, now_ms); }
  take_reply send(take_request request) {
    const auto& app = request.version == 2 ? second : first;
    request.version = app->schema.version;
    request.schema_hash = app->schema_hash;
    request.has_live_runs = true;
    turns.take(++takes, std::move(request), now_ms);
    take_reply last;
    for (bool has_sent = true; has_sent;) {
      auto out = turns.take_output(now_ms);
      has_sent = !out.requests.empty();
      for (const auto& one : out.requests) {
        const auto done = one.is_query ? s.query(one.bytes) : s.apply_bytes(one.bytes);
        if (!one.is_query) commit();
        turns.completed(one.id, response{raft::bytes(done.data), {}, {}}, now_ms);
      }
      for (auto& [id, reply] : out.takes) {
        if (id == takes) last = reply.value();
      }
    }
    return last;
  }
  std::vector<turn> take(const std::string& worker, take_request request = {}) {
    request.worker = worker;
    request.capacity = 9;
    return send(std::move(request)).turns;
  }
  /// Time passes, in which only this worker is heard.
  void wait(std::uint64_t ms, const std::string& worker) {
    for (const auto until_ms = now_ms + ms; now_ms < until_ms;) {
      now_ms += 250;
      send({.worker = worker});
    }
  }
  void append(const turn& read, const std::string& records, const std::string& worker = "w") {
    const auto given = turns_as_json(*s.app, {read}).at(0);
    const json sent{{"position", given["run"]["position"]},
                    {"records", json::parse('[' + records + ']')}};
    s.finish_run(given, sent, worker);
    commit();
  }
  void begin_attempt(const turn& read, const std::string& worker = "w") {
    append(read, step_record(1, "effect") + ',' + attempt_record(1), worker);
  }

  live_shard s;
  const registration_ptr first = s.app;
  const registration_ptr second = registered(live_app(2));
  dispatcher turns{1, 100};
  std::uint64_t now_ms = 10'000;
  std::uint64_t takes = 0;
};

}  // namespace

TEST_CASE("a run stays with its owner, which needs no capacity for it") {
  node_with_runs n;
  CHECK(n.take("w", {.only_own_runs = true}).empty());
  n.begin_attempt(n.take("w").at(0));
  const auto is_elected = GENERATE(true, false);
  if (is_elected) n.turns.lead(0, n.s.summary.version, n.now_ms);
  CHECK(n.take("other").empty());
  const auto held = n.take("w", {.only_own_runs = true}).at(0);
  CHECK(held.basis.is_for_owner());

  n.s.apply(control_command{actor_action::terminate_run, {"Flow", "a"}});
  n.commit();
  CHECK(n.send({.worker = "w", .running = {held.lease}}).cancelled == std::vector{held.lease});
}

TEST_CASE("a full owner that returns gets its run back, unless another worker has taken it") {
  node_with_runs n;
  n.begin_attempt(n.take("w").at(0));
  n.send({.worker = "w", .is_gone = true});
  n.wait(2 * dispatcher::gone_ms, "busy");
  SECTION("it returns") {
    CHECK(n.take("w", {.only_own_runs = true}).at(0).basis.is_for_owner());
  }
  SECTION("another has taken it") {
    CHECK_FALSE(n.take("other").at(0).basis.is_for_owner());
    CHECK(n.take("w", {.only_own_runs = true}).empty());
  }
}

TEST_CASE("a run leaves an owner that does not ask for it, also in an idle shard") {
  node_with_runs n;
  n.append(n.take("w").at(0), step_record(1, "signal"));
  n.s.send("a", "go");
  n.commit();
  n.wait(ownership_ms - 1'000, "w");
  CHECK(n.take("other").empty());
  n.send({.worker = "other", .is_gone = true});
  n.wait(2'000, "w");
  CHECK(n.take("other").size() == 1);
}

TEST_CASE("at level 4, news that a pause has kept from an owner reach it when the pause ends") {
  node_with_runs n(codec::group_level::level_4);
  n.begin_attempt(n.take("w").at(0));
  REQUIRE(n.take("w").size() == 1);
  n.s.send("a", "cancel");
  n.commit();
  for (const auto action : {actor_action::pause, actor_action::resume}) {
    n.s.apply(control_command{action, {"Flow", "a"}});
    n.commit();
    CHECK(n.take("w").size() == (action == actor_action::pause ? 0 : 1));
  }
}

TEST_CASE("a run goes to the active version only if no worker keeps the runs of its own") {
  node_with_runs n;
  n.s.apply(declare_command{n.second->encoded_schema, {}, {{"shop", "new"}}});
  n.commit();
  const auto keeps_runs = GENERATE(true, false);
  n.send({.worker = "old", .is_superseded = true, .keeps_runs = keeps_runs});
  CHECK(n.take("new", {.version = 2}).size() == (keeps_runs ? 0 : 1));
  CHECK(n.take("old", {.is_superseded = true, .keeps_runs = keeps_runs}).size() ==
        (keeps_runs ? 1 : 0));
}

TEST_CASE(
    "after going back, a running step finishes, and its run waits until its version returns") {
  node_with_runs n;
  const auto activate = [&n](const std::string& earlier) {
    n.s.apply(declare_command{n.second->encoded_schema, {}, {{"ann", "", true, earlier}}});
    n.commit();
  };
  activate("");
  n.s.app = n.second;
  n.append(n.take("w", {.version = 2}).at(0), R"({"kind":"restart","input":{}})");
  n.begin_attempt(n.take("w", {.version = 2}).at(0));
  const auto lease = n.take("w", {.version = 2}).at(0).lease;
  activate(n.first->encoded_schema);
  CHECK(n.send({.worker = "w", .version = 2, .running = {lease}}).cancelled.empty());
  n.turns.lead(0, n.s.summary.version, n.now_ms);
  CHECK(n.take("old").empty());
  n.append(n.take("w", {.version = 2}).at(0), result_record(1) + ',' + step_record(2, "effect"));

  const auto returned = write_exchange(*n.first, {n.take("old")}, {}).left_out;
  n.s.apply(command_of({{returned.at(0).turn}}));
  n.commit();
  if (GENERATE(true, false)) n.turns.lead(0, n.s.summary.version, n.now_ms);
  CHECK(n.take("old").empty());
  CHECK(n.take("w", {.version = 2}).empty());
  const auto report = n.turns.report(n.now_ms).shards.at(0);
  CHECK((report.held_actors == 1 && report.waiting_actors == 0));
  activate("");
  CHECK(n.take("w", {.version = 2}).size() == 1);
}

TEST_CASE("a scan finds the runs that did not fit into their queue") {
  constexpr auto queue = queue_of_version(1, false);
  run_schedule runs;
  std::set<std::string> rows;
  auto prefix = row_key(row_kind::queued_run, queue);
  append_sized(prefix, "Flow");
  const auto is_present = [](const std::string& /*worker*/, bool /*has_attempts*/) { return true; };
  const auto scan = [&] {
    while (const auto search = runs.begin_scan()) {
      found_turns page;
      auto at = search->queue == queue ? rows.lower_bound(*search->list_from) : rows.end();
      for (; at != rows.end() && page.listed.size() < page_items_max; ++at) {
        page.listed.push_back({"Flow", at->substr(prefix.size())});
      }
      if (at != rows.end()) page.next = *at;
      runs.end_search(*search, page, true, is_present, 1);
    }
  };
  for (std::size_t i = 0; i < waiting_work::tenant_max + 5; ++i) {
    const auto key = std::to_string(i);
    rows.insert(prefix + key);
    static_cast<void>(runs.changed({.run = {"Flow", key}, .queue = queue}, false, 1));
    if (i == 0) scan();
  }
  // Each run that is read has just ended.
  const class_counts takes_all{{{queue, "Flow"}, read_turns_max}};
  while (const auto search = runs.begin_read(takes_all, is_present)) {
    for (const auto& one : search->runs) rows.erase(prefix + one.run.key);
    const found_turns none{.searched = static_cast<std::uint32_t>(search->runs.size())};
    runs.end_search(*search, none, true, is_present, 1);
    scan();
  }
  CHECK(rows.empty());
}

TEST_CASE("a run that keeps ending its workers runs alone, and is then stuck") {
  node_with_runs n;
  for (std::uint32_t i = 0; i < run_schedule::losses_until_alone + run_schedule::strikes_max; ++i) {
    const auto worker = "w" + std::to_string(i);
    const auto read = n.take(worker).at(0);
    CHECK(read.is_alone == (i >= run_schedule::losses_until_alone));
    if (read.is_alone) n.send({.worker = worker, .alone = read.lease});
    n.append(read, (i == 0 ? step_record(1, "effect") + ',' : "") + attempt_record(1), worker);
    REQUIRE(n.take(worker).size() == 1);
    n.send({.worker = worker, .is_gone = true});
    n.wait(2 * dispatcher::gone_ms, "busy");
  }
  CHECK(n.s.status_of("a")["phase"] == "stuck");
  CHECK(n.take("w").empty());
}

}  // namespace troupe::durable::worker_test
