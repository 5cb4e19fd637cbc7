// A group's CAF handle keeps the order of its requests, with sessions that it manages itself.
#include <mutex>
#include <set>

#include "cluster_fixture.hpp"
#include "codec/frame.hpp"
#include "codec/session_codec.hpp"
#include "codec/session_errors.hpp"
#include "groups/requests/timed_backend.hpp"
#include "troupe/caf.hpp"

namespace group_handle_test {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

namespace {

/// A group that records what it applies. Its mutable fields are guarded by lock().
class fake_group : public group_backend {
 public:
  using verdict = std::optional<error>;

  void propose(const std::string& /*group*/, shared_bytes entry, const propose_options& options,
               completion done) override {
    auto held = lock();
    auto outcome = options.in_session ? apply_in_session(entry) : apply(entry.view());
    held.unlock();
    done(std::move(outcome));
  }
  void query(const std::string& /*group*/, shared_bytes /*request*/,
             const query_options& /*options*/, completion done) override {
    auto held = lock();
    const response state{shared_bytes(std::string(applied)), {}, {}};
    held.unlock();
    done(state);
  }
  [[nodiscard]] std::unique_lock<std::mutex> lock() { return std::unique_lock(guard_); }

  /// May fail an attempt before the group sees it.
  std::function<verdict(std::string_view command)> intercept;
  std::set<std::uint64_t> sessions;
  std::uint64_t opened = 0;
  bool has_room = true;
  std::string applied;  ///< the first byte of each command

 private:
  result apply(std::string_view command) {
    applied += command.substr(0, 1);
    return response{};
  }
  result apply_in_session(const shared_bytes& entry) {
    const auto sent = codec::decode_session(entry);
    const auto client = sent->header.client;
    if (auto why = intercept ? intercept(sent->command.view()) : std::nullopt) {
      return raft::unexpected(*std::move(why));
    }
    if (client == 0) {
      if (!has_room) return raft::unexpected(error{error_code::overloaded, "no room", {}});
      sessions.insert(++opened);
      return response{{}, raft::log_index{opened}, {}};
    }
    if (sessions.contains(client)) return apply(sent->command.view());
    return raft::unexpected(error{error_code::session_expired,
                                  codec::unknown_session_message(client),
                                  {},
                                  error_reason::unknown_session});
  }

  std::mutex guard_;
};

/// One sender. Results are the response's data, or the name of the error.
struct sender {
  void send(const group_actor_handle& to, std::string command,
            std::chrono::milliseconds timeout = patience) {
    request(to, group_command{shared_bytes(std::move(command)), {.timeout = timeout}});
  }
  void ask(const group_actor_handle& to, std::optional<raft::log_index> after = {}) {
    request(to, group_query{{}, {.timeout = patience, .after = after}});
  }
  std::vector<std::string> results() {
    std::vector<std::string> all;
    for (auto& one : std::exchange(pending, {})) all.push_back(one.get());
    return all;
  }

  template <class Request>
  void request(const group_actor_handle& to, const Request& sent) {
    const auto done = std::make_shared<std::promise<std::string>>();
    pending.push_back(done->get_future());
    caf::anon_send(
        actor, call_finished{[self = self, to, sent, done] {
          self->request(to, caf::infinite, sent)
              .then([done](const response& r) { done->set_value(std::string(r.data.view())); },
                    [done](const caf::error& e) {
                      done->set_value(std::string(name_of(failure_of(e).code)));
                    });
        }});
  }

  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::event_based_actor* self = nullptr;
  caf::actor actor = start();
  std::vector<std::future<std::string>> pending;

 private:
  caf::actor start() {
    auto made = system.spawn(
        [] { return caf::behavior{[](const call_finished& task) { task.respond(); }}; });
    self = caf::actor_cast<caf::event_based_actor*>(made);
    return made;
  }
};

struct faked : sender {
  explicit faked(std::string name = "orders") : target(std::move(name), fake) {}
  std::shared_ptr<fake_group> fake = std::make_shared<fake_group>();
  group target;
  group_actor_handle handle = spawn_group_actor_handle(system, target);
};

/// A group in virtual time, which holds every command until the test completes it.
struct holding_group : group_backend, groups::backend_clock {
  void propose(const std::string& /*group*/, shared_bytes entry, const propose_options& /*options*/,
               completion done) override {
    if (codec::decode_session(entry)->header.client != 0) return held.push_back(std::move(done));
    done(response{shared_bytes(granted), raft::log_index{1}, {}});
  }
  void query(const std::string& /*group*/, shared_bytes /*request*/,
             const query_options& /*options*/, completion /*done*/) override {}
  [[nodiscard]] time_point time_now() const override { return now; }
  void run_after(std::chrono::milliseconds /*pause*/,
                 std::function<void()> /*task*/) const override {}

