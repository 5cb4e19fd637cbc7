// When the tasks of a backend's timer run.
#include "groups/requests/timed_backend.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <future>

#include "tests/actors/actor_fixture.hpp"
#include "troupe/client.hpp"

namespace troupe::groups::timed_backend_test {
namespace {

using namespace std::chrono_literals;

struct silent_backend final : timed_backend {
  void propose(const std::string&, raft::bytes, const propose_options&, completion) override {}
  void query(const std::string&, raft::bytes, const query_options&, completion) override {}
};

bool timer_of_new_client_fires(const std::string& endpoint) {
  client_options options;
  options.endpoints = {endpoint};
  std::promise<void> fired;
  const auto connected = client::connect(options);
  call_after(*(*connected)->group("orders").backend(), 1ms, [&fired] { fired.set_value(); });
  return fired.get_future().wait_for(1min) == std::future_status::ready;
}

}  // namespace

TEST_CASE("a backend runs each task after its pause, and all that are left when it stops") {
  testing::test_system t;
  silent_backend backend;
  backend.start_timer(*t.system);
  std::string ran;
  const auto add = [&](char name, std::chrono::milliseconds pause) {
    call_after(backend, pause, [&ran, name] { ran += name; });
  };
  add('c', 1h);
  add('b', 20ms);
  add('a', 10ms);
  t.pass(19ms);
  CHECK(ran == "a");
  t.pass(1ms);
  CHECK(ran == "ab");
  add('d', 1h);
  backend.stop_timer();
  add('e', 1h);
  CHECK(ran == "abcde");
}

TEST_CASE("a client in a forked child can retry, although its parent has retried before") {
  boost::asio::io_context io;
  const boost::asio::ip::tcp::acceptor silent(io, {boost::asio::ip::address_v4::loopback(), 0});
  const auto endpoint = "127.0.0.1:" + std::to_string(silent.local_endpoint().port());
  REQUIRE(timer_of_new_client_fires(endpoint));
  const pid_t child = ::fork();
  if (child == 0) ::_exit(timer_of_new_client_fires(endpoint) ? 0 : 1);
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
}

}  // namespace troupe::groups::timed_backend_test
