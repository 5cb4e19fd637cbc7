// Actors on the threads of an io_context.
#include "actors/io_scheduler.hpp"

#include <pthread.h>
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>
#include <functional>
#include <future>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <thread>
#include <vector>

#include "actors/aside.hpp"
#include "actors/caf.hpp"
#include "actors/doorbell.hpp"
#include "actors/plain_spawn.hpp"

// Null unless the leak sanitizer is linked.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" [[gnu::weak]] void __lsan_disable();
extern "C" [[gnu::weak]] void __lsan_enable();
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

using namespace troupe::actors;

namespace {

using counting_actor = caf::typed_actor<caf::reacts_to<int>>;

/// An actor system on `count` threads of one io_context.
struct io_system {
  explicit io_system(std::size_t count) {
    install_doorbell(io);
    run_on(config, io, count);
    system = std::make_unique<caf::actor_system>(config);
    for (std::size_t i = 0; i < count; ++i) {
      threads.emplace_back([this] { io.run(); });
    }
  }
  ~io_system() {
    system->await_all_actors_done();
    work.reset();
    io.stop();
    for (auto& t : threads) t.join();
  }

  caf::actor_system_config config;
  boost::asio::io_context io;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work{io.get_executor()};
  std::unique_ptr<caf::actor_system> system;
  std::vector<std::thread> threads;
};

/// No thread can be started meanwhile. CAF leaks an actor whose thread it cannot start.
struct without_new_threads {
  without_new_threads() {
    pthread_getattr_default_np(&usual);
    pthread_attr_t huge;
    pthread_attr_init(&huge);
    pthread_attr_setstacksize(&huge, std::size_t{1} << 60U);
    pthread_setattr_default_np(&huge);
    pthread_attr_destroy(&huge);
    if (__lsan_disable != nullptr) __lsan_disable();
  }
  without_new_threads(const without_new_threads&) = delete;
  without_new_threads& operator=(const without_new_threads&) = delete;
  ~without_new_threads() {
    if (__lsan_enable != nullptr) __lsan_enable();
    pthread_setattr_default_np(&usual);
    pthread_attr_destroy(&usual);
  }

  pthread_attr_t usual{};
};

/// Sends itself `rounds` messages, one after the other, then ends.
void spawn_busy(caf::actor_system& system, int rounds, std::atomic<int>& handled) {
  const auto busy = system.spawn(
      [](counting_actor::pointer self, std::atomic<int>* count) {
        return counting_actor::behavior_type{[=](int left) {
          ++*count;
          if (left == 0) return self->quit();
          self->send(counting_actor(self), left - 1);
        }};
      },
      &handled);
  send(busy, rounds);
}

}  // namespace

TEST_CASE("a handler that throws ends alone: its thread goes on with the next") {
  boost::asio::io_context io{1};
  int handled = 0;
  boost::asio::post(io, [] { throw std::runtime_error("nobody catches this"); });
  boost::asio::post(io, [&] { ++handled; });
  boost::asio::post(io, [] { throw 1; });
  boost::asio::post(io, [&] { ++handled; });
  run_handlers(io);
  CHECK(handled == 2);
}

TEST_CASE("an actor runs on the thread that serves the sockets") {
  std::promise<std::thread::id> ran;
  io_system s(1);
  const auto one = s.system->spawn(
      [](counting_actor::pointer self, std::promise<std::thread::id>* on) {
        return counting_actor::behavior_type{[=](int) {
          on->set_value(std::this_thread::get_id());
          self->quit();
        }};
      },
      &ran);
  send(one, 0);
  CHECK(ran.get_future().get() == s.threads.front().get_id());
}

TEST_CASE("an actor of another system runs on its own scheduler when one of ours wakes it") {
  std::promise<std::thread::id> ran;
  io_system other(1);
  io_system s(1);
  const auto foreign = other.system->spawn<caf::lazy_init>([&](counting_actor::pointer) {
    return counting_actor::behavior_type{[&](int) { ran.set_value(std::this_thread::get_id()); }};
  });
  const auto wake = [foreign](caf::event_based_actor* self) { self->send(foreign, 0); };
  GENERATE(false, true) ? s.system->spawn<caf::detached>(wake) : s.system->spawn(wake);
  CHECK(ran.get_future().get() == other.threads.front().get_id());
}

TEST_CASE("another thread can deliver a promise after the turn of its actor") {
  using asked_actor = caf::typed_actor<caf::replies_to<int>::with<int>>;
  std::promise<caf::typed_response_promise<int>> made;
  std::promise<int> received;
  io_system s(1);
  const auto asked = s.system->spawn([&](asked_actor::pointer self) {
    return asked_actor::behavior_type{[&, self](int) {
      auto promise = self->make_response_promise<int>();
      // The only I/O thread runs this after both actors have become idle.
      boost::asio::post(s.io, [&, promise] { made.set_value(promise); });
      return promise;
    }};
  });
  s.system->spawn([&, asked](caf::event_based_actor* self) {
    self->request(asked, caf::infinite, 0).then([&](int number) { received.set_value(number); });
  });
  made.get_future().get().deliver(7);
  CHECK(received.get_future().get() == 7);
}

