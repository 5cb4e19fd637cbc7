// A session retries lost attempts, with backoff, until the command completes or times out, or its
// node or client stops.
#include "troupe/session.hpp"

#include <atomic>

#include "cluster_fixture.hpp"
#include "codec/session_codec.hpp"
#include "troupe/client.hpp"

namespace session_test {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

namespace {

/// Responds at once: to a registration with session 7, to commands as scripted.
class scripted_backend : public group_backend {
 public:
  explicit scripted_backend(std::vector<error_code> then) : then_(std::move(then)) {}

  void propose(const std::string&, raft::bytes command, const propose_options& options,
               completion done) override {
    if (codec::decode_session(command)->header.client == 0) {
      return done(response{{}, raft::log_index{7}, raft::term{1}});
    }
    if (options.expected_term == raft::term{3}) ++asked_in_term_3;
    const auto turn = asked++;
    const auto code = turn < then_.size() ? then_[turn] : then_.back();
    if (code == error_code::ok) return done(response{raft::bytes("done"), {}, {}});
    done(raft::unexpected(error{code, "told to", {}}));
  }
  void query(const std::string&, raft::bytes, const query_options&, completion) override {}

  std::atomic<std::size_t> asked{0};
  std::atomic<std::size_t> asked_in_term_3{0};

 private:
  std::vector<error_code> then_;
};

/// A command's response, or the name of its error.
std::string outcome_of(std::future<result> answer) {
  const auto r = answer.get();
  return std::string(r ? r->data.view() : name_of(r.error().code));
}

struct scripted_session {
  explicit scripted_session(std::vector<error_code> then)
      : backend(std::make_shared<scripted_backend>(std::move(then))),
        opened(session::open(group("orders", backend)).get()) {}
  [[nodiscard]] std::string propose(std::chrono::milliseconds timeout) const {
    propose_options o;
    o.timeout = timeout;
    return outcome_of(opened->propose("5", o));
  }
  std::shared_ptr<scripted_backend> backend;
  session::opened opened;
};

/// A command is "CODE", which it rejects with that code, or "#BYTES", the size of its reply.
class picky : public counter {
 public:
  picky() : counter("picky") {}
  reply apply(const command& c, state_batch& /*batch*/) override { return reply_to(c.data.view()); }
  [[nodiscard]] reply query(std::string_view request, const state_view& /*view*/) const override {
    return reply_to(request);
  }

 private:
  static reply reply_to(std::string_view text) {
    if (text.starts_with('#')) {
      return reply::ok(std::string(std::stoul(std::string(text.substr(1))), 'x'));
    }
    auto r = reply::refused("not today");
    r.code = static_cast<error_code>(std::stoi(std::string(text)));
    r.reason = error_reason::rejected;
    return r;
  }
};

/// Loses the first attempt of the first command, either before or after the group has applied it.
class losing_backend : public group_backend {
 public:
  losing_backend(group real, bool arrives) : real_(std::move(real)), arrives_(arrives) {}

  void propose(const std::string& /*group*/, raft::bytes entry, const propose_options& options,
               completion done) override {
    if (codec::decode_session(entry)->header.client == 0 || attempts++ > 0) {
      return real_.propose(entry, options, std::move(done));
    }
    const auto lose = [done](const result&) {
      done(raft::unexpected(error{error_code::outcome_unknown, "lost", {}}));
    };
    arrives_ ? real_.propose(entry, options, lose) : lose(response{});
  }
  void query(const std::string&, raft::bytes, const query_options&, completion) override {}

  std::atomic<int> attempts{0};

