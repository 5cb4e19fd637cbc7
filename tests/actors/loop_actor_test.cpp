// When a loop takes its steps, and how it stops.
#include "actors/loop_actor.hpp"

#include <atomic>
#include <future>
#include <thread>

#include "tests/actors/actor_fixture.hpp"

namespace troupe::actors::loop_actor_test {
namespace {

using namespace std::chrono_literals;
using times = std::vector<std::int64_t>;

struct stepped_loop {
  testing::test_system t;
  const clock::time_point began = t.now();
  times steps_ms;
  std::function<clock::time_point(clock::time_point)> next = [](auto) { return loop_actor::idle; };
  loop_actor loop{"test", loop_actor::runs::detached};

  stepped_loop() {
    loop.start(*t.system, [this](clock::time_point now) {
      steps_ms.push_back((now - began) / 1ms);
      return next(now);
    });
  }
};

}  // namespace

TEST_CASE_METHOD(stepped_loop, "a loop takes one step for any number of wake-ups") {
  t.pass(1h);
  CHECK(t.timers() == 0);
  for (int i = 0; i < 3; ++i) loop.wake();
  t.pass(1h);
  CHECK(steps_ms == times{0, 3'600'000});
}

TEST_CASE_METHOD(stepped_loop, "a loop that is woken during a step takes another") {
  next = [this](auto now) {
    if (steps_ms.size() == 1) loop.wake();
    return steps_ms.size() == 2 ? now : loop_actor::idle;
  };
  t.run();
  CHECK(steps_ms == times{0, 0, 0});
}

TEST_CASE_METHOD(stepped_loop, "a loop keeps only the time that its last step asked for") {
  auto pause = 100ms;
  next = [&](auto now) { return now + pause; };
  for (int i = 0; i < 3; ++i) {
    t.pass(10ms);
    loop.wake();
  }
  t.pass(110ms);
  CHECK(t.timers() == 1);
  pause = 40ms;
  loop.wake();
  t.pass(125ms);
  CHECK(steps_ms == times{0, 10, 20, 30, 130, 140, 180, 220, 260});
}

TEST_CASE_METHOD(stepped_loop, "a loop continues after a step has thrown") {
  next = [](auto) -> clock::time_point { throw std::runtime_error("planted"); };
  t.pass(2500ms);
  CHECK(steps_ms == times{0, 1'000, 2'000});
}

TEST_CASE_METHOD(stepped_loop, "a loop can be stopped by its own step") {
  next = [this](auto now) {
    loop.stop_and_wait();
    return now;
  };
  t.run();
  loop.wake();
  t.pass(1s);
  CHECK(steps_ms == times{0});
}

TEST_CASE_METHOD(stepped_loop, "a loop's inbox rejects mail when it is full or stopped") {
  const inbox<std::optional<int>> mail(loop);
  const auto post = [&](int n) {
    return mail.post([n](auto& slot) { return !slot && (slot = n).has_value(); });
  };
  t.run();
  CHECK(post(1));
  CHECK_FALSE(post(2));
  t.run();
  CHECK(steps_ms.size() == 2);
  CHECK(mail.take() == 1);
  CHECK(post(3));
  loop.stop();
  CHECK(mail.take() == 3);
  CHECK_FALSE(post(4));
  t.run();
  CHECK(steps_ms.size() == 2);
}

TEST_CASE("stopping a detached loop waits for its step, but not for its timer") {
  caf::actor_system_config config;
  register_messages(config);
  configure(config, 1);
  caf::actor_system system(config);
  loop_actor loop("test", loop_actor::runs::detached);
  std::promise<void> is_running;
  auto held = std::make_shared<int>(0);
  const std::weak_ptr captured = held;
  loop.start(system, [&, steps = std::move(held)](clock::time_point now) {
    if (++*steps == 1) {
      loop.wake();
    } else {
      is_running.set_value();
      while (!loop.is_stopped()) std::this_thread::yield();
    }
    return now + 24h;
  });
  is_running.get_future().wait();
  loop.stop_and_wait();
  CHECK(captured.expired());
}

}  // namespace troupe::actors::loop_actor_test
