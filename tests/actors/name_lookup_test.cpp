// DNS lookups are shared, cached, time-limited and bounded.
#include "actors/links/name_lookup.hpp"

#include <catch2/catch.hpp>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <set>

namespace name_lookup_test {

using namespace troupe::actors;
using namespace std::chrono_literals;
using boost::asio::ip::make_address;

namespace {

const host_addresses here{{make_address("127.0.0.7")}, {}};

/// Name servers that respond on command; shared with threads that may outlive the test.
class name_servers {
 public:
  host_addresses ask(const std::string& name) {
    std::unique_lock lock(guard_);
    ++asked_[name];
    let_go_.wait(lock, [&] { return !silent_.contains(name); });
    return answer_;
  }
  void hold(const std::string& name) {
    const std::lock_guard lock(guard_);
    silent_.insert(name);
  }
  void let_go(const std::string& name) {
    const std::lock_guard lock(guard_);
    silent_.erase(name);
    let_go_.notify_all();
  }
  void say(host_addresses answer) {
    const std::lock_guard lock(guard_);
    answer_ = std::move(answer);
  }
  int asked(const std::string& name) {
    const std::lock_guard lock(guard_);
    return asked_[name];
  }

 private:
  std::mutex guard_;
  std::condition_variable let_go_;
  std::map<std::string, int> asked_;
  std::set<std::string> silent_;
  host_addresses answer_ = here;
};

struct rig {
  explicit rig(name_lookup_options o = {}) {
    o.ask = [s = servers](const std::string& name) { return s->ask(name); };
    names.emplace(io, std::move(o));
  }
  using heard = std::shared_ptr<std::optional<host_addresses>>;

  heard ask(const std::string& name, std::chrono::milliseconds limit = 1h) {
    auto said = std::make_shared<std::optional<host_addresses>>();
    names->resolve(name, limit, [said](const host_addresses& a) { *said = a; });
    return said;
  }
  template <class Condition>
  bool run_until(Condition&& holds) {
    // Only a guard against hanging forever.
    const auto end = std::chrono::steady_clock::now() + 1min;
    while (!holds()) {
      if (std::chrono::steady_clock::now() > end) return false;
      io.restart();
      io.run_one_for(1ms);
    }
    return true;
  }
  std::string text(const heard& said) {
    if (!run_until([&] { return said->has_value(); })) return "nothing";
    const auto& a = **said;
    return a.found.empty() ? a.why : a.found.front().to_string();
  }

  std::shared_ptr<name_servers> servers = std::make_shared<name_servers>();
  boost::asio::io_context io;
  std::optional<name_lookup> names;
};

}  // namespace

TEST_CASE("neither an IP address nor an invalid name with colons reaches the resolver") {
  rig r;
  for (const auto* address : {"10.0.0.1", "::1", "fe80::1%1"}) {
    const auto said = r.ask(address);
    REQUIRE(said->has_value());
    CHECK((*said)->found.front() == make_address(address));
  }
  const auto nonsense = r.ask("1:2");
  REQUIRE(nonsense->has_value());
  CHECK((*nonsense)->why == "'1:2' is not a valid address");
  CHECK(r.servers->asked("10.0.0.1") + r.servers->asked("::1") + r.servers->asked("1:2") == 0);
}

TEST_CASE("concurrent lookups of one name share one query, and the result is cached") {
  rig r;
  r.servers->hold("a");
  const auto first = r.ask("a");
  const auto second = r.ask("a");
  r.servers->let_go("a");
  CHECK(r.text(first) == "127.0.0.7");
  CHECK(r.text(second) == "127.0.0.7");
  CHECK(r.ask("a")->has_value());
  CHECK(r.servers->asked("a") == 1);
  r.servers->say({{}, "Host not found"});
  CHECK(r.text(r.ask("gone")) == "Host not found");
  CHECK(r.ask("gone")->has_value());
  CHECK(r.servers->asked("gone") == 1);
}

TEST_CASE("an unresponsive name server delays only its own lookups, up to their timeout") {
  rig r;
  r.servers->hold("silent");
  r.ask("silent");
  REQUIRE(r.run_until([&] { return r.servers->asked("silent") == 1; }));
  const auto silent = r.ask("silent", 1ms);
  CHECK(r.text(r.ask("a")) == "127.0.0.7");
  CHECK(r.text(silent) == "the name was not resolved within 1 ms");
  CHECK_FALSE((*silent)->overloaded);
  // Its late result is cached for the next caller.
  r.servers->let_go("silent");
  CHECK(r.text(r.ask("silent")) == "127.0.0.7");
  CHECK(r.servers->asked("silent") == 1);
}

TEST_CASE("a stale result is returned while the name is refreshed") {
  name_lookup_options o;
  o.kept = 0ms;
  rig r(o);
  CHECK(r.text(r.ask("a")) == "127.0.0.7");
  r.servers->hold("a");
  CHECK(r.ask("a")->has_value());
  CHECK(r.run_until([&] { return r.servers->asked("a") == 2; }));
  r.servers->let_go("a");
}

TEST_CASE("a cached address survives a temporary DNS failure but not a deleted name") {
  name_lookup_options o;
  o.kept = 0ms;
  rig r(o);
  CHECK(r.text(r.ask("a")) == "127.0.0.7");
  const auto answers = [&](int times) {
    return r.run_until([&] {
      r.ask("a");
      return r.servers->asked("a") >= times;
    });
  };
  r.servers->say({{}, "Host not found (non-authoritative), try again later", false, true});
  REQUIRE(answers(4));
  CHECK(r.text(r.ask("a")) == "127.0.0.7");
  r.servers->say({{}, "Host not found"});
  CHECK(r.run_until([&] { return r.text(r.ask("a")) == "Host not found"; }));
}

TEST_CASE("lookups beyond the limits fail at once as overloaded") {
  name_lookup_options o;
  o.threads = 1;
  o.jobs_max = 2;
  o.names_max = 3;
  rig r(o);
  r.servers->hold("a");
  const auto a = r.ask("a");
  const auto b = r.ask("b");
  for (const auto* name : {"c", "d"}) {
    const auto refused = r.ask(name);
    REQUIRE(refused->has_value());
    CHECK((*refused)->overloaded);
  }
  // A lookup that timed out in the queue says nothing about the name.
  const auto impatient = r.ask("b", 1ms);
  CHECK(r.text(impatient) == "too many DNS lookups in progress");
  CHECK((*impatient)->overloaded);
  r.servers->let_go("a");
  CHECK(r.text(a) == "127.0.0.7");
  CHECK(r.text(b) == "127.0.0.7");
}

TEST_CASE("stopping does not wait for a name server, and no callback runs afterwards") {
  rig r;
  r.servers->hold("silent");
  const auto said = r.ask("silent");
  REQUIRE(r.run_until([&] { return r.servers->asked("silent") == 1; }));
  r.names.reset();
  r.servers->let_go("silent");
  r.io.restart();
  r.io.run();
  CHECK_FALSE(said->has_value());
}

}  // namespace name_lookup_test
