// What troupe/caf.hpp adds for durable actors and processors, on real nodes in one process.
#include "troupe/caf.hpp"

#include <atomic>
#include <mutex>

#include "tests/node/cluster_fixture.hpp"
#include "troupe/actor.hpp"

namespace caf_test {

using namespace troupe;
using namespace std::chrono_literals;
using testing::patience;

// clang-format off
struct append { std::string line; TROUPE_FIELDS(append, line) };
struct lines  {                   TROUPE_FIELDS(lines) };
// clang-format on

struct notebook {
  std::vector<append> content;
  TROUPE_FIELDS(notebook, content)
  using api = list<append, lines>;

  outcome<void> on(context&, const append& m) {
    if (m.line.empty()) return reject("empty line");
    content.push_back(m);
    return {};
  }
  const std::vector<append>& on(const context&, lines) const { return content; }
};

TEST_CASE("a durable actor's CAF handle replies with results and rejections") {
  testing::cluster nodes(1, {});
  REQUIRE(nodes.at(1).add(app("notes").actors<notebook>()).code == error_code::ok);
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::scoped_actor self{system};
  const auto handle = caf_handle(system, ref<notebook>(nodes.at(1), "notes", "n-1"), patience);

  std::vector<std::string> seen;
  const auto failed = [&](const caf::error& e) {
    seen.push_back(std::string(name_of(failure_of(e).code)) + ": " + failure_of(e).message);
  };
  for (const auto* line : {"first", ""}) {
    self->request(handle, caf::infinite, append{line})
        .receive([&] { seen.emplace_back("appended"); }, failed);
  }
  self->request(handle, caf::infinite, lines{})
      .receive(
          [&](const std::vector<append>& all) {
            for (const auto& one : all) seen.push_back(one.line);
          },
          failed);
  CHECK(seen == std::vector<std::string>{"appended", "refused: empty line", "first"});
}

TEST_CASE("a durable actor's CAF handle keeps the order, and continues after a rejection") {
  testing::cluster nodes(1, {});
  REQUIRE(nodes.at(1).add(app("notes").actors<notebook>()).code == error_code::ok);
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::scoped_actor self{system};
  const auto spawn = GENERATE(&caf_handle<notebook>, &ordered_caf_handle<notebook>);
  const auto handle = spawn(system, ref<notebook>(nodes.at(1), "notes", "n-1"), patience);

  for (const auto* line : {"a", "", "b", "c"}) caf::anon_send(handle, append{line});
  std::string seen;
  self->request(handle, caf::infinite, lines{})
      .receive(
          [&](const std::vector<append>& all) {
            for (const auto& one : all) seen += one.line;
          },
          [&](const caf::error& e) { seen = failure_of(e).message; });
  CHECK(seen == "abc");
}

namespace earlier {
/// The same actor, as a client sees it that expects a result from `append`.
struct notebook {
  std::vector<append> content;
  TROUPE_FIELDS(notebook, content)
  using api = list<append>;
  std::string on(context&, const append&) { return {}; }
};
}  // namespace earlier

TEST_CASE("a command whose result the caller cannot read is not reported as rejected") {
  testing::cluster nodes(1, {});
  REQUIRE(nodes.at(1).add(app("notes").actors<notebook>()).code == error_code::ok);
  const ref<earlier::notebook> other(nodes.at(1), "notes", "n-1");
  const auto r = other.call(append{"a"}, {.timeout = patience}).get();
  REQUIRE_FALSE(r);
  CHECK(r.error().code == error_code::outcome_unknown);
  CHECK(ref<notebook>(nodes.at(1), "notes", "n-1").call(lines{}).get()->size() == 1);
}

/// Appends each command to one key, and keeps a log of its hooks.
class journal : public processor {
 public:
  std::string hooks;

