// What others see of a run, and what a workflow can do with other runs.
#include <catch2/catch.hpp>
#include <exception>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {

namespace {

// NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): versions of the same type
struct with_progress : scripted {
  TROUPE_NAMED_FIELDS(with_progress, "scripted")
  using progress = workflow::progress<note>;
};
struct reporting_version : scripted {
  TROUPE_NAMED_FIELDS(reporting_version, "scripted")
  using progress = workflow::progress<int>;
  static std::string run(workflow& w, const job& input) {
    w.set_progress(0);
    return body(w, input);
  }
};
struct with_unrelated_progress : scripted {
  TROUPE_NAMED_FIELDS(with_unrelated_progress, "scripted")
  using progress = note;
};
// NOLINTEND(bugprone-derived-method-shadowing-base-method)

std::string encoded_schema_of(const app& described) {
  return durable::encode_schema(described.definition().value()->schema);
}

[[noreturn]] void throw_with_cause(const std::string& text = "fetch failed") {
  try {
    throw std::runtime_error("connection refused");
  } catch (const std::exception&) {
    std::throw_with_nested(std::runtime_error(text));
  }
}

}  // namespace

TEST_CASE("status and watchers get each progress once, and it outlasts a restart and the end") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    if (input.count == 1) return "";
    for (const char* text : {"a", "b"}) {
      w.set_progress(note{text});
      w.sleep(1s).get();
      w.sleep(1s).get();
    }
    w.set_progress(note{"c"});
    w.restart(job{"", 1});
  };
  scripted_cluster c(body, scripted_app<with_progress>(), at_level(8));
  const auto run = c.sim.ref<with_progress>("r");
  const auto before = c.sim.await(run.read(workflow::status{})).value();
  CHECK_FALSE(before.value.progress.has_value());
  std::string seen;
  const auto watching =
      run.watch(before.at, [&](const outcome<workflow::event_of<with_progress>>& e, const cursor&) {
        seen += e.value().progress.value_or(note{e.value().phase}).text + ' ';
      });
  c.send(job{});
  c.sim.run_for(8s);
  CHECK(seen == "running a b c completed ");
  CHECK(c.sim.await(run.status()).value().progress.value_or(note{}).text == "c");
}

TEST_CASE("a new version may add progress, which counts once that version is active") {
  const auto body = [](workflow& w, const job&) { return w.signal<note>().get().text; };
  scripted_cluster c(body, 8);
  c.send(job{});
  const auto next = scripted_app<reporting_version>({.version = 2});
  c.sim.upgrade(1, next);
  REQUIRE(c.sim.call(c.sim.ref<scripted>("mixed"), job{}));
  c.sim.run_for(3s);  // the simulation compares the replicas
  c.sim.rolling_upgrade(next);
  c.sim.run_for(5s);
  c.send(note{});
  CHECK(c.sim.await(c.sim.ref<reporting_version>("r").status()).value().progress == 0);
}

