// What happens to clusters and clients, and what the lists of ephemeral instances show meanwhile.
#include <catch2/catch.hpp>

#include "tests/nacos/copies/world.hpp"

namespace copies_stories_test {

using namespace copies_world;

namespace {

/// No node that answers clients ever shows less than `wanted`.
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

/// Three nodes with a client each, which all of them show and have saved.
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

TEST_CASE("a registration is shown on every node within a second, and so is its end") {
  world w(3);
  w.run_for(2 * second);
  w.connect(0, "10.0.0.1", "one");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=one"); }, second / 2));
  w.connect(0, "10.0.0.1", "two");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=two"); }, second / 2));
  w.disconnect(0, "10.0.0.1");
  CHECK(w.run_until([&] { return w.all_show(""); }, second / 2));
}

TEST_CASE(
    "a node that dies takes nothing along whose client moves, and after the grace what died") {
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
  // Registered anew with the same words: nobody has to hear of it.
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

TEST_CASE("what a client left on a dead node does not rise again when it stops elsewhere") {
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

TEST_CASE("a client that moves from one dying node to the next is never gone") {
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

TEST_CASE("two nodes that do not hear each other in one direction share their lists by a third") {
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

TEST_CASE("a link that breaks again and again changes no list and costs no more than a calm one") {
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

TEST_CASE("a node that is cut off keeps the others' instances three times as long") {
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

TEST_CASE("the time of lists rises when a client comes to a node whose clock is behind") {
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

TEST_CASE("a node that stands still loses neither its clients nor the copies of the others") {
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

TEST_CASE("what changes thousands of times while a link is down is told once") {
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

TEST_CASE("what a leaving node's clients had stays for two thirds of the grace") {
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
  // Registered elsewhere, and gone from there: it must not rise again.
  w.connect(1, "10.0.0.2");
  w.run_for(second);
  w.disconnect(1, "10.0.0.2");
  w.run_for(20 * second);
  CHECK(w.all_show("10.0.0.3"));
  w.run_for(15 * second);
  CHECK(w.all_show(""));
}

TEST_CASE("clients that beat at other nodes than the one they registered at stay") {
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
  // Its node dies: another one takes care of it.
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

TEST_CASE("an address that two nodes publish is shown once, as it was registered last") {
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

TEST_CASE("a publication that is withdrawn uncovers an older one that still stands") {
  world w(3);
  w.connect(0, "10.0.0.1", "old");
  w.run_for(2 * second);
  w.connect(1, "10.0.0.1", "new");
  w.run_for(5 * second);
  expect_always(w, {"10.0.0.1"});
  w.disconnect(1, "10.0.0.1");
  CHECK(w.run_until([&] { return w.all_show("10.0.0.1=old"); }, 3 * second));
}

TEST_CASE("nodes that restart one right after the other show what their last runs had") {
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
  // Handing a copy on does not renew its grace.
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

TEST_CASE("a node that was cut off loses nothing while its links come back one by one") {
  world w(3);
  settle_three(w);
  w.cut_off(0);
  w.run_for(100 * second);
  w.on_step([&] { REQUIRE(w.list(0) == "10.0.0.1 10.0.0.2 10.0.0.3"); });
  w.mend(0, 1);
  w.mend(1, 0);
  w.run_for(30 * second);
}

TEST_CASE(
    "after a power failure of all nodes no list is shorter, and the dead go after the grace") {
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

TEST_CASE("after a power failure the newest file counts on all nodes") {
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

TEST_CASE("restart after restart does not keep a dead instance") {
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

TEST_CASE("instances that were saved ten minutes ago do not count") {
  world w(3);
  settle_three(w);
  kill_all(w);
  w.run_for(600 * second);
  start_all(w);
  w.run_for(3 * second);
  CHECK(w.all_show(""));
}

TEST_CASE("a node that comes back after five minutes shows nothing that went meanwhile") {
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

TEST_CASE("the time of lists goes back neither when a clock jumps nor over a power failure") {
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

TEST_CASE("a connection is doubted when another one registers its address or gives it up") {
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

TEST_CASE("a node that stood still hears the others before it drops the clients that have left") {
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

TEST_CASE("the first beat takes an instance over from a node that stops or has restarted") {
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

TEST_CASE("what a client that was sent away has left goes when it registers at another node") {
  world w(3);
  settle_three(w);
  w.on_step([&] { w.own(0).take_doubted(); });
  w.own(0).leave("10.0.0.1");
  w.connect(1, "10.0.0.1");
  w.run_for(5 * second);
  CHECK(w.own(0).size() == 0);
  CHECK(w.all_show("10.0.0.1 10.0.0.2 10.0.0.3"));
}

TEST_CASE("an instance that was taken over in a partition is missed nowhere when that ends") {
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

}  // namespace copies_stories_test
