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

}  // namespace client_check_test