 private:
  group real_;
  bool arrives_;
};

/// A node with the group `picky`, and a native client.
struct picky_cluster {
  picky_cluster() {
    REQUIRE(nodes.at(1).add(std::make_shared<picky>()).code == error_code::ok);
    REQUIRE(eventually([&] {
      return cluster::group_of(nodes.at(1), "picky").level == codec::newest_group_level;
    }));
    client_options there;
    there.endpoints = {nodes.members().begin()->second};
    remote = *client::connect(there);
  }
  cluster nodes{1, {}};
  std::unique_ptr<client> remote;
};

constexpr std::chrono::milliseconds for_ever = std::chrono::milliseconds::max();

}  // namespace

TEST_CASE("a session command backs off between attempts that fail at once") {
  const scripted_session s({error_code::no_leader});
  CHECK(s.propose(500ms) == "no_leader");
  CHECK(s.backend->asked > 1);
  // After 20, 40, 80 and 160 ms; the next one would be after the deadline.
  CHECK(s.backend->asked <= 5);
}

TEST_CASE("a session command with an infinite timeout keeps waiting") {
  const scripted_session s({error_code::no_leader, error_code::unreachable,
                            error_code::outcome_unknown, error_code::ok});
  CHECK(s.propose(for_ever) == "done");
  CHECK(s.backend->asked == 4);
}

TEST_CASE("after a lost attempt, no later error claims that the command was not applied") {
  const auto last =
      GENERATE(error_code::session_expired, error_code::overloaded, error_code::disk_full,
               error_code::shutting_down, error_code::unknown_group, error_code::term_mismatch,
               error_code::too_large, error_code::invalid_argument);
  INFO(name_of(last));
  CHECK(scripted_session({last}).propose(1min) == name_of(last));
  CHECK(scripted_session({error_code::outcome_unknown, last}).propose(1min) == "outcome_unknown");
  CHECK(scripted_session({error_code::outcome_unknown, error_code::refused}).propose(1min) ==
        "refused");
}

TEST_CASE("a session has as many commands in flight as its group has granted") {
  const picky_cluster c;
  const auto granted = session::open(c.remote->group("picky"), {.timeout = patience}).get();
  REQUIRE(granted);
  REQUIRE(granted->commands_max() == 1024);
  std::vector<std::future<result>> replies(1024);
  for (auto& one : replies) one = granted->propose("#1", {.timeout = patience});
  for (auto& one : replies) {
    const auto outcome = outcome_of(std::move(one));
    REQUIRE(outcome == "x");
  }

  // It replies to the registration like a group below level 8.
  CHECK(scripted_session({error_code::ok}).opened->commands_max() == 64);
}

TEST_CASE("a permission that ends after a lost attempt leaves the outcome unknown") {
  struct revoking_backend : scripted_backend {
    using scripted_backend::scripted_backend;
    void propose(const std::string& name, raft::bytes entry, const propose_options& options,
                 completion done) override {
      if (asked == 0) return scripted_backend::propose(name, entry, options, std::move(done));
      done(raft::unexpected(
          error{error_code::refused, "no permission", {}, error_reason::access_denied}));
    }
  };
  const auto backend = std::make_shared<revoking_backend>(std::vector{error_code::outcome_unknown});
  const auto opened = session::open(group("orders", backend)).get();
  CHECK(outcome_of(opened->propose("5")) == "outcome_unknown");
  CHECK(outcome_of(opened->propose("6")) == "refused");
}

TEST_CASE("a retried session command gets the processor's own code, message and reason") {
  const picky_cluster c;
  for (const bool arrives : {true, false}) {
    for (const auto code : {error_code::refused, error_code::overloaded, error_code::no_leader,
                            error_code::too_large, error_code::session_expired}) {
      const auto lossy = std::make_shared<losing_backend>(c.remote->group("picky"), arrives);
      const auto opened = session::open(group("picky", lossy), {.timeout = patience}).get();
      REQUIRE(opened);
      const auto r =
          opened->propose(std::to_string(static_cast<int>(code)), {.timeout = patience}).get();
      REQUIRE_FALSE(r);
      CHECK(r.error().code == code);
      CHECK(r.error().message == "not today");
      CHECK(r.error().reason == error_reason::rejected);
    }
  }
}

TEST_CASE("an applied command whose reply cannot be delivered has an unknown outcome") {
  const picky_cluster c;
  const auto direct = c.remote->group("picky");
  CHECK(outcome_of(direct.propose("#17000000", {.timeout = patience})) == "outcome_unknown");
  CHECK(outcome_of(direct.query("#17000000", {.timeout = patience})) == "too_large");

  const auto lossy = std::make_shared<losing_backend>(direct, true);
  const auto opened = session::open(group("picky", lossy), {.timeout = patience}).get();
  REQUIRE(opened);
  // It would never end if the session went on asking for that reply.
  CHECK(outcome_of(opened->propose("#100000", {.timeout = for_ever})) == "outcome_unknown");
  CHECK(outcome_of(opened->propose("#1", {.timeout = patience})) == "x");
}

TEST_CASE("every attempt of a session command carries its own expected term") {
  const scripted_session s({error_code::no_leader, error_code::term_mismatch, error_code::ok});
  const propose_options fenced{.timeout = for_ever, .expected_term = raft::term{3}};
  CHECK(outcome_of(s.opened->propose("5", fenced)) == "term_mismatch");
  CHECK(s.propose(for_ever) == "done");
  CHECK(s.backend->asked_in_term_3 == 2);
}

TEST_CASE("a session command for another term is not applied, and does not block the next") {
  cluster c(1);
  c.await_leader();
  const auto opened = session::open(c.at(1).group("counter")).get();
  REQUIRE(opened);
  auto fenced = opened->propose("5", {.expected_term = raft::term{1'000}});
  CHECK(outcome_of(opened->propose("2")) == "2");
  const auto first = outcome_of(std::move(fenced));
  CHECK(first == "term_mismatch");
}

TEST_CASE("a session command completes when its node stops") {
  cluster c(1);
  c.await_leader();
  auto& n = c.at(1);
  const auto opened = session::open(n.group("counter")).get();
  REQUIRE(opened);
  propose_options o;
  o.timeout = for_ever;
  CHECK(outcome_of(opened->propose("5", o)) == "5");
  // The group has no replica actor to accept it.
  n.inside().groups->find("counter")->set_actor(std::nullopt);
  auto waiting = opened->propose("6", o);
  n.stop();
  REQUIRE(waiting.wait_for(0s) == std::future_status::ready);
  const auto outcome = outcome_of(std::move(waiting));
  CHECK(outcome == "shutting_down");
  CHECK(outcome_of(opened->propose("7", o)) == "shutting_down");
}

TEST_CASE("a session command completes when its client stops") {
  cluster c(1);
  c.await_leader();
  client_options there;
  there.endpoints = {c.members().begin()->second};
  auto connected = client::connect(there);
  REQUIRE(connected);
  const auto opened = session::open((*connected)->group("counter")).get();
  REQUIRE(opened);
  c.stop(raft::node_id{1});
  propose_options o;
  o.timeout = for_ever;
  auto waiting = opened->propose("6", o);
  connected->reset();
  REQUIRE(waiting.wait_for(0s) == std::future_status::ready);
  const auto said = outcome_of(std::move(waiting));
  CHECK((said == "shutting_down" || said == "outcome_unknown"));
  CHECK(outcome_of(opened->propose("7", o)) == "shutting_down");
}

}  // namespace session_test
