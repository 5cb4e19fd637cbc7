// The options that choose a processor's threads hold for an object and for one in a typed actor.
// tests/groups/follower_options_test.cpp and timed_test.cpp have the other options.
#include <unistd.h>

#include <atomic>
#include <set>

#include "actors/own_thread.hpp"
#include "codec/group_name.hpp"
#include "tests/node/cluster_fixture.hpp"
#include "troupe/caf.hpp"

namespace processor_options_test {
namespace {

using namespace troupe;
using namespace troupe::testing;

using plain_actor = troupe::processor_actor<>;

/// Replies with the kind of its thread, or with the thread's ID to the command "id".
struct thread_reporter : processor {
  [[nodiscard]] std::string group() const override { return "tested"; }
  reply apply(const command& c, state_batch& /*batch*/) override {
    if (c.data.view() == "id") return reply::ok(std::to_string(gettid()));
    return reply::ok(actors::this_thread_role().is_io_thread ? "io" : "other");
  }
  [[nodiscard]] reply query(std::string_view /*request*/,
                            const state_view& /*view*/) const override {
    return reply::ok();
  }
};

template <class Processor, class... Arguments>
void add_tested(node& to, bool is_in_actor, Arguments... arguments) {
  const auto make = [=](plain_actor::pointer self, const troupe::replica& own) {
    return own.behavior(self, std::make_shared<Processor>(arguments...));
  };
  const auto why = is_in_actor ? add_actor<plain_actor>(to, "tested", make)
                               : to.add(std::make_shared<Processor>(arguments...));
  REQUIRE(why.code == error_code::ok);
}

std::string reply_to(node& on, const std::string& text, const std::string& group = "tested") {
  return std::string(on.group(group).propose(text, {patience}).get().value().data.view());
}

TEST_CASE("a processor runs on the I/O threads only if it never blocks") {
  struct quick : thread_reporter, never_blocks {};
  const bool is_in_actor = GENERATE(false, true);
  CAPTURE(is_in_actor);
  cluster c(1, {});
  SECTION("never_blocks") {
    add_tested<quick>(c.at(1), is_in_actor);
    // An actor moves after its first turn, which may include commands.
    CHECK(eventually([&] { return reply_to(c.at(1), "kind") == "io"; }));
  }
  SECTION("the default") {
    add_tested<thread_reporter>(c.at(1), is_in_actor);
    for (int i = 0; i < 20; ++i) CHECK(reply_to(c.at(1), "kind") == "other");
  }
}

TEST_CASE("a child of an actor that never blocks runs on other threads, and ends with it") {
  struct observed {
    std::promise<bool> is_on_io_thread;
    std::atomic<bool> has_ended{false};
  };
  struct parent : thread_reporter, never_blocks {
    parent(plain_actor::pointer own, observed* seen) : self(own), child(seen) {}
    reply apply(const command& c, state_batch& batch) override {
      if (c.data.view() != "spawn") return thread_reporter::apply(c, batch);
      self->spawn([seen = child](caf::event_based_actor* spawned) -> caf::behavior {
        spawned->attach_functor([seen] { seen->has_ended = true; });
        seen->is_on_io_thread.set_value(actors::this_thread_role().is_io_thread);
        return {[held = caf::actor(spawned)](int) {}};  // so it does not end by itself
      });
      return reply::ok();
    }
    plain_actor::pointer self;
    observed* child;
  };
  observed child;
  cluster c(1, {});
  const auto make = [&child](plain_actor::pointer self, const troupe::replica& own) {
    return own.behavior(self, std::make_shared<parent>(self, &child));
  };
  REQUIRE(add_actor<plain_actor>(c.at(1), "tested", make).code == error_code::ok);
  REQUIRE(eventually([&] { return reply_to(c.at(1), "kind") == "io"; }));
  reply_to(c.at(1), "spawn");
  CHECK_FALSE(child.is_on_io_thread.get_future().get());
  CHECK_FALSE(child.has_ended);
  c.stop(raft::node_id{1});
  CHECK(child.has_ended);
}

TEST_CASE("a processor that may block does not use the thread of the other processors") {
  struct blocking : thread_reporter {
    [[nodiscard]] bool may_block() const override { return true; }
  };
  struct ordinary : thread_reporter {
    [[nodiscard]] std::string group() const override { return "ordinary"; }
  };
  const bool is_in_actor = GENERATE(false, true);
  CAPTURE(is_in_actor);
  cluster c(1, {}, [](node_options& o) { o.threads = 1; });
  REQUIRE(c.at(1).add(std::make_shared<ordinary>()).code == error_code::ok);
  add_tested<blocking>(c.at(1), is_in_actor);
  std::set<std::string> shared;
  const auto uses_shared_thread = [&] {
    shared.insert(reply_to(c.at(1), "id", "ordinary"));
    const auto own = reply_to(c.at(1), "id");
    shared.insert(reply_to(c.at(1), "id", "ordinary"));
    return shared.contains(own);
  };
  REQUIRE(eventually([&] { return !uses_shared_thread(); }));  // after an actor's first turn
  for (int i = 0; i < 20; ++i) CHECK_FALSE(uses_shared_thread());
  CHECK(reply_to(c.at(1), "kind") == "other");
}

TEST_CASE("a query that may scan does not delay commands") {
  struct scan {
    std::promise<void> began;
    std::promise<void> may_end;
  };
  struct scanning : thread_reporter {
    explicit scanning(scan* shared) : running(shared) {}
    [[nodiscard]] bool query_may_scan(std::string_view /*request*/) const override { return true; }
    [[nodiscard]] reply query(std::string_view /*request*/,
                              const state_view& /*view*/) const override {
      running->began.set_value();
      const auto waited = running->may_end.get_future().wait_for(std::chrono::seconds{30});
      return reply::ok(waited == std::future_status::ready ? "overtaken" : "timed out");
    }
    scan* running;
  };
  const bool is_in_actor = GENERATE(false, true);
  CAPTURE(is_in_actor);
  scan running;
  cluster c(1, {});
  add_tested<scanning>(c.at(1), is_in_actor, &running);
  auto scanned = c.at(1).group("tested").query("", {patience});
  REQUIRE(running.began.get_future().wait_for(patience) == std::future_status::ready);
  reply_to(c.at(1), "kind");
  running.may_end.set_value();
  CHECK(scanned.get().value().data.view() == "overtaken");
}

TEST_CASE("a stop cancels the scan of a processor that loads aside, which gets no further call") {
  struct load {
    std::atomic<bool> has_begun{false};
    std::atomic<bool> is_on_io_thread{false};
    std::atomic<bool> has_finished{false};
    std::atomic<int> later_calls{0};
  };
  struct endless : thread_reporter, loads_aside, never_blocks {
    explicit endless(load* shared) : seen(shared) {}
    void loaded(const state_view& view) override {
      seen->is_on_io_thread = actors::this_thread_role().is_io_thread;
      seen->has_begun = true;
      eventually([&] {
        view.scan({}, {}, [](std::string_view, std::string_view) { return true; });
        return false;
      });
      seen->has_finished = true;
    }
    void member_changed(const member_state& /*state*/) override { ++seen->later_calls; }
    load* seen;
  };
  const bool is_in_actor = GENERATE(false, true);
  CAPTURE(is_in_actor);
  load seen;
  cluster c(1, {});
  add_tested<endless>(c.at(1), is_in_actor, &seen);
  REQUIRE(eventually([&] { return seen.has_begun.load(); }));
  c.await_leader("tested");  // the processor's actor now has a leadership message
  c.stop(raft::node_id{1});
  CHECK_FALSE(seen.is_on_io_thread);
  CHECK_FALSE(seen.has_finished);
  CHECK(seen.later_calls == 0);
}

TEST_CASE("the exceptions of queries and hooks are counted in the group's status") {
  struct throwing : thread_reporter {
    void loaded(const state_view& /*view*/) override { throw std::runtime_error("in a hook"); }
    [[nodiscard]] reply query(std::string_view /*request*/,
                              const state_view& /*view*/) const override {
      throw std::runtime_error("in a query");
    }
  };
  const bool is_in_actor = GENERATE(false, true);
  CAPTURE(is_in_actor);
  cluster c(1, {});
  add_tested<throwing>(c.at(1), is_in_actor);
  CHECK(c.at(1).group("tested").query("", {patience}).get().error().code == error_code::refused);
  CHECK(cluster::group_of(c.at(1), "tested").processor_exceptions == 2);
}

TEST_CASE("adding an actor without a maker, or under the directory's name, is an error") {
  cluster c(1, {});
  CHECK(add_actor_processor(c.at(1), "tested", {}).code == error_code::invalid_argument);
  const auto make = [](plain_actor::pointer self, const troupe::replica& own) {
    return own.behavior(self, std::make_shared<thread_reporter>());
  };
  CHECK(add_actor<plain_actor>(c.at(1), std::string(codec::directory_group_name), make).code ==
        error_code::invalid_argument);
}

}  // namespace
}  // namespace processor_options_test
