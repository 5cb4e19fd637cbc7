// Peer RPC between the same component on different nodes.
#include "groups/tables/neighbours.hpp"

#include <atomic>

#include "cluster_fixture.hpp"

namespace neighbours_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

result ask(node& from, std::uint64_t to, const std::string& part, const std::string& question) {
  std::promise<result> answered;
  from.inside().others->ask(raft::node_id{to}, part, raft::bytes(question), patience,
                            [&](const result& r) { answered.set_value(r); });
  return answered.get_future().get();
}

}  // namespace

TEST_CASE("a request to a component reaches the same component on another node") {
  cluster c(2);
  const auto& others = c.at(1).inside().others;
  REQUIRE(eventually([&] {
    const auto all = others->others();
    return all.size() == 1 && all[0].node == raft::node_id{2} && all[0].is_connected;
  }));
  c.at(2).inside().others->serve("#echo", [](const raft::bytes& question, const completion& done) {
    done(response{raft::bytes("heard " + std::string(question.view())), {}, {}});
  });
  const auto answer = ask(c.at(1), 2, "#echo", "you");
  REQUIRE(answer);
  CHECK(answer->data.view() == "heard you");

  SECTION("an unregistered component returns unknown_group, as on older programs") {
    const auto refused = ask(c.at(1), 2, "#nothing", "you");
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == error_code::unknown_group);
    c.at(2).inside().others->serve("#echo", nullptr);
    CHECK(ask(c.at(1), 2, "#echo", "you").error().code == error_code::unknown_group);
  }
  SECTION("a request to a node that is down fails") {
    c.stop(raft::node_id{2});
    REQUIRE(eventually([&] { return !others->others()[0].is_connected; }));
    CHECK_FALSE(ask(c.at(1), 2, "#echo", "you"));
  }
  SECTION("an unknown node is unreachable") {
    CHECK(ask(c.at(1), 9, "#echo", "you").error().code == error_code::unreachable);
  }
}

}  // namespace neighbours_test
