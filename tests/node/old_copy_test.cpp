// An embedded node treats an old copy of its data directory as the server does.
#include <fstream>

#include "cluster_fixture.hpp"

namespace old_copy_test {

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("by default a single node opens an old copy of its data only once that is accepted") {
  namespace fs = std::filesystem;
  const raft::node_id id{1};
  node_options given;
  cluster nodes(1, {"counter"}, [&](node_options& o) { given = o; });
  const auto path = given.data_directory;
  REQUIRE(eventually(
      [&] { return cluster::group_of(nodes.at(1)).level == codec::newest_group_level; }));
  REQUIRE(nodes.at(1).group("counter").propose("5", {.timeout = patience}).get());
  nodes.stop(id);
  fs::copy(path, path + ".old", fs::copy_options::recursive);
  nodes.wipe(id);
  fs::rename(path + ".old", path);

  if (const auto opened = node::open(given)) {
    // Either the copy was taken for a moved one, or this file system cannot show copies.
    REQUIRE((*opened)->inside().facts->nodes->copied().origin == raft::log_origin::own);
    WARN("copies cannot be detected on this file system");
    return;
  }
  std::ofstream(path + "/accept-copy").close();
  nodes.start(id);
  CHECK(nodes.at(1).group("counter").propose("2", {.timeout = patience}).get()->data.view() == "7");
}

}  // namespace old_copy_test
