// A corrupt state is moved away once, and nothing else is touched.
#include "persistence/condemned_state.hpp"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::condemned_state_test {

TEST_CASE("a corrupt state is kept beside the new one until the next is marked corrupt") {
  const scratch_directory scratch;
  const auto state = scratch.path() + "/state";
  const auto fill = [&](const std::string& name) {
    std::filesystem::create_directory(state);
    std::ofstream(state + "/" + name) << "x";
  };
  CHECK_FALSE(is_state_condemned(state));
  for (const std::string name : {"first", "second"}) {
    fill(name);
    REQUIRE(condemn_state(state).ok());
    CHECK(is_state_condemned(state));
    REQUIRE(put_state_aside(state).ok());
    CHECK_FALSE(is_state_condemned(state));
    CHECK_FALSE(std::filesystem::exists(state));
    CHECK(std::filesystem::exists(std::filesystem::path(state + ".damaged") / name));
  }
  CHECK_FALSE(std::filesystem::exists(state + ".damaged/first"));
  // Interrupted after the store was moved.
  REQUIRE(condemn_state(state).ok());
  REQUIRE(put_state_aside(state).ok());
  CHECK_FALSE(is_state_condemned(state));
  CHECK(std::filesystem::exists(state + ".damaged/second"));
}

}  // namespace troupe::persistence::condemned_state_test
