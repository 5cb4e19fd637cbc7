// Copies of a data directory are detected, and remembered across restarts.
#include "persistence/copied_directory.hpp"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "persistence/durable_file.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::copied_directory_test {

TEST_CASE("copied directory: the logs of a copy stay marked until each is cleared") {
  const scratch_directory scratch;
  const std::string home = scratch.path() + "/a home";
  const std::string elsewhere = scratch.path() + "/elsewhere";
  const std::set groups{raft::group_id{1}, raft::group_id::max()};
  const auto start = [&](const std::string& directory) {
    const auto found = find_copied_logs(directory, groups);
    REQUIRE(found);
    return *found;
  };
  std::filesystem::create_directory(home);
  CHECK(start(home).groups.empty());
  CHECK(start(home).groups.empty());
  const auto noted = *read_file(home + "/origin");
  if (noted.starts_with('\n')) {
    WARN("this file system keeps no creation times");
    return;
  }
  // Files created within one tick of the kernel's clock would have the same time.
  const auto replace_by_copy = [&](const std::string& directory) {
    std::ofstream(directory + "/origin") << "1 0" << noted.substr(noted.find('\n'));
  };

  SECTION("renamed") {
    std::filesystem::rename(home, elsewhere);
    CHECK(start(elsewhere).groups.empty());
  }
  SECTION("moved") {
    std::filesystem::rename(home, elsewhere);
    replace_by_copy(elsewhere);
    CHECK(start(elsewhere) == copied_logs{raft::log_origin::moved, groups});
    CHECK(start(elsewhere) == copied_logs{raft::log_origin::moved, groups});
  }
  SECTION("restored in place") {
    replace_by_copy(home);
    CHECK(start(home + "/.") == copied_logs{raft::log_origin::put_back, groups});
    const copied_logs rest{raft::log_origin::put_back, {raft::group_id::max()}};
    REQUIRE(note_copied_logs(home, rest).ok());
    CHECK(start(home) == rest);
  }
  SECTION("accepted, once") {
    replace_by_copy(home);
    std::ofstream(home + "/accept-copy").close();
    CHECK(start(home).groups.empty());
    CHECK(start(home).groups.empty());
    replace_by_copy(home);
    CHECK(start(home).groups == groups);
  }
}

}  // namespace troupe::persistence::copied_directory_test
