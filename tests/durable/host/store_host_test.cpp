// processors::key_value on a plain node, with real time and a native client.
#include "durable/protocol.hpp"
#include "tests/node/cluster_fixture.hpp"
#include "troupe/builtin.hpp"
#include "troupe/client.hpp"
#include "troupe/kv.hpp"
#include "troupe/session.hpp"

namespace store_host_test {

using namespace troupe;
using namespace std::chrono_literals;
using testing::patience;

struct rig {
  explicit rig(std::shared_ptr<processor> store) : nodes(1, {}) {
    REQUIRE(nodes.at(1).add(std::move(store)).code == error_code::ok);
    client_options options;
    options.endpoints.push_back(nodes.members().begin()->second);
    remote = *client::connect(options);
  }

  testing::cluster nodes;
  std::shared_ptr<client> remote;
  const call_options patient{.timeout = patience};
};

TEST_CASE("a native client watches a put in a session, and a key that expires") {
  rig r(std::make_shared<processors::key_value>());
  const kv_client store(*r.remote);
  const auto start = store.current_cursor(r.patient).get();
  REQUIRE(start);
  std::atomic<int> seen{0};
  const auto watch = store.watch_key("a", *start, [&](const outcome<kv::event>& e, const cursor&) {
    seen = 10 * seen + (e ? 1 + static_cast<int>(e->changes.at(0).kind) : 9);
  });

  const auto opened = session::open(r.remote->group("kv"), {.timeout = patience}).get();
  REQUIRE(opened);
  propose_options options;
  options.timeout = patience;
  REQUIRE(opened->propose(kv::encode(kv::put{"a", "1", {}}), options).get());
  CHECK(store.erase("a", r.patient).get()->exists());
  CHECK(store.put("a", "2", 1ms, r.patient).get()->expires_ms != 0);
  CHECK(testing::eventually([&] { return seen == 1213; }));
}

TEST_CASE("a client cannot expire keys with a stamp of its own, even in a session") {
  rig r(std::make_shared<processors::key_value>());
  const kv_client store(*r.remote);
  const auto put = store.put("a", "1", 1h, r.patient).get();
  REQUIRE(put);
  auto tick = durable::encode(durable::tick_command{});
  durable::set_stamp(tick, {put->expires_ms, 1});
  propose_options options;
  options.timeout = patience;
  const auto opened = session::open(r.remote->group("kv"), {.timeout = patience}).get();
  REQUIRE(opened);
  CHECK_FALSE(opened->propose(tick, options).get());
  CHECK_FALSE(r.remote->group("kv").propose(tick, options).get());
  CHECK(store.get("a", r.patient).get()->exists());
}

TEST_CASE("in a subclass only plain requests work") {
  struct subclass : processors::key_value {};
  rig r(std::make_shared<subclass>());
  propose_options options;
  options.timeout = patience;
  REQUIRE(r.remote->group("kv").propose(kv::encode(kv::put{"a", "1", {}}), options).get());
  for (const auto& store : {kv_client(*r.remote), kv_client(r.nodes.at(1))}) {
    const auto put = store.put("a", "2", 1s, r.patient).get();
    REQUIRE_FALSE(put);
    CHECK(put.error().code == error_code::refused);
    CHECK_THAT(put.error().message, Catch::Contains("rather than a subclass"));
  }
}

}  // namespace store_host_test
