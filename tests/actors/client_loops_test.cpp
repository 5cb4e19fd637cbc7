// Event loops for client connections.
#include "actors/client_loops.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <catch2/catch.hpp>
#include <future>
#include <map>
#include <memory>
#include <vector>

using namespace troupe::actors;

TEST_CASE("with one thread, clients are served by the node's own context") {
  boost::asio::io_context io;
  install_client_loops(io, 1);
  CHECK(&client_loop_for(io, 0) == &io);
  CHECK(&current_loop(io) == &io);
}

TEST_CASE("connections are spread evenly over loops that run on their own threads") {
  boost::asio::io_context io;
  install_client_loops(io, 3);
  std::map<boost::asio::io_context*, int> assigned;
  for (std::size_t i = 0; i < 9; ++i) ++assigned[&client_loop_for(io, i)];
  CHECK(assigned.size() == 3);
  for (const auto& [loop, count] : assigned) {
    CHECK(count == 3);
    const auto ran_on = std::make_shared<std::promise<boost::asio::io_context*>>();
    auto outcome = ran_on->get_future();
    boost::asio::post(*loop, [&io, ran_on] { ran_on->set_value(&current_loop(io)); });
    CHECK(outcome.get() == loop);
  }
  stop_client_loops(io);
  for (const auto& [loop, count] : assigned) CHECK(loop->stopped());
  CHECK(&client_loop_for(io, 0) == &io);
}

TEST_CASE("pending handlers that own timers of another context are destroyed with the node's") {
  auto io = std::make_unique<boost::asio::io_context>();
  install_client_loops(*io, 2);
  const std::vector contexts{io.get(), &client_loop_for(*io, 0), &client_loop_for(*io, 1)};
  stop_client_loops(*io);
  std::vector<std::weak_ptr<boost::asio::steady_timer>> timers;
  for (auto* holder : contexts) {
    for (auto* owner : contexts) {
      const auto timer = std::make_shared<boost::asio::steady_timer>(*owner);
      timers.push_back(timer);
      boost::asio::post(*holder, [timer] {});
    }
  }
  io.reset();
  for (const auto& timer : timers) CHECK(timer.expired());
}
