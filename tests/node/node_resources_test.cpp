// A program may open and destroy nodes many times, as a test suite does.
#include "cluster_fixture.hpp"

namespace node_resources_test {

using namespace troupe::testing;

namespace {

int open_sockets() {
  int count = 0;
  for (const auto& descriptor : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    const auto target = std::filesystem::read_symlink(descriptor, closed).string();
    if (target.starts_with("socket:")) ++count;
  }
  return count;
}

}  // namespace

TEST_CASE("destroyed nodes leave no socket open") {
  free_port();  // the first call opens the socket that locks this process's ports
  const int before = open_sockets();
  for (int round = 0; round < 10; ++round) {
    cluster c(3);
    c.await_leader();  // the nodes are connected
  }
  CHECK(open_sockets() == before);
}

}  // namespace node_resources_test
