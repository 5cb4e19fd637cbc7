// Authentication of native clients.
#include "cluster_fixture.hpp"
#include "troupe/client.hpp"

namespace client_check_test {

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("an authenticated client is served, and a rejected one receives the reason") {
  cluster c(3, {"counter"}, [](node_options& o) {
    o.check_client = [](const auto& said, const auto&, const auto& done) {
      const bool is_right = said.user == "nacos" && said.secret == "secret";
      done(is_right ? error{} : error{error_code::refused, "user not found!", {}});
    };
  });
  const auto ask = [&](const std::string& password, std::chrono::milliseconds timeout) {
    client_options o;
    for (const auto& [id, address] : c.members()) o.endpoints.push_back(address);
    o.user = "nacos";
    o.password = password;
    const auto client = client::connect(o);
    REQUIRE(client);
    propose_options p;
    p.timeout = timeout;
    return (*client)->group("counter").propose("7", p).get();
  };
  CHECK(text_of(ask("secret", patience)) == "7");
  error why;
  // The reply to the hello may arrive after the first request has timed out.
  REQUIRE(eventually([&] {
    const auto refused = ask("wrong", std::chrono::milliseconds(300));
    REQUIRE_FALSE(refused);
    why = refused.error();
    return why.message.contains("rejects this client: user not found!");
  }));
  CHECK(why.code == error_code::refused);
  CHECK(why.reason == error_reason::access_denied);
}

TEST_CASE("a client's errors are retriable again once the node that rejected it has stopped") {
  cluster c(1, {"counter"}, [](node_options& o) {
    o.check_client = [](const auto&, const auto&, const auto& done) {
      done(error{error_code::refused, "user not found!", {}});
    };
  });
  const auto [id, address] = *c.members().begin();
  client_options o;
  o.endpoints.push_back(address);
  const auto connected = client::connect(o);
  REQUIRE(connected);
  const auto fails_with = [&connected](error_code code) {
    propose_options p;
    p.timeout = std::chrono::milliseconds(100);
    const auto outcome = (*connected)->group("counter").propose("7", p).get();
    return !outcome && outcome.error().code == code;
  };
  REQUIRE(eventually([&] { return fails_with(error_code::refused); }));
  c.stop(id);
  CHECK(eventually([&] { return fails_with(error_code::no_leader); }));
}

}  // namespace client_check_test
