// The limits of a journal from level 4, and functions that would stop their shard.
#include <catch2/catch.hpp>
#include <exception>
#include <string>
#include <vector>

#include "tests/durable/workflow/scripted_app.hpp"

// Only LeakSanitizer defines these.
// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" [[gnu::weak]] void __lsan_disable();
extern "C" [[gnu::weak]] void __lsan_enable();
// NOLINTEND(bugprone-reserved-identifier)

namespace troupe::workflow_test {

namespace {

struct expected_leaks {
  expected_leaks() {
    if (&__lsan_disable != nullptr) __lsan_disable();
  }
  expected_leaks(const expected_leaks&) = delete;
  expected_leaks& operator=(const expected_leaks&) = delete;
  ~expected_leaks() {
    if (&__lsan_enable != nullptr) __lsan_enable();
  }
};

struct wait_at_exit {
  workflow& w;
  ~wait_at_exit() { w.effect(echo{"unlock"}).get(); }  // NOLINT(bugprone-exception-escape)
};

/// An effect whose `result` a new version has changed, although its handler returns a string.
struct misread_echo : echo {
  using result = note;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): a version of the same type
  TROUPE_NAMED_FIELDS(misread_echo, "echo", "text", text, "size", size)
};

}  // namespace

TEST_CASE("at the limit one step fails, and the reserve lets compensation finish") {
  const auto body = [](workflow& w, const job&) -> std::string {
    const auto fill = [&](int steps) {
      for (int i = 0; i < steps; ++i) static_cast<void>(w.signal<go>());
    };
    w.effect(echo{"a"}).undo(echo{"-a"}).get();
    fill(3998);
    std::string seen = w.should_restart() ? "early" : "";
    fill(1);
    seen += w.should_restart() ? "near" : "";
    fill(999);
    try {
      static_cast<void>(w.signal<note>().get_for(1h));  // its deadline is step 5,001
    } catch (const step_failed&) {
      w.effect(echo{seen}).get();
    }
    fill(999);
    return w.effect(echo{"beyond the reserve"}).get();
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  CHECK_THAT(c.start_and_end(), Contains("failed: the run has reached its limit of 5000 steps"));
  CHECK(c.echoes() == "a near -a ");
}

TEST_CASE("a function that ignores the limit is stuck at twice the limit") {
  const auto body = [](workflow& w, const job&) -> std::string {
    for (;;) w.shielded([&] { static_cast<void>(w.signal<go>()); });
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  CHECK_THAT(c.start_and_end(), Contains("stuck: step 10001 (signal go) exceeds the limit"));
}

TEST_CASE("should_restart gives the same answers in each replay as large results fill the run") {
  const auto body = [](workflow& w, const job&) -> std::string {
    std::string answers;
    try {
      for (;;) {
        answers += w.should_restart() ? 'y' : 'n';
        w.effect(echo{answers, 900'000}).get();
      }
    } catch (const step_failed&) {
      return w.effect(echo{answers}).get();
    }
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  CHECK(c.start_and_end() == "completed: nnnnyy");
}

TEST_CASE("long arguments do not fill a run, but a replay still compares them") {
  const auto body = [](workflow& w, const job&) {
    const std::string text(800'000, w.version() == 1 ? 'a' : 'b');
    for (int i = 0; i < 6; ++i) w.effect(echo{text, 1}).get();
    if (w.version() == 1) throw std::runtime_error("a bug");
    return "";
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  CHECK(c.start_and_end() == "stuck: the workflow threw: a bug");
  CHECK(c.steps().steps.at(5).truncated);
  c.sim.rolling_upgrade(scripted_app({.version = 2}));
  c.sim.run_for(5s);
  c.send(workflow::resume{});
  CHECK(c.status().version == 1);
}

TEST_CASE("an actor's signals wait in order while the queue is full, and a client's are rejected") {
  const auto body = [](workflow& w, const job& input) {
    std::string seen;
    for (int i = 0; i < 4 && input.count == 1; ++i) {
      w.send<scripted>("r", note{std::to_string(i) + std::string(200'000, 'x')});
    }
    if (input.count == 1) return seen;
    w.signal<go>().get();
    for (int i = 0; i < 4; ++i) seen += w.signal<note>().get().text.front();
    return seen;
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  c.send(job{});
  REQUIRE(c.sim.call(c.sim.ref<scripted>("sender"), job{"", 1}));
  c.sim.run_for(1s);
  CHECK(c.status().queued_signals == 4);
  CHECK_THAT(c.rejection_of(note{}), Contains("queued signals"));
  c.send(go{});
  CHECK(c.end() == "completed: 0123");
}

TEST_CASE("a recorded result is not read as another type") {
  const auto body = [](workflow& w, const job&) -> std::string {
    w.effect(echo{}).get();
    throw std::runtime_error("a bug");
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  CHECK_THAT(c.start_and_end(), Contains("a bug"));
  scripted::body = [](workflow& w, const job&) { return w.effect(misread_echo{}).get().text; };
  c.send(workflow::resume{});
  CHECK_THAT(c.end(), Contains("stuck") && Contains("but the request's `result` is note"));
}

TEST_CASE("a loop around catch (...) or a wait in a destructor makes only that run stuck") {
  const std::vector<std::pair<std::function<void(workflow&)>, std::string>> mistakes{
      {[](workflow& w) {
         for (;;) {
           try {
             return w.sleep(1s).get();
           } catch (...) {
           }
         }
       },
       "instead of (...)"},
      {[](workflow& w) { const wait_at_exit guard{w}; }, "in a destructor"},
      {[](workflow& w) {
         const wait_at_exit guard{w};
         w.sleep(1s).get();
       },
       "in a destructor"},
      {[](workflow& w) {
         try {
           w.effect(echo{"declined"}).get();
         } catch (const step_failed&) {
           const wait_at_exit guard{w};
           throw;
         }
       },
       "in a destructor"}};
  const auto body = [&](workflow& w, const job& input) {
    mistakes.at(input.count).first(w);
    return "";
  };
  const expected_leaks leaks;
  scripted_cluster c(body, scripted_app(), at_level(4));
  for (int i = 0; i < std::ssize(mistakes); ++i) {
    REQUIRE(c.sim.call(c.sim.ref<scripted>(std::to_string(i)), job{"", i}));
    CHECK_THAT(c.end(std::to_string(i)), Contains("stuck") && Contains(mistakes[i].second));
    CHECK(std::uncaught_exceptions() == 0);
    CHECK_FALSE(std::current_exception());
  }
  CHECK(c.total() == 0);
}

}  // namespace troupe::workflow_test
