// What node::open() reports to a program that is not a server.
#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "tests/persistence/scratch_directory.hpp"
#include "troupe/node.hpp"

namespace start_failure_test {

using namespace troupe;
using Catch::Contains;

namespace {

struct single_node {
  single_node() {
    options.id = raft::node_id{1};
    options.members[options.id] = "127.0.0.1:0";
    options.data_directory = scratch.path();
  }

  void check_failure(const std::string& setting, const std::string& option) const {
    const auto opened = node::open(options);
    REQUIRE_FALSE(opened);
    CHECK(opened.error().setting == setting);
    CHECK_THAT(opened.error().message,
               Contains("node_options::" + option) && !Contains(" --") && !Contains("trouped "));
  }

  persistence::scratch_directory scratch;
  node_options options;
};

}  // namespace

TEST_CASE_METHOD(single_node, "a required option that is not set is rejected by name") {
  SECTION("data_directory") {
    options.data_directory.clear();
    check_failure("data-dir", "data_directory is empty");
  }
  SECTION("id") {
    options.id = {};
    check_failure("members", "id is not set");
  }
  SECTION("members") {
    options.members.clear();
    check_failure("members", "members");
  }
}

TEST_CASE_METHOD(single_node, "a level_max below the floor is rejected before anything is stored") {
  options.level_max = codec::group_level::level_6;
  check_failure("level-max", "level_max is 6");
  CHECK(std::filesystem::is_empty(scratch.path()));
}

TEST_CASE_METHOD(single_node, "an unprotected node beyond loopback is rejected with the option") {
  // A documentation address, which no machine has: the test opens no port beyond loopback.
  const std::string address = "203.0.113.1:7101";
  SECTION("as its own member address") {
    options.members[options.id] = address;
  }
  SECTION("with check_client but no TLS") {
    options.listen = address;
    options.check_client = [](const auto&, const auto&, const auto& done) { done(error{}); };
  }
  check_failure("listen", "insecure_listen");
  CHECK(std::filesystem::is_empty(scratch.path()));
  options.insecure_listen = true;
  const auto opened = node::open(options);
  REQUIRE_FALSE(opened);
  CHECK_THAT(opened.error().message, Contains("cannot listen on"));
}

TEST_CASE_METHOD(single_node, "a file in place of the directory is not reported as a disk error") {
  const auto file = scratch.path() + "/file";
  std::ofstream(file) << "text";
  options.data_directory = file + GENERATE(as<std::string>{}, "", "/data");
  check_failure("data-dir", "data_directory");
}

TEST_CASE_METHOD(single_node, "a directory in use is reported with the option to change") {
  const auto first = node::open(options);
  REQUIRE(first);
  check_failure("data-dir", "data_directory");
}

TEST_CASE_METHOD(single_node, "another cluster's directory is reported with the option to change") {
  REQUIRE(node::open(options));
  options.cluster = "other";
  check_failure("data-dir", "cluster = troupe");
}

}  // namespace start_failure_test