TEST_CASE("a progress that cannot be stored makes the run stuck, and says why") {
  const auto end_of = [](const app& tested, const auto& value) {
    const auto body = [&](workflow& w, const job&) {
      w.set_progress(value);
      return "";
    };
    return scripted_cluster(body, tested, at_level(8, 1)).start_and_end();
  };
  const auto declared = scripted_app<with_progress>();
  CHECK_THAT(end_of(scripted_app<scripted>(), note{}), Contains("using progress"));
  CHECK_THAT(end_of(declared, go{}), Contains("using progress"));
  CHECK_THAT(end_of(declared, note{std::string(20'000, 'x')}), Contains("at most 16384"));
}

TEST_CASE("an unrelated type called progress does not change a workflow's schema") {
  CHECK(encoded_schema_of(scripted_app<with_unrelated_progress>()) ==
        encoded_schema_of(scripted_app<scripted>()));
}

TEST_CASE("an app that had an earlier cancellation rule needs a new version") {
  const auto schema_of = [](const app& described) {
    return described.definition().value()->schema;
  };
  const auto stored = schema_of(GENERATE(true, false) ? scripted_app<stopping>() : scripted_app());
  CHECK_THAT(check_compatible(stored, schema_of(scripted_app<scripted>())).message,
             Contains("workflow scripted has an earlier cancellation rule") &&
                 Contains("a version above 1"));
  CHECK(check_compatible(stored, schema_of(scripted_app<scripted>({.version = 2}))).code ==
        error_code::ok);
}

TEST_CASE("start_and_signal starts a C++ run once, and signals it until it has ended") {
  const auto body = [](workflow& w, const job& input) {
    const auto first = w.signal<note>().get().text;
    return input.text + first + w.signal<note>().get().text;
  };
  scripted_cluster c(body, scripted_app(), at_level(5));
  REQUIRE(c.sim.await(c.run.start_and_signal(job{"a"}, note{"1"})));
  REQUIRE(c.sim.await(c.run.start_and_signal(job{"b"}, note{"2"})));
  CHECK(c.end() == "completed: a12");
  CHECK_FALSE(c.sim.await(c.run.start_and_signal(job{"a"}, note{"3"})));
}

TEST_CASE("a workflow queries, signals, cancels and awaits another run") {
  const bool cancels = GENERATE(true, false);
  const auto body = [&](workflow& w, const job& input) {
    if (input.count == 1) return w.signal<note>().get().text;
    w.send<scripted>("other", job{"", 1});
    const auto phase = w.call<scripted>("other", workflow::status{}).get().phase;
    const auto other = w.result_of<scripted>("other");
    (cancels ? w.call<scripted>("other", workflow::cancel{})
             : w.call<scripted>("other", note{phase}))
        .get();
    return other.get();
  };
  scripted_cluster c(body, scripted_app().shards(4), at_level(5));
  CHECK(c.start_and_end() == (cancels ? "failed: the run was cancelled" : "completed: running"));
}

TEST_CASE("a wait for another run ends at a cancellation or restart, and leaves no dead letter") {
  const bool stops = GENERATE(true, false);
  const auto body = [](workflow& w, const job& input) {
    if (input.count == 2) return w.signal<note>().get().text;
    const auto other = w.result_of<scripted>("other");
    if (input.count == 0) w.restart(job{"", 1});
    return other.get();
  };
  scripted_cluster c(body, stops ? scripted_app<stopping>() : scripted_app(), at_level(5, 1));
  const auto other = c.sim.ref<scripted>("other");
  REQUIRE(c.sim.call(other, job{"", 2}));
  c.send(job{});
  c.sim.run_for(1s);
  c.send(workflow::cancel{});
  CHECK(c.end() == "failed: the run was cancelled");
  REQUIRE(c.sim.call(other, workflow::cancel{}));
  c.sim.run_for(1s);
  CHECK(c.sim.pending().dead_letters == 0);
}

TEST_CASE("a library finds the current workflow, and whether it is replaying") {
  std::vector<int> reached;
  const auto count = [&](int place) {
    if (!workflow::current()->is_replaying()) reached.push_back(place);
  };
  const auto body = [&](workflow& w, const job&) {
    for (int place = 0; place < 3; ++place) {
      count(place);
      w.sleep(1s).get();
    }
    return "";
  };
  scripted_cluster c(body, scripted_app(), at_level(5, 1));
  CHECK(c.start_and_end() == "completed: ");
  CHECK(reached == std::vector{0, 1, 2});
  CHECK(workflow::current() == nullptr);
}

TEST_CASE("from level 5, a stuck run shows the causes of its own or an effect's exception") {
  const int level = GENERATE(4, 5);
  // An effect's causes come from the driver, which never runs at a level that leaves them out.
  const bool is_own = GENERATE(true, false) || level == 4;
  const auto body = [&](workflow& w, const job&) {
    if (is_own) throw_with_cause();
    return w.effect(echo{}).get();
  };
  scripted_cluster c(body, scripted_app(), at_level(level, 1));
  c.sim.stub<echo>([](const echo&, const attempt&) -> std::string { throw_with_cause(); });
  const std::string cause = level == 4 ? "" : "\ncaused by: connection refused";
  CHECK_THAT(c.start_and_end(), Catch::EndsWith("fetch failed" + cause));
}

TEST_CASE("a wait throws an effect's own text without its causes, whatever that text contains") {
  const int first_level = GENERATE(3, 4, 5);
  const std::string text = "fetch failed\n\nDetails:\ncaused by: itself";
  const auto body = [](workflow& w, const job&) -> std::string {
    try {
      return w.effect(echo{}).get();
    } catch (const step_uncertain& e) {
      return e.what();
    }
  };
  scripted_cluster c(body, scripted_app(), at_level(first_level, 1));
  c.sim.stub<echo>([&](const echo&, const attempt&) -> std::string { throw_with_cause(text); });
  c.send(job{});
  shard_at_level::level = feature_level::level_5;
  c.send(go{});  // the leader learns the level from an entry
  CHECK_THAT(c.end(), Catch::StartsWith("completed") && Catch::EndsWith(text));
  const bool shows_cause = first_level > 3;
  CHECK_THAT(c.steps().steps.at(0).error,
             Catch::EndsWith(shows_cause ? "\ncaused by: connection refused" : text));
}

TEST_CASE("an effect that is cancelled between attempts keeps its causes apart from its error") {
  const auto body = [](workflow& w, const job&) -> std::string {
    const auto fetched = w.effect(echo{});
    w.sleep(1s).get();
    fetched.cancel();
    try {
      return fetched.get();
    } catch (const step_uncertain& e) {
      return e.what();
    }
  };
  const auto patient = app("jobs").workflows<interrupting>().effect<echo>(
      [](const echo&, const attempt&) { return std::string(); },
      {.retry_delay_min = 1h, .retry_delay_max = 1h});
  scripted_cluster c(body, patient, at_level(5, 1));
  c.sim.stub<echo>([](const echo&, const attempt&) -> std::string { throw_with_cause(); });
  CHECK_THAT(c.start_and_end(), Catch::EndsWith("its retries; the last error: fetch failed"));
  CHECK_THAT(c.steps().steps.at(0).error, Catch::EndsWith("\ncaused by: connection refused"));
}

}  // namespace troupe::workflow_test