  std::string group() const override { return "journal"; }
  reply apply(const command& entry, state_batch& batch) override {
    batch.put("text", batch.get("text").value_or("") + std::string(entry.data.view()));
    if (entry.data.view() == "!") throw std::runtime_error("bad command");
    return reply::ok();
  }
  reply query(std::string_view, const state_view& view) const override {
    return reply::ok(view.get("text").value_or(""));
  }
  void loaded(const state_view&) override { hooks += "loaded"; }
  void committed() override { hooks += hooks.ends_with('+') ? "" : "+"; }
  void leader_started(raft::term) override { hooks += " leading"; }
};

TEST_CASE(
    "an actor from add_actor() applies commands, and shares its processor with own handlers") {
  using journal_actor = processor_actor<caf::replies_to<caf::get_atom>::with<std::string>>;
  testing::cluster nodes(1, {});
  std::mutex guard;
  caf::actor_addr newest;
  const auto start_journal = [&] {
    const auto added = add_actor<journal_actor>(
        nodes.at(1), "journal", [&](journal_actor::pointer me, const replica& r) {
          const auto served = std::make_shared<journal>();
          const std::lock_guard lock(guard);
          newest = me->address();
          return r.behavior(me, served, [served](caf::get_atom) { return served->hooks; });
        });
    REQUIRE(added.code == error_code::ok);
  };
  const auto hooks = [&]() -> std::string {
    std::unique_lock lock(guard);
    const auto actor = caf::actor_cast<journal_actor>(newest);
    lock.unlock();
    if (!actor) return "no actor";
    const auto logged = caf::make_function_view(actor)(caf::get_atom::value);
    return logged ? *logged : "no response";
  };
  const auto leads = [&] { return hooks().find("leading") != std::string::npos; };
  const auto text = [&] {
    const auto r = nodes.at(1).group("journal").query("", {.timeout = patience}).get();
    return r ? std::string(r->data.view()) : r.error().message;
  };

  start_journal();
  REQUIRE(testing::eventually(leads));
  const auto log = nodes.at(1).group("journal");
  const propose_options patiently{.timeout = patience, .expected_term = {}};
  CHECK(log.propose("a", patiently).get());
  CHECK(log.propose("!", patiently).get().error().code == error_code::refused);
  CHECK(log.propose("b", patiently).get());
  CHECK(text() == "ab");
  CHECK(hooks().starts_with("loaded"));
  CHECK(hooks().ends_with("leading+"));

  // An address must not outlive its actor system.
  const auto stop = [&] {
    std::unique_lock lock(guard);
    newest = nullptr;
    lock.unlock();
    nodes.stop(raft::node_id(1));
  };
  stop();
  nodes.start(raft::node_id(1));
  start_journal();
  CHECK(testing::eventually(leads));
  CHECK(text() == "ab");
  stop();
}

/// Drops the first attempt of the command "a", and reports that once "b" has overtaken it.
class dropping_backend : public group_backend {
 public:
  dropping_backend(group real, error_code code) : real_(std::move(real)), code_(code) {}

  void propose(const std::string&, shared_bytes data, const propose_options& options,
               completion done) override {
    if (data.view().ends_with('a') && !has_dropped_.exchange(true)) {
      dropped_ = std::move(done);
      return;
    }
    real_.propose(data, options, std::move(done));
    if (data.view().ends_with('b') && dropped_) {
      std::exchange(dropped_, nullptr)(raft::unexpected(error{code_, "dropped", {}}));
    }
  }
  void query(const std::string&, shared_bytes, const query_options&, completion) override {}

