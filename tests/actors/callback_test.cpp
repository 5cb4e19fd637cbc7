// Exceptions from a user's completion callback do not propagate.
#include "actors/callback.hpp"

#include <spdlog/spdlog.h>

#include <catch2/catch.hpp>
#include <stdexcept>

#include "actors/result.hpp"

namespace callback_test {

using namespace troupe;

TEST_CASE("a completion that throws does not affect its caller") {
  const auto level = spdlog::get_level();
  spdlog::set_level(spdlog::level::off);
  int called = 0;
  const auto throws = [&](const auto& what) {
    return std::make_shared<actors::promise>(
        [&called, what](const result&) {
          ++called;
          throw what;
        },
        error{error_code::unreachable, "dropped", {}});
  };
  throws(std::runtime_error("told to"))->answer(response{});
  throws(7)->fail(error_code::refused, "no");
  throws(std::runtime_error("told to"));  // dropped by its last holder
  CHECK(called == 3);
  spdlog::set_level(level);
}

}  // namespace callback_test
