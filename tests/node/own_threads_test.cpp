// Public functions that a program calls on a node's own threads.
#include <boost/asio/post.hpp>

#include "actors/client_loops.hpp"
#include "tests/node/cluster_fixture.hpp"
#include "troupe/session.hpp"

namespace own_threads_test {

using namespace troupe;
using testing::cluster;
using testing::counter;

namespace {

void one_thread(node_options& o) {
  o.threads = 1;
}

template <class T>
T await(std::future<T> future) {
  REQUIRE(future.wait_for(testing::patience) == std::future_status::ready);
  return future.get();
}

template <class Work>
auto run_in(boost::asio::io_context& io, Work work) {
  const auto task = std::make_shared<std::packaged_task<decltype(work())()>>(std::move(work));
  auto future = task->get_future();
  boost::asio::post(io, [task] { (*task)(); });
  return await(std::move(future));
}

error_code add(node& n, const std::string& name, bool needed = true) {
  return n.add(std::make_shared<counter>(name), needed).code;
}

class stopper : public counter {
 public:
  stopper(node& on, bool is_detached) : counter("stopper"), on_(on), is_detached_(is_detached) {}
  [[nodiscard]] bool may_block() const override { return is_detached_; }
  void leader_started(raft::term) override {
    on_.stop();
    returned.set_value();
  }

  std::promise<void> returned;

 private:
  node& on_;
  bool is_detached_;
};

}  // namespace

TEST_CASE("a group that is added on the only I/O thread takes requests at once") {
  cluster c(1, {"counter"}, one_thread);
  auto& n = c.at(1);
  const auto proposed = std::make_shared<std::promise<result>>();
  const auto codes = run_in(n.io(), [&n, proposed] {
    std::vector found{add(n, "tenant"), add(n, "tenant"), add(n, "not a name")};
    n.group("tenant").propose(raft::bytes(std::string("5")), {.timeout = testing::patience},
                              [proposed](result r) { proposed->set_value(std::move(r)); });
    return found;
  });
  CHECK(codes ==
        std::vector{error_code::ok, error_code::duplicate_group, error_code::invalid_argument});
  CHECK(await(proposed->get_future()).has_value());
}

TEST_CASE("a future that is waited for on the only I/O thread fails, and the node continues") {
  cluster c(1, {"counter"}, one_thread);
  const auto counted = c.at(1).group("counter");
  const auto codes = run_in(c.at(1).io(), [counted] {
    const auto code_of = [](const auto& r) { return r ? error_code::ok : r.error().code; };
    return std::vector{code_of(counted.propose("1").get()), code_of(session::open(counted).get())};
  });
  CHECK(codes == std::vector(2, error_code::outcome_unknown));
  CHECK(await(counted.propose("1", {.timeout = testing::patience})).has_value());
}

TEST_CASE("the steps of a graceful shutdown do not wait on the only I/O thread") {
  cluster c(1, {"counter"}, one_thread);
  auto& n = c.at(1);
  c.await_leader();
  run_in(n.io(), [&n] {
    n.group("counter").propose(raft::bytes(std::string("1")), {}, [](const result&) {});
    n.hand_over_leadership(2 * testing::patience);
    n.finish_requests(2 * testing::patience);
  });
}

TEST_CASE("stop() on an I/O thread or a client loop stops the node in the background") {
  cluster c(1);
  auto& n = c.at(1);
  auto& loop = GENERATE(false, true) ? actors::client_loop_for(n.io(), 0) : n.io();
  run_in(loop, [&n] { n.stop(); });
  n.stop();
  CHECK(n.io().stopped());
}

TEST_CASE("stop() in a processor stops the node in the background") {
  cluster c(1);
  auto& n = c.at(1);
  const auto added = std::make_shared<stopper>(n, GENERATE(false, true));
  auto returned = added->returned.get_future();
  REQUIRE(n.add(added).code == error_code::ok);
  await(std::move(returned));
  n.stop();
  CHECK(n.io().stopped());
}

TEST_CASE("readiness ignores only the groups that were added as not needed") {
  cluster c(1, {"counter"}, [](node_options& o) { o.join = true; });
  auto& n = c.at(1);
  REQUIRE(add(n, "spare", false) == error_code::ok);
  REQUIRE(add(n, "counter", false) == error_code::duplicate_group);
  const auto reasons = cluster::reasons_of(n);
  const auto count = [&](const char* start) {
    return std::ranges::count_if(reasons, [&](const auto& why) { return why.starts_with(start); });
  };
  CHECK(count("counter:") == 1);
  CHECK(count("spare:") == 0);
}

}  // namespace own_threads_test
