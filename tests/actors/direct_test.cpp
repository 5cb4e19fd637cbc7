// An idle actor of the engine handles a message on its sender's stack, and any other gets it later.
#include "actors/direct.hpp"

#include <numeric>

#include "actor_fixture.hpp"

namespace troupe::testing::direct_test {
namespace {

using actors::arm;
using actors::send_direct;
using actors::woken;
using listener = actors::election_timer_actor;
using handler = std::function<void(listener::pointer, int)>;

/// Any message of the engine that can carry a number will do.
arm numbered(int number) {
  return {actors::clock::time_point{actors::clock::duration{number}}};
}

listener spawn_listener(test_system& t, const handler& handle, bool allows_direct_turns = true) {
  auto started = t.keep(t.system->spawn([=](listener::pointer self) -> listener::behavior_type {
    if (allows_direct_turns) actors::allow_direct_turns(*self);
    return {[=](const arm& a) {
              handle(self, static_cast<int>(a.deadline.time_since_epoch().count()));
            },
            [](woken) {}};
  }));
  t.run();
  return started;
}

struct rig {
  std::vector<int> seen;
  handler record = [this](listener::pointer, int number) { seen.push_back(number); };
  test_system t;
};

TEST_CASE_METHOD(rig, "direct: an idle actor handles the message before the send returns") {
  send_direct(spawn_listener(t, record), numbered(1));
  CHECK(seen == std::vector{1});
}

TEST_CASE_METHOD(rig, "direct: the scheduler runs an actor that has not allowed direct turns") {
  send_direct(spawn_listener(t, record, false), numbered(1));
  CHECK(seen.empty());
  t.run();
  CHECK(seen == std::vector{1});
}

TEST_CASE_METHOD(rig, "direct: the scheduler runs every actor while direct turns are off") {
  const direct_turns off(false);
  send_direct(spawn_listener(t, record), numbered(1));
  CHECK(seen.empty());
  t.run();
  CHECK(seen == std::vector{1});
}

TEST_CASE_METHOD(rig, "direct: a message does not overtake one that is queued") {
  const auto to = spawn_listener(t, record);
  actors::send(to, numbered(1));
  send_direct(to, numbered(2));
  t.run();
  CHECK(seen == std::vector{1, 2});
}

TEST_CASE_METHOD(rig, "direct: an actor further up the stack is not entered again") {
  listener second;
  const auto first = spawn_listener(t, [&](listener::pointer, int number) {
    if (number == 1) send_direct(second, numbered(2));
    seen.push_back(number);
  });
  second = spawn_listener(t, [&](listener::pointer, int number) {
    send_direct(first, numbered(3));
    send_direct<caf::message_priority::high>(first, numbered(4));
    seen.push_back(number);
  });
  send_direct(first, numbered(1));
  CHECK(seen == std::vector{2, 1, 4, 3});
}

TEST_CASE_METHOD(rig, "direct: a long chain of actors continues on the scheduler") {
  constexpr int length = 1000;
  std::vector<listener> chain;
  chain.reserve(length);
  for (int i = 0; i < length; ++i) {
    chain.push_back(spawn_listener(t, [&](listener::pointer, int number) {
      seen.push_back(number);
      if (number + 1 < length) send_direct(chain.at(number + 1), numbered(number + 1));
    }));
  }
  send_direct(chain.front(), numbered(0));
  CHECK(seen.size() == 8);
  t.run();
  std::vector<int> all(length);
  std::iota(all.begin(), all.end(), 0);
  CHECK(seen == all);
}

TEST_CASE_METHOD(rig, "direct: an actor that stays busy gives the thread back to its sender") {
  const auto [each, handled] =
      GENERATE(std::pair{0ms, std::size_t{10}}, std::pair{3ms, std::size_t{2}});
  const auto to = spawn_listener(t, [this, each = each](listener::pointer self, int number) {
    seen.push_back(number);
    t.spend(each);
    if (number < 100) actors::send(listener(self), numbered(number + 1));
  });
  send_direct(to, numbered(1));
  CHECK(seen.size() == handled);
  t.run();
  CHECK(seen.size() == 100);
}

TEST_CASE_METHOD(rig, "direct: an actor that exits or throws ends alone, and handles no more") {
  const bool throws = GENERATE(false, true);
  const auto to = spawn_listener(t, [&](listener::pointer self, int number) {
    seen.push_back(number);
    actors::send(listener(self), numbered(2));
    if (throws) throw std::runtime_error("a handler fails");
    self->quit();
  });
  CHECK_NOTHROW(send_direct(to, numbered(1)));
  send_direct(to, numbered(3));
  CHECK(ended(t, to));
  CHECK(seen == std::vector{1});
}

}  // namespace
}  // namespace troupe::testing::direct_test
