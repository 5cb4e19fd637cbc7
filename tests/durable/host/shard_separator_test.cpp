// A node that has no copy of a worker app's schema finds the shard of a type with a separator.
#include <algorithm>
#include <future>

#include "durable/host/hosted_app.hpp"
#include "durable/host/worker_host.hpp"
#include "node/worker_apps.hpp"
#include "tests/node/placed_cluster.hpp"

namespace shard_separator_test {

using namespace troupe;
using testing::eventually;
using testing::patience;

template <class Result, class Start>
Result result_of(const Start& start) {
  const auto done = std::make_shared<std::promise<Result>>();
  start([done](Result r) { done->set_value(std::move(r)); });
  return done->get_future().get();
}

error enroll(node& on, const std::string& json) {
  const auto app =
      std::make_shared<durable::registration>(durable::parse_registration("orders", json).value());
  return result_of<durable::enrolment_outcome>([&](const auto& done) {
           durable::find_app(on, "orders")->workers()->enroll(app, {}, done);
         })
      .failure;
}

TEST_CASE("a node whose schema is missing or lacks the type sends a request to the actor's shard") {
  testing::placed_cluster c({});
  for (auto& [id, n] : c.nodes()) durable::host_worker_apps(*n);
  c.command(placement::set_paused{false});
  REQUIRE(eventually([&] {
    return result_of<groups::registration_result>(
               [&](const auto& done) { groups::register_worker_app(c.at(1), {"orders", 2}, done); })
        .has_value();
  }));
  c.command(placement::set_paused{true});
  for (const auto* name : {"orders:0", "orders:1"}) c.move(name, c.ids({1, 2, 3}));
  for (const auto* name : {"orders:0", "orders:1"}) c.await_placement(name, c.ids({1, 2, 3}));
  REQUIRE(eventually([&] {
    const auto app = durable::find_app(c.at(4), "orders");
    return app && app->report().shards.empty();
  }));
  const auto outside = durable::find_app(c.at(4), "orders");

  std::string types;
  for (const std::string version : {"1", "2"}) {
    const auto type = "Item" + version;
    types += (types.empty() ? "\"" : ",\"") + type + R"(":{"shard_separator":"/"})";
    auto json = R"({"shards":2,"version":)" + version;
    json.append(R"(,"actors":{)").append(types).append("}}");
    REQUIRE(eventually([&] { return enroll(c.at(1), json).code == error_code::ok; }));
    const auto schema = durable::parse_registration("orders", json)->encoded_schema;
    for (const std::uint32_t shard : {0U, 1U}) {
      REQUIRE(eventually([&] {
        return result_of<result>([&](const auto& done) {
                 outside->propose(shard, durable::declare_command{schema, {shard, 2}}, {}, done);
               })
            .has_value();
      }));
    }
    durable::actor_address actor{type, "o/1"};
    const auto owner = [&] { return durable::shard_of(type, actor.key, 2, "/"); };
    while (durable::shard_of(type, actor.key, 2) == owner()) actor.key.insert(0, "o");
    const auto guess = outside->shard_of(actor);
    REQUIRE(guess != owner());
    CHECK(eventually([&] {
      const auto r = result_of<result>([&](const auto& done) {
        outside->query(guess, durable::inspect_query{actor}, {patience}, done);
      });
      CHECK((r || r.error().code != error_code::invalid_argument));
      return r.has_value();
    }));
    CHECK(outside->shard_of(actor) == owner());
  }
}

}  // namespace shard_separator_test