TEST_CASE("without a further thread, a group is told why and background tasks still run") {
  std::promise<void> has_pool;
  std::promise<void> has_run;
  io_system s(1);
  {
    const spawns_as kind(actor_kind::processor_host);
    s.system->spawn([&] { has_pool.set_value(); });
  }
  has_pool.get_future().get();

  const without_new_threads limit;
  CHECK_THROWS_WITH(keeping_spare_threads([] {}), Catch::Contains("out of threads"));
  do_aside(*s.system, [&] { has_run.set_value(); });
  has_run.get_future().get();
}

TEST_CASE("a processor that an actor wakes runs elsewhere, whether or not that actor goes on") {
  const bool goes_on = GENERATE(false, true);
  std::promise<std::thread::id> ran;
  const auto has_run = ran.get_future().share();
  io_system s(1);
  const auto waker = s.system->spawn([&](counting_actor::pointer self) {
    const spawns_as kind(actor_kind::processor_host);
    s.system->spawn([&] { ran.set_value(std::this_thread::get_id()); });
    return counting_actor::behavior_type{[=](int) {
      const bool is_over = has_run.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
      goes_on && !is_over ? self->send(counting_actor(self), 0) : self->quit();
    }};
  });
  send(waker, 0);
  CHECK(has_run.get() != s.threads.front().get_id());
}

TEST_CASE("a processor's descendants run off the I/O threads, and end only with the processor") {
  const bool is_spawned_by_system = GENERATE(false, true);
  io_system s(1);
  std::promise<caf::actor> spawned;
  std::thread::id ran_on;
  const auto grandchild = [&](caf::event_based_actor* self) -> caf::behavior {
    self->set_exit_handler([](caf::exit_msg&) {});
    return {[&](int number) {
      ran_on = std::this_thread::get_id();
      return number;
    }};
  };
  const auto failing_child = [&](caf::event_based_actor* self) {
    const auto made =
        is_spawned_by_system ? self->system().spawn(grandchild) : self->spawn(grandchild);
    self->attach_functor([&spawned, made] { spawned.set_value(made); });
    self->quit(caf::exit_reason::unknown);
  };
  const auto parent = [&] {
    const spawns_as kind(actor_kind::user_processor);
    return s.system->spawn([&](caf::event_based_actor* self) -> caf::behavior {
      self->spawn(failing_child);
      return {[self](int) { self->quit(); }};
    });
  }();
  const auto descendant = spawned.get_future().get();

  const caf::scoped_actor test(*s.system);
  test->request(descendant, caf::infinite, 7)
      .receive([&](int) { CHECK(ran_on != s.threads.front().get_id()); },
               [](const caf::error&) { FAIL_CHECK("it ended before the processor"); });
  test->monitor(descendant);
  caf::anon_send(parent, 0);
  test->receive([](const caf::down_msg&) {}, caf::after(std::chrono::minutes(1)) >>
                                                 [] { FAIL_CHECK("it outlived the processor"); });
}

TEST_CASE("an actor that is slow leaves messages for its next turn, so that others have theirs") {
  using namespace std::chrono_literals;
  std::atomic<int> handled = 0;
  std::promise<int> before;
  io_system s(1);
  const auto slow = s.system->spawn(
      [](counting_actor::pointer self, std::atomic<int>* count) {
        return counting_actor::behavior_type{[=](int left) {
          std::this_thread::sleep_for(1ms);
          ++*count;
          if (left == 0) self->quit();
        }};
      },
      &handled);
  const auto other = s.system->spawn(
      [](counting_actor::pointer self, std::atomic<int>* count, std::promise<int>* seen) {
        return counting_actor::behavior_type{[=](int) {
          seen->set_value(*count);
          self->quit();
        }};
      },
      &handled, &before);
  // Both are ready when the thread looks.
  boost::asio::post(s.io, [&] {
    for (int left = 49; left >= 0; --left) send(slow, left);
    send(other, 0);
  });
  CHECK(before.get_future().get() == 10);
}

namespace {

struct dawdler_state {
  static inline const char* name = "dawdler";
  dawdler_state() = default;
};

}  // namespace

TEST_CASE("an actor that holds a thread of the sockets is named in the log") {
  const auto before = spdlog::default_logger();
  std::ostringstream written;
  spdlog::set_default_logger(std::make_shared<spdlog::logger>(
      "own", std::make_shared<spdlog::sinks::ostream_sink_mt>(written)));
  {
    std::promise<void> handled;
    io_system s(1);
    const auto slow = s.system->spawn(
        [](counting_actor::stateful_pointer<dawdler_state> self, std::promise<void>* done) {
          return counting_actor::behavior_type{[=](int ms) {
            std::this_thread::sleep_for(std::chrono::milliseconds{ms});
            if (ms > 0) return;
            done->set_value();
            self->quit();
          }};
        },
        &handled);
    send(slow, 100);
    send(slow, 0);
    handled.get_future().wait();
  }
  spdlog::set_default_logger(before);
  CHECK_THAT(written.str(), Catch::Contains("dawdler blocked an I/O thread"));
}

