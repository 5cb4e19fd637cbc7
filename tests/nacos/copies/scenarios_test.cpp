// Failure scenarios for clusters and clients, and the ephemeral instances listed during them.
#include <catch2/catch.hpp>

#include "tests/nacos/copies/world.hpp"

namespace copies_scenarios_test {

using namespace copies_world;

namespace {

/// Requires every node that serves clients to list at least `wanted` at all times.
void expect_always(world& w, const std::set<std::string>& wanted) {
  w.on_step([&w, wanted] {
    for (std::size_t n = 0; n < w.size(); ++n) {
      if (!w.is_ready(n)) continue;
      const auto shown = w.ips(n);
      for (const auto& ip : wanted) {
        if (!shown.contains(ip)) {
          FAIL("node " << n << " lost " << ip << " at " << w.now_ms() << ": " << w.list(n));
        }
      }
    }
  });
}

/// Three nodes with one client each; all nodes list and have saved all three.
void settle_three(world& w) {
  for (std::size_t n = 0; n < 3; ++n) w.connect(n, "10.0.0." + std::to_string(n + 1));
  w.run_for(100 * second);
  REQUIRE(w.all_show("10.0.0.1 10.0.0.2 10.0.0.3"));
  for (std::size_t n = 0; n < 3; ++n) w.save(n);
}

void kill_all(world& w) {
  for (std::size_t n = 0; n < w.size(); ++n) w.kill(n);
}

void start_all(world& w) {
  for (std::size_t n = 0; n < w.size(); ++n) w.start(n);
}

std::string ip_of(int i) {
  return "10.0." + std::to_string(i / 250) + '.' + std::to_string(i % 250);
}

}  // namespace

TEST_CASE("instances that share an address reach every node") {
  world w(3);
  const auto publish = [&](const char* connection, const char* ip) {
    std::vector<naming::host> batch(2);
    for (auto& h : batch) h.ip = ip;
    batch[0].metadata["says"] = "dubbo";
    batch[1].metadata["says"] = "tri";
    REQUIRE_FALSE(w.own(0).publish(connection, orders, batch));
  };
  publish("stays", "10.0.0.1");
  publish("ends", "10.0.0.2");
  w.run_for(20 * second);
  CHECK(w.all_show("10.0.0.1=tri 10.0.0.1=dubbo 10.0.0.2=tri 10.0.0.2=dubbo"));
  w.own(0).end("ends");
  w.run_for(second);
  CHECK(w.all_show("10.0.0.1=tri 10.0.0.1=dubbo"));
  w.own(0).end("stays");
  w.run_for(second);
  CHECK(w.all_show(""));
  publish("again", "host/name");
  w.run_for(second);
  w.save(1);
  kill_all(w);
  start_all(w);
  w.run_for(20 * second);
  CHECK(w.all_show("host/name=tri host/name=dubbo"));
}

TEST_CASE("a registration and its removal reach every node within a second") {
  world w(3);
  w.run_for(2 * second);
  w.connect(0, "10.0.0.1", "one");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=one"); }, second / 2));
  w.connect(0, "10.0.0.1", "two");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=two"); }, second / 2));
  w.disconnect(0, "10.0.0.1");
  CHECK(w.run_until([&] { return w.all_show(""); }, second / 2));
}

TEST_CASE("consecutive changes of one service reach every node without waiting for a tick") {
  world w(3);
  w.set_delay(0);
  w.run_for(2 * second);
  for (int i = 0; i < 100; ++i) {
    const auto version = std::to_string(i);
    w.connect(0, "10.0.0.1", version);
    REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1=" + version); }, 1));
  }
}

TEST_CASE("a batch registration notifies each node's subscribers once") {
  world w(3);
  w.run_for(2 * second);
  std::vector<naming::host> batch(10);
  for (int i = 0; i < 10; ++i) batch[i].ip = ip_of(i);
  REQUIRE_FALSE(w.own(0).publish("one", orders, batch));
  w.run_for(1);
  for (std::size_t n = 0; n < 3; ++n) {
    CHECK(w.ips(n).size() == 10);
    CHECK(w.changes(n) == 1);
  }
}

TEST_CASE("changes that a third node relays are fetched in batches") {
  world w(3);
  w.set_delay(0);
  w.run_for(2 * second);
  w.cut(0, 1);
  w.cut(1, 0);
  w.run_for(20 * second);
  const auto before = w.requests_sent();
  for (int ms = 0; ms < 200; ++ms) {
    w.connect(0, "10.0.0.1", std::to_string(ms));
    w.run_for(1);
  }
  // Node 2 asks the owner once per change.
  CHECK(w.requests_sent() - before < 250);
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=199"); }, 50));
}

TEST_CASE("the changes of a busy node are fetched in batches") {
  world w(2);
  w.set_delay(0);
  w.run_for(2 * second);
  const auto before = w.requests_sent();
  for (int ms = 0; ms < 200; ++ms) {
    for (int i = 0; i < 5; ++i) {
      const naming::service_key service{"public", "g", std::to_string(ms * 5 + i)};
      REQUIRE_FALSE(w.own(0).publish("one", service, std::vector<naming::host>(1)));
    }
    w.run_for(1);
  }
  w.run_for(20);
  CHECK(w.changes(1) == 1'000);
  CHECK(w.requests_sent() - before < 20);
}

TEST_CASE(
    "after a node crash, clients that move stay listed and the others expire after the grace "
    "period") {
  world w(3);
  constexpr int clients = 1'000;
  std::set<std::string> moving;
  for (int i = 0; i < clients; ++i) {
    w.connect(0, ip_of(i));
    if (i % 2 == 0) moving.insert(ip_of(i));
  }
  REQUIRE(w.run_until([&] { return w.ips(2).size() == clients && w.ips(1).size() == clients; },
                      3 * second));
  expect_always(w, moving);
  const auto pushed = w.changes(1);
  w.kill(0);
  w.run_for(31 * second);
  CHECK(w.ips(1).size() == clients);
  for (const auto& ip : moving) w.connect(1 + ip.size() % 2, ip);
  w.run_for(2 * second);
  // An identical re-registration notifies no subscriber.
  CHECK(w.changes(1) == pushed);
  CHECK(w.run_until([&] { return w.ips(1) == moving && w.ips(2) == moving; }, 35 * second));
}

TEST_CASE("a node that restarts within two seconds does not shorten the others' lists") {
  world w(3);
  w.connect(0, "10.0.0.1");
  w.connect(1, "10.0.0.2");
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2"); }, 3 * second));
  w.kill(0);
  w.run_for(2 * second);
  w.start(0);
  for (int i = 0; i < 300; ++i) {
    w.run_for(second / 10);
    REQUIRE(w.list(1) == "10.0.0.1 10.0.0.2");
    REQUIRE(w.list(2) == "10.0.0.1 10.0.0.2");
  }
  w.connect(2, "10.0.0.1");
  w.run_for(60 * second);
  CHECK(w.all_show("10.0.0.1 10.0.0.2"));
}

TEST_CASE("a stale instance on a dead node does not reappear when its client stops elsewhere") {
  world w(3);
  w.connect(0, "10.0.0.1");
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1"); }, 3 * second));
  w.kill(0);
  w.run_for(second);
  w.connect(1, "10.0.0.1");
  w.run_for(10 * second);
  REQUIRE(w.all_show("10.0.0.1"));
  w.deregister(1, "10.0.0.1");
  CHECK(w.run_until([&] { return w.all_show(""); }, second));
  w.on_step([&] { REQUIRE(w.all_show("")); });
  w.run_for(70 * second);
}

TEST_CASE("a client that moves from one failing node to the next stays listed") {
  world w(3);
  w.connect(0, "10.0.0.1");
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1"); }, 3 * second));
  expect_always(w, {"10.0.0.1"});
  w.kill(0);
  w.run_for(4 * second);
  w.connect(1, "10.0.0.1");
  w.run_for(6 * second);
  w.kill(1);
  w.run_for(31 * second);
  w.connect(2, "10.0.0.1");
  w.run_for(120 * second);
}

TEST_CASE("two nodes with a one-way link failure sync through a third node") {
  world w(3);
  w.run_for(2 * second);
  w.connect(0, "10.0.0.1");
  w.connect(1, "10.0.0.2");
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2"); }, 3 * second));
  expect_always(w, {"10.0.0.1", "10.0.0.2"});
  w.cut(0, 1);
  w.run_for(200 * second);
  w.connect(0, "10.0.0.3");
  w.connect(1, "10.0.0.4");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4"); }, 3 * second));
  w.disconnect(0, "10.0.0.3");
  w.disconnect(1, "10.0.0.4");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2"); }, 3 * second));
}

TEST_CASE("a flapping link changes no list and causes no more traffic than a stable one") {
  const auto bytes = [](bool breaks) {
    world w(2, 60 * second, 200);
    for (int i = 0; i < 500; ++i) w.connect(0, ip_of(i));
    w.run_for(5 * second);
    REQUIRE(w.ips(1).size() == 500);
    const auto before = w.bytes_sent();
    const auto changes = w.changes(1);
    for (int i = 0; i < 90; ++i) {
      if (breaks) w.cut_off(0);
      w.run_for(5 * second);
      w.mend_all();
      w.run_for(5 * second);
    }
    CHECK(w.changes(1) == changes);
    return w.bytes_sent() - before;
  };
  CHECK(bytes(true) < 2 * bytes(false));
}

TEST_CASE("a partitioned node keeps the others' instances three times as long") {
  world w(3);
  w.connect(0, "10.0.0.1");
  w.connect(1, "10.0.0.2");
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2"); }, 3 * second));
  w.cut_off(0);
  w.run_for(65 * second);
  CHECK(w.list(1) == "10.0.0.2");
  CHECK(w.list(0) == "10.0.0.1 10.0.0.2");
  w.run_for(105 * second);
  CHECK(w.list(0) == "10.0.0.1 10.0.0.2");
  w.run_for(20 * second);
  CHECK(w.list(0) == "10.0.0.1");
  w.run_for(400 * second);
  w.mend_all();
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2"); }, 5 * second));
}

TEST_CASE("list timestamps increase when a client moves to a node whose clock is behind") {
  world w(3);
  w.kill(0);
  w.set_clock(0, 300'000);
  w.start(0);
  w.run_for(2 * second);
  w.connect(0, "10.0.0.1");
  w.run_for(second);
  const auto seen = w.shared(0).time_ms();
  w.run_for(100);
  for (std::size_t n = 0; n < w.size(); ++n) CHECK(w.shared(n).time_ms() > seen);
  w.cut_off(2);
  w.run_for(60 * second);
  CHECK(w.shared(2).time_ms() + 100 > w.shared(0).time_ms());
}

TEST_CASE("a suspended node loses neither its clients nor its copies of other nodes' instances") {
  world w(3);
  w.connect(0, "10.0.0.1");
  w.connect(1, "10.0.0.2");
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2"); }, 3 * second));
  expect_always(w, {"10.0.0.1", "10.0.0.2"});
  w.freeze(0);
  w.run_for(50 * second);
  w.go_on(0);
  w.run_for(100 * second);
}

TEST_CASE("an instance that changes thousands of times while a link is down is sent once") {
  world w(2);
  w.run_for(2 * second);
  w.cut_off(0);
  w.run_for(10 * second);
  const auto before = w.bytes_sent();
  for (int i = 0; i < 20'000; ++i) {
    w.connect(0, "10.0.0.1", std::to_string(i));
    if (i % 2 == 0) w.deregister(0, "10.0.0.1");
  }
  w.mend_all();
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=19999"); }, 5 * second));
  CHECK(w.bytes_sent() - before < 10'000);
}

TEST_CASE("the instances of a stopping node are kept for two thirds of the grace period") {
  world w(3);
  for (const auto* ip : {"10.0.0.1", "10.0.0.2", "10.0.0.3"}) w.connect(0, ip);
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1 10.0.0.2 10.0.0.3"); }, 3 * second));
  w.stop_in_order(0);
  w.run_for(second);
  w.deregister(0, "10.0.0.1");
  w.disconnect(0, "10.0.0.2");
  w.disconnect(0, "10.0.0.3");
  w.run_for(10 * second);
  CHECK(w.all_show("10.0.0.2 10.0.0.3"));
  // Registered and then removed at another node: it must not reappear.
  w.connect(1, "10.0.0.2");
  w.run_for(second);
  w.disconnect(1, "10.0.0.2");
  w.run_for(20 * second);
  CHECK(w.all_show("10.0.0.3"));
  w.run_for(15 * second);
  CHECK(w.all_show(""));
}

TEST_CASE("heartbeats sent to any node keep an instance alive") {
  world w(3);
  w.run_for(2 * second);
  naming::host h;
  h.ip = "10.0.0.1";
  h.port = 80;
  h.cluster = "DEFAULT";
  REQUIRE_FALSE(w.own(0).enroll(orders, h));
  REQUIRE(w.run_until([&] { return w.all_show("10.0.0.1"); }, second));
  expect_always(w, {"10.0.0.1"});
  const auto beat = [&](std::size_t n) {
    REQUIRE(w.own(n).beat(orders, "10.0.0.1", 80).outcome == naming::beat_outcome::alive);
    w.run_for(5 * second);
    REQUIRE(w.all_show("10.0.0.1"));
  };
  for (int i = 0; i < 12; ++i) beat(1 + i % 2);
  // Its node crashes, and another one takes it over.
  w.kill(0);
  for (int i = 0; i < 24; ++i) beat(1 + i % 2);
  w.on_step(nullptr);
  SECTION("it deregisters at any node") {
    const auto owner = w.own(1).size() == 1 ? 1 : 2;
    CHECK(w.own(3 - owner).withdraw(orders, "10.0.0.1", 80));
    CHECK(w.run_until([&] { return w.all_show(""); }, second));
  }
  SECTION("it dies") {
    w.run_for(16 * second);
    CHECK(w.all_show("10.0.0.1!"));
    w.run_for(16 * second);
    CHECK(w.all_show(""));
  }
}

TEST_CASE("a deregistration at another node does not wait for the end of the long poll") {
  world w(3);
  w.run_for(2 * second);
  naming::host h;
  h.ip = "10.0.0.1";
  REQUIRE_FALSE(w.own(0).enroll(orders, h));
  w.run_for(100);
  REQUIRE(w.own(1).withdraw(orders, h.ip, h.port));
  CHECK(w.run_until([&] { return w.all_show(""); }, 10));
}

TEST_CASE("a deregistration during a partition ends earlier registrations and spares later ones") {
  world w(3);
  w.enroll(0, "10.0.0.1", "old");
  w.run_for(2 * second);
  w.cut_off(2);
  w.enroll(0, "10.0.0.2", "unseen");
  REQUIRE(w.withdraw(2, "10.0.0.1"));
  REQUIRE(w.withdraw(2, "10.0.0.2"));
  CHECK(w.list(2).empty());
  w.enroll(0, "10.0.0.1", "new");
  w.run_for(20 * second);
  w.mend_all();
  w.run_for(10 * second);
  CHECK(w.all_show("10.0.0.1=new"));
}

TEST_CASE("a deregistration ends a registration that a connection's instance hides") {
  world w(2);
  w.enroll(0, "10.0.0.1", "http");
  w.connect(0, "10.0.0.1", "grpc");
  w.run_for(2 * second);
  REQUIRE(w.withdraw(1, "10.0.0.1"));
  CHECK(w.all_show("10.0.0.1=grpc"));
  w.disconnect(0, "10.0.0.1");
  w.run_for(second);
  CHECK(w.all_show(""));
}

TEST_CASE("a registration supersedes one that its node has seen, although its clock is behind") {
  world w(2);
  w.set_delay(0);
  w.run_for(2 * second);
  for (int i = 0; i < 5'000; ++i) w.enroll(1, "10.0.0.1", "old");  // each takes a microsecond
  REQUIRE(w.catch_up(0));
  w.enroll(0, "10.0.0.1", "new");
  w.run_for(second);
  CHECK(w.all_show("10.0.0.1=new"));
}

TEST_CASE("concurrent catch-ups share their requests, and fetch more than one batch") {
  world w(2);
  w.run_for(2 * second);
  for (int i = 0; i < 1'500; ++i) w.connect(0, ip_of(i));
  const auto before = w.requests_sent();
  int complete = 0;
  for (int i = 0; i < 100; ++i) w.shared(1).catch_up([&](bool is) { complete += is ? 1 : 0; });
  REQUIRE(w.run_until([&] { return complete == 100; }, second));
  CHECK(w.ips(1).size() == 1'500);
  CHECK(w.requests_sent() - before < 10);
}

TEST_CASE("a slow peer fails catch-ups until it counts as down, and delays only the first") {
  world w(3);
  w.run_for(2 * second);
  w.freeze(0);
  CHECK_FALSE(w.catch_up(1));
  const auto began_ms = w.now_ms();
  CHECK_FALSE(w.catch_up(1));
  CHECK(w.now_ms() - began_ms < 10);
  w.run_for(4 * second);
  CHECK(w.catch_up(1));
}

TEST_CASE("an address that two nodes publish is listed once, with the latest registration") {
  world w(3);
  w.connect(0, "10.0.0.1", "old");
  w.run_for(2 * second);
  w.connect(1, "10.0.0.1", "new");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=new"); }, second));
  expect_always(w, {"10.0.0.1"});
  w.disconnect(0, "10.0.0.1");
  w.run_for(second);
  CHECK(w.all_show("10.0.0.1=new"));
}

TEST_CASE("withdrawing a registration reveals an older one that is still active") {
  world w(3);
  w.connect(0, "10.0.0.1", "old");
  w.run_for(2 * second);
  w.connect(1, "10.0.0.1", "new");
  w.run_for(5 * second);
  expect_always(w, {"10.0.0.1"});
  w.disconnect(1, "10.0.0.1");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=old"); }, 3 * second));
}

TEST_CASE("nodes that restart in quick succession list the instances of their previous runs") {
  world w(3);
  w.connect(0, "10.0.0.1");
  w.connect(1, "10.0.0.2");
  w.run_for(20 * second);
  expect_always(w, {"10.0.0.1", "10.0.0.2"});
  const auto down_ms = GENERATE(100, 2'000, 11'000);
  const auto began_ms = w.now_ms();
  for (std::size_t n = 0; n < 3; ++n) {
    w.kill(n);
    w.run_for(down_ms);
    w.start(n);
    REQUIRE(w.run_until([&] { return w.is_ready(n); }, second));
  }
  w.run_for(began_ms + 55 * second - w.now_ms());
  w.on_step(nullptr);
  // Forwarding a copy does not renew its grace period.
  w.run_for(6 * second + down_ms);
  CHECK(w.all_show(""));
}

TEST_CASE("a restarted node does not bring back an instance that has moved and ended") {
  world w(3);
  settle_three(w);
  w.kill(0);
  w.connect(1, "10.0.0.1");
  w.run_for(second);
  w.deregister(1, "10.0.0.1");
  w.run_for(second);
  w.start(0);
  REQUIRE(w.run_until([&] { return w.is_ready(0); }, second));
  CHECK(w.all_show("10.0.0.2 10.0.0.3"));
}

TEST_CASE("a partitioned node loses nothing while its links recover one by one") {
  world w(3);
  settle_three(w);
  w.cut_off(0);
  w.run_for(100 * second);
  w.on_step([&] { REQUIRE(w.list(0) == "10.0.0.1 10.0.0.2 10.0.0.3"); });
  w.mend(0, 1);
  w.mend(1, 0);
  w.run_for(30 * second);
}

TEST_CASE("after a power failure of all nodes no list shrinks, and dead clients expire later") {
  world w(GENERATE(1, 3));
  std::set<std::string> all;
  for (int i = 0; i < 1'800; ++i) w.connect(i % w.size(), *all.insert(ip_of(i)).first);
  w.run_for(3 * second);
  for (std::size_t n = 0; n < w.size(); ++n) w.save(n);
  kill_all(w);
  w.run_for(20 * second);
  expect_always(w, all);
  const auto began_ms = w.now_ms();
  const auto apart_ms = GENERATE(0, 5'000);
  for (std::size_t n = 0; n < w.size(); ++n) {
    w.start(n);
    w.run_for(apart_ms);
  }
  REQUIRE(w.run_until([&] { return w.is_ready(0); }, second));
  w.connect(0, "10.0.0.1");
  w.run_for(began_ms + 59 * second - w.now_ms());
  expect_always(w, {"10.0.0.1"});
  w.run_for(3 * second);
  CHECK(w.all_show("10.0.0.1"));
}

TEST_CASE("after a power failure the newest file wins on all nodes") {
  world w(3);
  settle_three(w);
  w.deregister(0, "10.0.0.1");
  w.connect(0, "10.0.0.4");
  w.run_for(second);
  w.save(GENERATE(0, 1, 2));
  kill_all(w);
  start_all(w);
  w.run_for(3 * second);
  CHECK(w.all_show("10.0.0.2 10.0.0.3 10.0.0.4"));
}

TEST_CASE("repeated restarts do not keep a dead instance") {
  world w(1);
  w.connect(0, "10.0.0.1");
  for (int i = 0; i < 4; ++i) {
    w.run_for(25 * second);
    CHECK(w.list(0).empty() == (i == 3));
    w.save(0);
    w.kill(0);
    w.start(0);
  }
}

TEST_CASE("instances that were saved ten minutes ago are ignored") {
  world w(3);
  settle_three(w);
  kill_all(w);
  w.run_for(600 * second);
  start_all(w);
  w.run_for(3 * second);
  CHECK(w.all_show(""));
}

TEST_CASE("a node that returns after five minutes lists no instance that was removed meanwhile") {
  world w(3);
  settle_three(w);
  w.kill(0);
  w.deregister(1, "10.0.0.2");
  w.run_for(300 * second);
  w.start(0);
  REQUIRE(w.run_until([&] { return w.is_ready(0); }, second));
  w.on_step([&] { REQUIRE(w.all_show("10.0.0.3")); });
  w.run_for(20 * second);
}

TEST_CASE("list timestamps do not decrease after a clock jump or a power failure") {
  world w(3);
  w.kill(0);
  w.set_clock(0, 300'000);
  w.start(0);
  settle_three(w);
  const auto seen = w.shared(0).time_ms();
  w.set_clock(0, -3'600'000);
  w.run_for(second);
  CHECK(w.shared(0).time_ms() > seen);
  kill_all(w);
  w.start(1);
  CHECK(w.shared(1).time_ms() > seen);
}

TEST_CASE("a connection is suspected when another one registers or deregisters its address") {
  world w(3);
  settle_three(w);
  const std::set<std::string> old{"10.0.0.1"};
  CHECK(w.own(0).take_doubted().empty());
  w.connect(1, "10.0.0.1");
  w.run_for(second / 2);
  CHECK(w.own(0).take_doubted() == old);
  w.run_for(10 * second);
  CHECK(w.own(0).take_doubted().empty());
  w.deregister(1, "10.0.0.1");
  w.run_for(second / 2);
  CHECK(w.own(0).take_doubted() == old);
  CHECK(w.own(1).take_doubted().empty());
}

TEST_CASE("a resumed node syncs with its peers before it drops clients that have left") {
  world w(3);
  settle_three(w);
  w.connect(0, "10.0.0.4");
  w.freeze(0);
  w.run_for(20 * second);
  w.connect(1, "10.0.0.1");
  w.run_for(10 * second);
  w.go_on(0);
  w.disconnect(0, "10.0.0.1");
  w.disconnect(0, "10.0.0.4");
  CHECK(w.ips(0).contains("10.0.0.1"));
  expect_always(w, {"10.0.0.1"});
  w.run_for(4 * second);
  CHECK(w.all_show("10.0.0.1 10.0.0.2 10.0.0.3"));
}

TEST_CASE("the first heartbeat takes an instance over from a node that stops or has restarted") {
  world w(3);
  naming::host h;
  h.ip = "10.0.0.1";
  h.port = 80;
  REQUIRE_FALSE(w.own(0).enroll(orders, h));
  w.run_for(2 * second);
  SECTION("stops") {
    w.stop_in_order(0);
  }
  SECTION("has restarted") {
    w.kill(0);
    w.start(0);
  }
  w.run_for(5 * second);
  w.own(1).beat(orders, h.ip, h.port);
  CHECK(w.own(1).size() == 1);
}

TEST_CASE("a redirected client's old instance is removed when it registers at another node") {
  world w(3);
  settle_three(w);
  w.on_step([&] { w.own(0).take_doubted(); });
  w.own(0).leave("10.0.0.1");
  w.connect(1, "10.0.0.1");
  w.run_for(5 * second);
  CHECK(w.own(0).size() == 0);
  CHECK(w.all_show("10.0.0.1 10.0.0.2 10.0.0.3"));
}

TEST_CASE("an instance taken over during a partition stays listed everywhere when it heals") {
  world w(3);
  naming::host h;
  h.ip = "10.0.0.1";
  h.port = 80;
  REQUIRE_FALSE(w.own(1).enroll(orders, h));
  w.run_for(2 * second);
  w.cut_off(2);
  w.run_for(12 * second);
  w.own(2).beat(orders, h.ip, h.port);
  w.mend(1, 2);
  w.mend(2, 1);
  for (int ms = 0; ms < 6'000; ++ms) {
    w.run_for(1);
    w.own(1).beat(orders, h.ip, h.port);
    REQUIRE(w.ips(0).size() == 1);
  }
  CHECK(w.own(1).size() == 0);
}

}  // namespace copies_scenarios_test