 private:
  group real_;
  error_code code_;
  std::atomic<bool> has_dropped_{false};
  completion dropped_;
};

TEST_CASE("a group handle keeps the order when a command is lost or finally fails") {
  const auto code = GENERATE(error_code::outcome_unknown, error_code::overloaded);
  testing::cluster nodes(1, {});
  REQUIRE(nodes.at(1).add(std::make_shared<journal>()).code == error_code::ok);
  REQUIRE(testing::eventually([&] {
    return testing::cluster::group_of(nodes.at(1), "journal").level == codec::newest_group_level;
  }));
  const auto log = nodes.at(1).group("journal");
  const group lossy("journal", std::make_shared<dropping_backend>(log, code));
  const auto opened = session::open(lossy, {.timeout = patience}).get();
  REQUIRE(opened);
  caf::actor_system_config config;
  caf::actor_system system{config};
  const bool has_own_session = GENERATE(true, false);
  const auto handle = has_own_session ? spawn_group_actor_handle(system, lossy)
                                      : spawn_ordered_group_handle(system, *opened);

  const auto command_of = [](std::string text) {
    return group_command{shared_bytes(std::move(text)), {.timeout = patience, .expected_term = {}}};
  };
  for (const auto* text : {"a", "b", "!"}) caf::anon_send(handle, command_of(text));
  std::string burst;  // larger than the session's window
  for (int i = 0; i < 200; ++i) {
    burst += std::to_string(i);
    caf::anon_send(handle, command_of(std::to_string(i)));
  }
  const caf::scoped_actor self{system};
  self->request(handle, caf::infinite, command_of("c"))
      .receive([](const response&) {}, [](const caf::error& e) { FAIL(failure_of(e).message); });
  const auto applied = log.query("", {.timeout = patience}).get();
  REQUIRE(applied);
  CHECK(std::string(applied->data.view()) ==
        (code == error_code::overloaded ? "b" : "ab") + burst + "c");
}

/// Completes no request by itself.
struct holding_backend : group_backend {
  void propose(const std::string&, shared_bytes, const propose_options&, completion done) override {
    held.set_value(std::move(done));
  }
  void query(const std::string&, shared_bytes, const query_options&, completion) override {}
  std::promise<completion> held;
};

TEST_CASE("a completion neither keeps a handle alive nor touches its system after it has ended") {
  const bool is_completed_first = GENERATE(true, false);
  const auto backend = std::make_shared<holding_backend>();
  const result rejection = raft::unexpected(error{error_code::unknown_group, {}, {}});
  completion done;
  {
    caf::actor_system_config config;
    caf::actor_system system{config};
    const caf::scoped_actor self{system};
    auto handle = spawn_group_actor_handle(system, group("held", backend));
    self->monitor(handle);
    caf::anon_send(handle, group_command{});
    done = backend->held.get_future().get();
    is_completed_first ? done(rejection) : caf::anon_send_exit(handle, caf::exit_reason::kill);
    handle = nullptr;
    bool has_ended = false;
    self->receive([&](const caf::down_msg&) { has_ended = true; }, caf::after(patience) >> [] {});
    CHECK(has_ended);
    if (!has_ended) done = nullptr;
  }
  if (done && !is_completed_first) done(rejection);
}

TEST_CASE("a processor stays on its node's threads when an actor of another system wakes it") {
  using asked_actor = processor_actor<caf::reacts_to<int>>;
  std::promise<std::thread::id> processor_thread;
  std::promise<std::thread::id> sender_thread;
  testing::cluster nodes(1, {});
  std::promise<asked_actor> spawned;  // a handle must not outlive the node's actor system
  const auto added = add_actor<asked_actor>(
      nodes.at(1), "journal", [&](asked_actor::pointer me, const replica& r) {
        spawned.set_value(asked_actor(me));
        return r.behavior(me, std::make_shared<journal>(),
                          [&](int) { processor_thread.set_value(std::this_thread::get_id()); });
      });
  REQUIRE(added.code == error_code::ok);
  const auto asked = spawned.get_future().get();
  REQUIRE(nodes.at(1).group("journal").query("", {.timeout = patience}).get());
  auto& actor = static_cast<caf::scheduled_actor&>(*caf::actor_cast<caf::abstract_actor*>(asked));
  REQUIRE(testing::eventually([&] { return actor.mailbox().blocked(); }));

  caf::actor_system_config config;
  config.set("scheduler.max-threads", 1);
  caf::actor_system system{config};
  system.spawn([&](caf::event_based_actor* self) {
    sender_thread.set_value(std::this_thread::get_id());
    self->send(asked, 0);
  });
  CHECK(processor_thread.get_future().get() != sender_thread.get_future().get());
}

TEST_CASE("a leading actor gets leader_stopped when it fails and when its node stops") {
  using failing_actor = processor_actor<caf::reacts_to<int>>;
  struct counts {
    std::atomic<int> started = 0;
    std::atomic<int> stopped = 0;
  } calls;
  struct failing_once : journal {
    failing_once(failing_actor::pointer actor, counts& all) : self(actor), calls(all) {}
    void leader_started(raft::term) override {
      if (++calls.started == 1) self->send(failing_actor(self), 0);
    }
    void leader_stopped() override { ++calls.stopped; }
    failing_actor::pointer self;
    counts& calls;
  };
  testing::cluster nodes(1, {});
  const auto added = add_actor<failing_actor>(
      nodes.at(1), "journal", [&](failing_actor::pointer me, const replica& r) {
        return r.behavior(me, std::make_shared<failing_once>(me, calls),
                          [](int) { throw std::runtime_error("a bug"); });
      });
  REQUIRE(added.code == error_code::ok);
  REQUIRE(testing::eventually([&] { return calls.started == 2; }));
  CHECK(calls.stopped == 1);
  nodes.stop(raft::node_id(1));
  CHECK(calls.stopped == 2);
}

}  // namespace caf_test