TEST_CASE("after a long turn the sockets come before the next actor") {
  std::atomic<bool> has_polled = false;
  std::promise<bool> had_polled;
  io_system s(1);
  const auto run = [&s](std::function<void()> work) {
    const auto once = [](counting_actor::pointer self, const std::function<void()>& what) {
      return counting_actor::behavior_type{[=](int) {
        what();
        self->quit();
      }};
    };
    send(s.system->spawn(once, std::move(work)), 0);
  };
  run([&, run] {
    boost::asio::post(s.io, [&] { has_polled = true; });
    run([&] { had_polled.set_value(has_polled); });
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  });
  CHECK(had_polled.get_future().get());
}

TEST_CASE("no ring of the doorbell is lost, however many threads ring") {
  std::atomic<int> lost = 0;
  io_system s(GENERATE(1, 3));
  std::vector<std::jthread> callers(4);
  for (auto& caller : callers) {
    caller = std::jthread([&] {
      for (int i = 0; i < 1'000 && lost == 0; ++i) {
        const auto done = std::make_shared<std::promise<void>>();
        const auto heard = done->get_future();
        post_from_outside(s.io, [done] { done->set_value(); });
        if (heard.wait_for(std::chrono::seconds{30}) != std::future_status::ready) ++lost;
      }
    });
  }
  callers.clear();
  CHECK(lost == 0);
}

TEST_CASE("every message of many actors is handled, on one thread and on several") {
  for (const std::size_t count : {1, 3}) {
    std::atomic<int> handled = 0;
    {
      io_system s(count);
      for (int i = 0; i < 50; ++i) spawn_busy(*s.system, 200, handled);
    }
    CHECK(handled == 50 * 201);
  }
}

TEST_CASE("actors that a handler wakes may run before it returns, behind all that it does") {
  std::atomic<int> handled = 0;
  std::promise<std::pair<int, int>> seen;
  io_system s(1);
  boost::asio::post(s.io, [&] {
    s.io.poll();  // finishes the system's own actors, so that no turn is already scheduled
    int before = 0;
    {
      const serves_woken here;
      spawn_busy(*s.system, 5, handled);  // only the first turn is independent of the time limit
      before = handled;
    }
    seen.set_value({before, handled});
  });
  CHECK(seen.get_future().get() == std::pair{0, 6});
}

TEST_CASE("where one thread runs what its handler woke, others take their share meanwhile") {
  // Each waits for the other: on one thread neither would end.
  std::promise<void> began[2];
  const std::future<void> seen[2] = {began[0].get_future(), began[1].get_future()};
  io_system s(2);
  std::vector<counting_actor> both;
  for (int i = 0; i < 2; ++i) {
    both.push_back(s.system->spawn([&began, &seen, i](counting_actor::pointer self) {
      return counting_actor::behavior_type{[&began, &seen, i, self](int) {
        began[i].set_value();
        seen[1 - i].wait();
        self->quit();
      }};
    }));
  }
  boost::asio::post(s.io, [both = std::move(both)] {
    const serves_woken here;
    for (const auto& one : both) send(one, 0);
  });
}

TEST_CASE("actors of another system are not run where they are woken") {
  std::promise<std::thread::id> ran;
  std::promise<void> sent;  // before that `there` must not go
  io_system here(1);
  io_system there(1);
  const auto one = there.system->spawn(
      [](counting_actor::pointer self, std::promise<std::thread::id>* on) {
        return counting_actor::behavior_type{[=](int) {
          on->set_value(std::this_thread::get_id());
          self->quit();
        }};
      },
      &ran);
  boost::asio::post(here.io, [&] {
    {
      const serves_woken gathers;
      send(one, 0);
    }
    sent.set_value();
  });
  CHECK(ran.get_future().get() == there.threads.front().get_id());
  sent.get_future().wait();
}

TEST_CASE("sockets have their turn while an actor always has a message") {
  std::atomic<bool> served = false;
  io_system s(1);
  const auto restless = s.system->spawn(
      [](counting_actor::pointer self, const std::atomic<bool>* enough) {
        return counting_actor::behavior_type{[=](int) {
          if (*enough) return self->quit();
          self->send(counting_actor(self), 0);
        }};
      },
      &served);
  send(restless, 0);
  boost::asio::post(s.io, [&served] { served = true; });
}

TEST_CASE("finishing a stopped context runs its ready handlers and those that they post") {
  boost::asio::io_context io;
  const auto work = boost::asio::make_work_guard(io);
  bool is_closed = false;
  boost::asio::post(io, [] { throw std::runtime_error("a failing handler"); });
  boost::asio::post(io, [&] { boost::asio::post(io, [&] { is_closed = true; }); });
  io.stop();
  finish_handlers(io);
  CHECK(is_closed);
  CHECK(io.stopped());
}

TEST_CASE("finishing a context returns although a handler always posts another") {
  boost::asio::io_context io;
  std::uint64_t runs = 0;
  std::function<void()> endless = [&] {
    ++runs;
    boost::asio::post(io, endless);
  };
  boost::asio::post(io, endless);
  finish_handlers(io);
  CHECK(runs > 1);
}
