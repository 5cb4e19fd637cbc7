// Requests to another server time out, whichever step is slow.
#include "http/cluster/server_client.hpp"

#include <catch2/catch.hpp>
#include <future>

namespace server_client_test {

using namespace troupe;

TEST_CASE("a request times out if resolving the server's name is slow") {
  std::promise<void> heard;
  actors::name_lookup_options silent;
  silent.ask = [until = heard.get_future().share()](const std::string&) {
    until.wait();
    return actors::host_addresses{};
  };
  boost::asio::io_context io;
  actors::name_lookup names(io, silent);
  std::vector<http::incoming_answer::outcome> outcomes;
  http::post_json(io, names, {"node.silent:80", "/", {}, "{}"}, std::chrono::milliseconds{50},
                  [&](const http::incoming_answer& a) {
                    outcomes.push_back(a.what);
                    heard.set_value();
                  });
  io.run_for(std::chrono::seconds{20});
  if (outcomes.empty()) heard.set_value();
  CHECK(outcomes == std::vector{http::incoming_answer::outcome::failed});
}

}  // namespace server_client_test
