// troupe::ref with real time and real connections.
#include <mutex>

#include "tests/node/cluster_fixture.hpp"
#include "troupe/actor.hpp"
#include "troupe/client.hpp"

namespace real_watch_test {

namespace testing = troupe::testing;
using testing::patience;

struct step {
  TROUPE_FIELDS(step)
};

struct position {
  TROUPE_FIELDS(position)
};

struct walker {
  int steps = 0;
  TROUPE_FIELDS(walker, steps)
  using api = troupe::list<step, position>;
  using event = int;

  void on(troupe::context& c, step) { c.publish(++steps); }
  int on(const troupe::context&, position) const { return steps; }
};

TEST_CASE("a client's watch gets each event once while nodes restart, and ends with the client") {
  const auto walkers = troupe::app("walkers").actors<walker>();
  testing::cluster nodes(3, {});
  troupe::client_options options;
  for (auto& [id, n] : nodes.nodes()) {
    REQUIRE(n->add(walkers).code == troupe::error_code::ok);
    options.endpoints.push_back(nodes.members().at(id));
  }
  auto client = *troupe::client::connect(options);
  const troupe::ref<walker> actor(*client, "walkers", "w-1");
  const auto start = actor.read(position{}, {.timeout = patience}).get();
  REQUIRE(start);

  std::mutex guard;
  std::string seen;
  const auto watch = actor.watch(start->at, [&](const troupe::outcome<int>& event, const auto&) {
    const std::lock_guard lock(guard);
    seen += event ? std::to_string(*event) : std::string(name_of(event.error().code));
  });
  const auto has_seen = [&](std::string_view expected) {
    return testing::eventually([&] {
      const std::lock_guard lock(guard);
      return seen == expected;
    });
  };

  for (std::uint64_t id = 1; id <= 3; ++id) {
    nodes.stop(troupe::raft::node_id(id));
    nodes.start(troupe::raft::node_id(id));
    REQUIRE(nodes.at(id).add(walkers).code == troupe::error_code::ok);
    REQUIRE(actor.call(step{}, {.timeout = patience}).get());
  }
  CHECK(has_seen("123"));
  client.reset();
  CHECK(has_seen("123shutting_down"));
}

}  // namespace real_watch_test
