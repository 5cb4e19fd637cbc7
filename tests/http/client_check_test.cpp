// Which native clients are admitted, based on the HTTP server's accounts.
#include "http/access/client_check.hpp"

#include <future>

#include "tests/http/secured_server.hpp"

namespace client_check_test {

using namespace troupe;
using namespace troupe::test;

TEST_CASE_METHOD(secured_server, "only administrators may connect as native clients", "[access]") {
  add_user("ann", "developer", "*:*:*", "rw");
  const auto who = std::make_shared<http::authenticator>(
      settings(), server.cluster->accounts, [] { return 1'700'000'000'000; },
      http::password_hasher::settings{1, 4, 4});
  const auto check = http::administrators_only(who);
  const auto told = [&](const std::string& user, const std::string& secret) {
    std::promise<error> answer;
    check({user, secret}, "127.0.2.7", [&](error e) { answer.set_value(std::move(e)); });
    const auto e = answer.get_future().get();
    CHECK((e.code == error_code::ok || e.code == error_code::refused));
    return e.code == error_code::ok ? "welcome " + e.message : e.message;
  };
  CHECK(told("nacos", "secret") == "welcome nacos");
  CHECK(told("", admin_token()) == "welcome nacos");
  CHECK(told("nacos", "wrong") == "user not found!");
  CHECK(told("ann", "secret") == "authorization failed!");
  CHECK(told("", token_of("ann")) == "authorization failed!");
  CHECK(told("", "rubbish") == "token invalid!");
  CHECK(told("nacos", "").rfind("clients must authenticate", 0) == 0);
  who->stop();
}

}  // namespace client_check_test
