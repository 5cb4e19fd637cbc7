// An embedded node keeps the protections that its data directory has had.
#include <catch2/catch.hpp>
#include <fstream>

#include "tests/persistence/scratch_directory.hpp"
#include "troupe/node.hpp"

namespace protection_test {

using namespace troupe;
using Catch::Contains;

namespace {

struct protected_node {
  protected_node() {
    options.id = raft::node_id{1};
    options.members[options.id] = "127.0.0.1:0";
    options.data_directory = scratch.path();
    options.identity_secret = "swordfish";
    options.check_client = [](const auto&, const auto&, const auto& done) { done(error{}); };
    REQUIRE(node::open(options));
  }

  /// Empty if the node opens.
  [[nodiscard]] std::string failure() const {
    const auto opened = node::open(options);
    return opened ? "" : opened.error().message;
  }

  persistence::scratch_directory scratch;
  node_options options;
};

}  // namespace

TEST_CASE_METHOD(protected_node, "a node opens without a protection only once that is turned off") {
  CHECK(failure().empty());
  options.check_client = nullptr;
  options.identity_secret.clear();
  CHECK_THAT(failure(), Contains("node_options::identity_secret") && !Contains(" --"));
  options.turned_off.auth = true;
  CHECK_THAT(failure(), Contains("node_options::check_client"));
  options.turned_off.auth_clients = true;
  CHECK(failure().empty());
  options.turned_off = {};
  CHECK(failure().empty());
}

TEST_CASE_METHOD(protected_node, "an empty node with half of its authentication does not open") {
  const persistence::scratch_directory empty;
  options.data_directory = empty.path();
  options.check_client = nullptr;
  CHECK_THAT(failure(), Contains("node_options::check_client"));
  options.identity_secret.swap(options.previous_identity_secret);
  CHECK_THAT(failure(), Contains("node_options::identity_secret is not"));
}

TEST_CASE_METHOD(protected_node, "a corrupt record of the protections does not count as none") {
  std::ofstream(options.data_directory + "/protection", std::ios::trunc).close();
  CHECK_THAT(failure(), Contains("protection is corrupt"));
}

}  // namespace protection_test