  std::string granted = std::string("\0\0\0\0\0\0\4\0", 8);
  std::vector<completion> held;
  std::vector<result> replies{response{}};  ///< for each round trip; the last is repeated
  time_point now;
};

using counts = std::vector<std::size_t>;

/// Sends the commands at once. Returns how many were in flight in each round trip, all of which
/// take no time, except for `slow_round`.
counts rounds_of(const std::shared_ptr<holding_group>& to, std::size_t commands, std::size_t bytes,
                 std::optional<std::size_t> slow_round = {}) {
  sender s;
  const auto handle =
      spawn_ordered_group_handle(s.system, session::open(group("orders", to)).get().value());
  const group_command command{shared_bytes(std::string(bytes, 'x')), {.timeout = patience}};
  for (std::size_t i = 0; i < commands; ++i) caf::anon_send(handle, command);
  counts rounds;
  while (rounds.empty() || rounds.back() > 0) {
    const auto is_over = std::make_shared<std::promise<void>>();
    // In the handle, behind the completions of the round before.
    const auto complete_all = [&, is_over] {
      if (rounds.size() == slow_round) to->now += 1s;
      const auto& replied = to->replies.at(std::min(rounds.size(), to->replies.size() - 1));
      rounds.push_back(to->held.size());
      for (const auto& done : std::exchange(to->held, {})) done(replied);
      is_over->set_value();
    };
    auto ended = is_over->get_future();
    caf::anon_send(handle, call_finished{complete_all});
    ended.wait();
  }
  rounds.pop_back();
  return rounds;
}

using texts = std::vector<std::string>;

}  // namespace

TEST_CASE("a group handle applies one sender's commands in order through leader changes") {
  cluster nodes(3);
  const auto first = nodes.await_leader();
  auto& via = nodes.at(nodes.a_follower().value());
  REQUIRE(eventually([&] { return cluster::group_of(via).level == codec::newest_group_level; }));
  sender s;
  const auto handle = spawn_group_actor_handle(s.system, via.group("counter"));
  constexpr int count = 3'000;
  texts sums;
  for (int i = 1; i <= count; ++i) {
    s.send(handle, "1");
    sums.push_back(std::to_string(i));
    if (i == count / 2) {
      s.pending.at(100).wait();
      nodes.stop(first);
    }
  }
  CHECK(s.results() == sums);
}

TEST_CASE("a query of a group handle sees the commands before it, and none after it") {
  faked f;
  f.fake->intercept = [attempts = 0](std::string_view command) mutable -> fake_group::verdict {
    if (command != "a" || ++attempts > 1) return std::nullopt;
    return error{error_code::no_leader, "an election", {}};
  };
  f.send(f.handle, "a");
  f.ask(f.handle);
  f.send(f.handle, "b");
  f.ask(f.handle);
  CHECK(f.results() == texts{"", "a", "", "ab"});
}

TEST_CASE("a query that waits for a change does not hold back the command that makes it") {
  cluster nodes(1);
  const auto counter = nodes.at(1).group("counter");
  REQUIRE(eventually(
      [&] { return cluster::group_of(nodes.at(1)).level == codec::newest_group_level; }));
  sender s;
  const auto handle = spawn_group_actor_handle(s.system, counter);
  s.send(handle, "1");
  REQUIRE(s.results() == texts{"1"});
  const auto now = counter.query("", {.after = raft::log_index{0}}).get();
  REQUIRE(now);
  s.ask(handle, now->index);
  s.send(handle, "2");
  const auto results = s.results();
  CHECK(results.front() != "read_timed_out");
  CHECK(results.back() == "3");
}

TEST_CASE("a group handle replaces an expired session, and keeps the order") {
  faked f(GENERATE("orders", "tenant:acme"));
  f.send(f.handle, "a");
  REQUIRE(f.results() == texts{""});
  {
    const auto held = f.fake->lock();
    f.fake->sessions.clear();
  }
  for (const auto* command : {"b", "c", "d"}) f.send(f.handle, command);
  f.ask(f.handle);
  CHECK(f.results() == texts{"", "", "", "abcd"});
  CHECK(f.fake->opened == 2);
}

TEST_CASE("a group handle does not repeat a lost command in a new session") {
  faked f;
  f.fake->intercept = [&fake = *f.fake](std::string_view command) -> fake_group::verdict {
    if (command != "a" || !fake.applied.empty()) return std::nullopt;
    fake.applied = "a";
    fake.sessions.clear();
    return error{error_code::outcome_unknown, "the reply is lost", {}};
  };
  for (const auto* command : {"a", "b"}) f.send(f.handle, command);
  f.ask(f.handle);
  CHECK(f.results() == texts{"outcome_unknown", "", "ab"});
}

TEST_CASE("a group handle reports a processor's own session_expired") {
  faked f;
  f.fake->intercept = [](std::string_view command) -> fake_group::verdict {
    if (command != "a") return std::nullopt;
    return error{error_code::session_expired, "sign in again", {}};
  };
  f.send(f.handle, "a");
  CHECK(f.results() == texts{"session_expired"});
  CHECK(f.fake->opened == 1);
}

TEST_CASE("commands that wait for a tenant do not reach the next one of its name") {
  faked f("tenant:acme");
  std::promise<void> all_sent;
  f.fake->intercept = [&fake = *f.fake, sent = all_sent.get_future().share()](
                          std::string_view command) -> fake_group::verdict {
    sent.wait();
    if (command == "b") fake.sessions.clear();
    return std::nullopt;
  };
  // The handle must have received all three before the group responds.
  for (const auto* command : {"a", "b", "c"}) {
    caf::anon_send(f.handle, group_command{shared_bytes(std::string(command)), {}});
  }
  all_sent.set_value();
  f.ask(f.handle);
  CHECK(f.results() == texts{"a"});
  f.send(f.handle, "d");
  f.ask(f.handle);
  CHECK(f.results() == texts{"", "ad"});
}

TEST_CASE("handles that are used one after another share one session") {
  faked f;
  for (int i = 0; i < 100; ++i) {
    const auto handle = spawn_group_actor_handle(f.system, f.target);
    f.send(handle, "a");
    f.ask(handle);  // the handle has given its session back before it starts this
    REQUIRE(f.results().front().empty());
  }
  CHECK(f.fake->opened == 1);
}

TEST_CASE("a group handle sends a command alone if it cannot go in a session") {
  faked f;
  f.fake->has_room = GENERATE(true, false);
  f.fake->intercept = [](std::string_view command) -> fake_group::verdict {
    if (command.size() < codec::payload_bytes_max) return std::nullopt;
    return error{error_code::too_large, "with its header", {}};
  };
  f.send(f.handle, "a");
  f.send(f.handle, std::string(codec::payload_bytes_max, 'b'));
  f.send(f.handle, "c");
  f.ask(f.handle);
  CHECK(f.results() == texts{"", "", "", "abc"});
}

TEST_CASE("the commands that wait for an unavailable group time out together") {
  faked f;
  f.fake->intercept = [](std::string_view) -> fake_group::verdict {
    return error{error_code::no_leader, "no majority", {}};
  };
  constexpr std::size_t count = 1'000;
  for (std::size_t i = 0; i < count; ++i) f.send(f.handle, "a", 200ms);
  const auto start = std::chrono::steady_clock::now();
  CHECK(f.results() == texts(count, "no_leader"));
  CHECK(std::chrono::steady_clock::now() - start < patience);  // one by one they take 140 s
}

TEST_CASE("a group handle has more commands in flight while they are small and quick") {
  const auto to = std::make_shared<holding_group>();
  CHECK(rounds_of(to, 3'100, 1) == counts{64, 128, 256, 512, 1024, 1024, 92});
  CHECK(rounds_of(to, 700, 1, 2) == counts{64, 128, 256, 64, 128, 60});
  CHECK(rounds_of(to, 400, 32U << 10U) == counts{64, 128, 128, 80});
  CHECK(rounds_of(to, 150, 128U << 10U) == counts{64, 64, 22});
  to->granted.clear();  // as below level 8
  CHECK(rounds_of(to, 150, 1) == counts{64, 64, 22});
}

TEST_CASE("a group handle has fewer commands in flight after an overload or long replies") {
  const auto to = std::make_shared<holding_group>();
  const result applied = response{};
  const result refused = raft::unexpected(error{error_code::refused, "no", {}});
  const result overloaded = raft::unexpected(error{error_code::overloaded, "busy", {}});
  to->replies = {applied, refused, overloaded, applied};
  CHECK(rounds_of(to, 700, 1) == counts{64, 128, 256, 64, 128, 60});
  const result long_reply = response{shared_bytes(std::string(32U << 10U, 'x')), {}, {}};
  to->replies.assign(1, long_reply);
  CHECK(rounds_of(to, 400, 1) == counts{64, 128, 128, 80});
}

TEST_CASE("a session takes more than 64 commands only while they total less than 4 MiB") {
  const auto to = std::make_shared<holding_group>();
  const auto opened = session::open(group("orders", to)).get().value();
  const auto accepted_of = [&](std::size_t commands, std::size_t bytes) {
    const shared_bytes command(std::string(bytes, 'x'));
    for (std::size_t i = 0; i < commands; ++i) opened.propose(command, {}, [](const result&) {});
    const auto held = std::exchange(to->held, {});
    for (const auto& done : held) done(response{});
    return held.size();
  };
  CHECK(accepted_of(70, 128U << 10U) == 64);
  CHECK(accepted_of(130, 32U << 10U) == 128);
  CHECK(accepted_of(1'030, 1) == 1'024);
}

TEST_CASE("completions that wait for a handle share one message, and keep their order") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::scoped_actor self{system};
  pending_calls pending(*self);
  std::string seen;
  for (const std::string letters : {"abc", "de"}) {
    for (const char letter : letters) pending.add([&](char one) { seen += one; })(letter);
    self->receive([](const call_finished& finished) { finished.respond(); });
    CHECK(std::exchange(seen, {}) == letters);
  }
}

TEST_CASE("an error keeps its reason as a CAF error") {
  const auto back =
      failure_of(to_caf_error({error_code::refused, "no", {}, error_reason::rejected}));
  CHECK(back.message == "no");
  CHECK(back.reason == error_reason::rejected);
}

}  // namespace group_handle_test
