#include "http/access/password_attempts.hpp"

#include <catch2/catch.hpp>

namespace password_attempts_test {

using namespace troupe::http;
using namespace std::chrono_literals;

namespace {

password_attempts::settings few() {
  password_attempts::settings s;
  s.of_address = {3, 10s};
  s.of_user = {5, 10s};
  s.names_max = 100;
  return s;
}

const auto start = password_attempts::time_point() + 1h;

/// How many consecutive wrong passwords are checked.
std::size_t wrong(password_attempts& all, const std::string& user, const std::string& address,
                  password_attempts::time_point now) {
  std::size_t taken = 0;
  while (all.begin(user, address, now)) ++taken;
  return taken;
}

}  // namespace

TEST_CASE("an address has a limit of wrong passwords for all users, which refills", "[access]") {
  password_attempts all(few());
  CHECK(wrong(all, "ann", "127.0.2.1", start) == 3);
  CHECK(wrong(all, "bob", "127.0.2.1", start) == 0);
  CHECK(wrong(all, "bob", "127.0.2.2", start) == 3);
  CHECK(wrong(all, "bob", "127.0.2.1", start + 9s) == 0);
  CHECK(wrong(all, "eve", "127.0.2.1", start + 10s) == 1);
  CHECK(wrong(all, "eve", "127.0.2.1", start + 1h) == 3);
}

TEST_CASE("a user has a limit of wrong passwords from all addresses", "[access]") {
  password_attempts all(few());
  CHECK(wrong(all, "ann", "127.0.2.1", start) == 3);
  CHECK(wrong(all, "ann", "127.0.2.2", start) == 2);
  CHECK(wrong(all, "ann", "127.0.2.3", start) == 0);
  CHECK(wrong(all, "bob", "127.0.2.3", start) == 3);
}

TEST_CASE("correct passwords do not count", "[access]") {
  password_attempts all(few());
  for (int i = 0; i < 100; ++i) {
    REQUIRE(all.begin("ann", "127.0.2.1", start));
    all.succeeded("ann", "127.0.2.1", start);
  }
  CHECK(wrong(all, "bob", "127.0.2.1", start) == 3);
}

TEST_CASE("a user is not locked out at an address they signed in from", "[access]") {
  password_attempts all(few());
  REQUIRE(all.begin("ann", "127.0.2.1", start));
  all.succeeded("ann", "127.0.2.1", start);
  for (const auto* address : {"127.0.2.1", "127.0.2.2", "127.0.2.3"}) {
    wrong(all, "bob", address, start);
    if (address != std::string("127.0.2.1")) wrong(all, "ann", address, start);
  }
  CHECK(all.begin("ann", "127.0.2.1", start));
  all.succeeded("ann", "127.0.2.1", start);
  // Attempts under that name from that address are limited too.
  CHECK(wrong(all, "ann", "127.0.2.1", start) == 3);
}

TEST_CASE("addresses of one IPv6 network count together", "[access]") {
  password_attempts all(few());
  CHECK(wrong(all, "ann", "2001:db8::1", start) == 3);
  CHECK(wrong(all, "bob", "2001:db8::2:3:4:5", start) == 0);
  CHECK(wrong(all, "bob", "2001:db8:0:1::1", start) == 3);
}

TEST_CASE("a flood of names stays within the memory limit", "[access]") {
  attempts_by_name names({1, 1s}, 100);
  for (int i = 0; i < 10'000; ++i) names.add(std::to_string(i), start);
  std::size_t held = 0;
  for (int i = 0; i < 10'000; ++i) held += names.has_room(std::to_string(i), start) ? 0 : 1;
  CHECK(held <= 100);
  CHECK(held > 0);
}

}  // namespace password_attempts_test
