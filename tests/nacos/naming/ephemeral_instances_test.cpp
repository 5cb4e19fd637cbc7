// Ephemeral instances: alive as long as they beat; their limits.
#include "nacos/naming/ephemeral_instances.hpp"

#include <catch2/catch.hpp>

namespace ephemeral_instances_test {

using namespace troupe::naming;
namespace told = troupe::processors::naming;

namespace {

const service_key orders{"public", "g", "orders"};

struct rig {
  std::uint64_t clock_ms = 1'000'000;
  std::shared_ptr<catalogue> shown = std::make_shared<catalogue>();
  ephemeral_instances instances;

  explicit rig(ephemeral_instances::options limits = {})
      : instances(
            shown, [this] { return clock_ms; }, limits) {}

  std::optional<ephemeral_failure> enroll(const std::string& ip, text_map metadata = {},
                                          const service_key& service = orders) {
    host h;
    h.ip = ip;
    h.port = 80;
    h.cluster = "DEFAULT";
    h.metadata = std::move(metadata);
    return instances.enroll(service, h);
  }
  std::optional<ephemeral_failure> publish(const std::string& connection,
                                           const std::vector<std::string>& ips) {
    std::vector<host> all;
    for (const auto& ip : ips) {
      host h;
      h.ip = ip;
      h.port = 80;
      h.cluster = "DEFAULT";
      h.metadata["by"] = connection;
      all.push_back(std::move(h));
    }
    return instances.publish(connection, orders, std::move(all));
  }
  beat_outcome beat(const std::string& ip) { return instances.beat(orders, ip, 80).outcome; }
  /// Seconds pass, each with its check.
  void pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      clock_ms += 1'000;
      instances.check();
    }
  }
  /// "10.0.0.1 healthy, 10.0.0.2 unhealthy"
  [[nodiscard]] std::string hosts() const {
    std::string out;
    const auto s = shown->find(orders);
    if (!s) return "unknown";
    for (const auto& h : s->hosts) {
      out += (out.empty() ? "" : ", ") + h->ip + (h->healthy ? " healthy" : " unhealthy");
    }
    return out;
  }
  [[nodiscard]] host only() const { return *shown->find(orders)->hosts.at(0); }
};

}  // namespace

TEST_CASE("an instance that does not beat turns unhealthy after 15 s and is gone after 30 s") {
  rig r;
  r.enroll("10.0.0.1");
  r.pass(14);
  CHECK(r.hosts() == "10.0.0.1 healthy");
  r.pass(1);
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
  r.pass(14);
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
  r.pass(1);
  CHECK(r.hosts() == "unknown");
  CHECK(r.instances.size() == 0);
}

TEST_CASE("however many are due at once, all are judged") {
  rig r;
  for (int i = 0; i < 1'500; ++i) r.enroll("h" + std::to_string(i));
  r.pass(15);
  CHECK(r.hosts().find(" healthy") == std::string::npos);
  r.pass(15);
  CHECK(r.instances.size() == 0);
}

TEST_CASE("a beat puts off both, and heals") {
  rig r;
  r.enroll("10.0.0.1");
  r.enroll("10.0.0.2");
  for (int i = 0; i < 4; ++i) {
    r.pass(10);
    CHECK(r.beat("10.0.0.1") == beat_outcome::alive);
  }
  CHECK(r.hosts() == "10.0.0.1 healthy");
  r.pass(20);
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
  r.beat("10.0.0.1");
  CHECK(r.hosts() == "10.0.0.1 healthy");
}

TEST_CASE("an instance's own metadata says how long it may be silent") {
  rig r;
  r.enroll("10.0.0.1", {{"preserved.heart.beat.interval", "1000"},
                        {"preserved.heart.beat.timeout", "3000"},
                        {"preserved.ip.delete.timeout", "5000"}});
  r.enroll("10.0.0.2",
           {{"preserved.heart.beat.timeout", "9000"}, {"preserved.ip.delete.timeout", "6000"}});
  CHECK(r.instances.beat(orders, "10.0.0.1", 80).interval_ms == 1'000);
  CHECK_FALSE(r.instances.beat(orders, "10.0.0.2", 80).interval_ms);
  r.pass(3);
  CHECK(r.hosts() == "10.0.0.1 unhealthy, 10.0.0.2 healthy");
  r.pass(2);
  CHECK(r.hosts() == "10.0.0.2 healthy");
  r.pass(1);
  CHECK(r.hosts() == "unknown");
}

TEST_CASE("a timeout near the end of numbers never comes due") {
  rig r;
  const std::string most = "9223372036854775807";
  r.enroll("10.0.0.1",
           {{"preserved.heart.beat.timeout", most}, {"preserved.ip.delete.timeout", most}});
  r.pass(60);
  CHECK(r.hosts() == "10.0.0.1 healthy");
}

TEST_CASE("whom nobody registered has to register before it beats") {
  rig r;
  CHECK(r.beat("10.0.0.1") == beat_outcome::unknown);
  r.enroll("10.0.0.1");
  r.pass(30);
  CHECK(r.beat("10.0.0.1") == beat_outcome::unknown);
  CHECK(r.hosts() == "unknown");
}

TEST_CASE("registering again replaces and counts as a sign of life") {
  rig r;
  r.enroll("10.0.0.1");
  r.pass(20);
  r.enroll("10.0.0.1", {{"a", "1"}});
  CHECK(r.hosts() == "10.0.0.1 healthy");
  CHECK(r.only().metadata == text_map{{"a", "1"}});
  r.pass(14);
  CHECK(r.hosts() == "10.0.0.1 healthy");
  CHECK(r.instances.size() == 1);
}

TEST_CASE("a deregistration removes at once, and says whether there was anything") {
  rig r;
  CHECK_FALSE(r.instances.withdraw(orders, "10.0.0.1", 80));
  r.enroll("10.0.0.1");
  CHECK(r.instances.withdraw(orders, "10.0.0.1", 80));
  CHECK_FALSE(r.instances.withdraw(orders, "10.0.0.1", 80));
  CHECK(r.hosts() == "unknown");
  CHECK(r.instances.size() == 0);
}

TEST_CASE("a node that stood still does not blame the clients for it") {
  rig r;
  r.enroll("10.0.0.1");
  r.clock_ms += 60'000;
  r.instances.check();
  CHECK(r.hosts() == "10.0.0.1 healthy");
  r.pass(9);
  CHECK(r.hosts() == "10.0.0.1 healthy");
  r.pass(1);
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
}

TEST_CASE("a clock that is read late does not turn time back") {
  rig r;
  r.enroll("10.0.0.1");
  r.pass(10);
  r.clock_ms -= 5'000;
  r.beat("10.0.0.1");
  r.clock_ms += 5'000;
  r.pass(14);
  CHECK(r.hosts() == "10.0.0.1 healthy");
  r.pass(1);
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
}

TEST_CASE("a persistent service takes no ephemeral instance and no beats") {
  rig r;
  r.shown->service_put(orders.view(), {});
  CHECK(r.enroll("10.0.0.1") == ephemeral_failure::persistent_service);
  CHECK(r.beat("10.0.0.1") == beat_outcome::persistent_service);
  CHECK(r.instances.size() == 0);
}

TEST_CASE("instances whose service was taken over by a group are let go") {
  rig r;
  r.enroll("10.0.0.1");
  r.enroll("10.0.0.2");
  r.shown->service_put(orders.view(), {});
  CHECK(r.beat("10.0.0.1") == beat_outcome::persistent_service);
  CHECK(r.instances.size() == 1);
  r.pass(30);
  CHECK(r.instances.size() == 0);
  CHECK(r.hosts().empty());
}

TEST_CASE("a beat shows an instance again whose service was taken over for a while") {
  rig r;
  r.enroll("10.0.0.1");
  r.shown->service_put(orders.view(), {});
  r.shown->service_erased(orders.view());
  CHECK(r.hosts() == "unknown");
  CHECK(r.beat("10.0.0.1") == beat_outcome::alive);
  CHECK(r.hosts() == "10.0.0.1 healthy");
}

TEST_CASE("an overlay may change how long an instance may be silent") {
  rig r;
  r.enroll("10.0.0.1");
  r.shown->overlay_put(orders.view(), "10.0.0.1:80:DEFAULT",
                       {{}, {}, {{"preserved.heart.beat.timeout", "3000"}}});
  r.beat("10.0.0.1");
  r.pass(3);
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
}

TEST_CASE("a node holds so many ephemeral instances and not one more") {
  ephemeral_instances::options limits;
  limits.instances_max = 2;
  rig r(limits);
  CHECK_FALSE(r.enroll("10.0.0.1"));
  CHECK_FALSE(r.enroll("10.0.0.2"));
  CHECK(r.enroll("10.0.0.3") == ephemeral_failure::too_many_on_node);
  CHECK_FALSE(r.enroll("10.0.0.1", {{"a", "1"}}));
  r.instances.withdraw(orders, "10.0.0.1", 80);
  CHECK_FALSE(r.enroll("10.0.0.3"));
}

TEST_CASE("a service holds so many ephemeral instances and not one more") {
  rig r;
  for (std::size_t i = 0; i < told::instances_per_service_max; ++i) {
    REQUIRE_FALSE(r.enroll("h" + std::to_string(i)));
  }
  CHECK(r.enroll("more") == ephemeral_failure::too_many_in_service);
  CHECK(r.instances.size() == told::instances_per_service_max);
  CHECK_FALSE(r.enroll("more", {}, {"public", "g", "other"}));
}

TEST_CASE("what a connection publishes needs no beats, is replaced as a whole, and goes with it") {
  rig r;
  CHECK_FALSE(r.publish("a", {"10.0.0.1", "10.0.0.2"}));
  r.pass(100);
  CHECK(r.hosts() == "10.0.0.1 healthy, 10.0.0.2 healthy");
  CHECK_FALSE(r.publish("a", {"10.0.0.2", "10.0.0.3"}));
  CHECK(r.hosts() == "10.0.0.2 healthy, 10.0.0.3 healthy");
  CHECK_FALSE(r.instances.withdraw(orders, "10.0.0.2", 80));  // not by who does not own it
  CHECK_FALSE(r.instances.end("a"));
  CHECK(r.hosts() == "unknown");
  CHECK(r.instances.size() == 0);
}

TEST_CASE("an ended connection's instances are taken away in portions") {
  rig r;
  std::vector<std::string> many;
  for (int i = 0; i < 1'000; ++i) many.push_back("h" + std::to_string(i));
  r.publish("a", many);
  CHECK(r.instances.end("a"));
  CHECK_FALSE(r.instances.end("a"));
  CHECK(r.instances.size() == 0);
}

TEST_CASE("an address that several publish is shown once, as the latest says, until none is left") {
  rig r;
  r.publish("a", {"10.0.0.1"});
  r.publish("b", {"10.0.0.1"});
  CHECK(r.only().metadata.at("by") == "b");
  r.instances.end("b");
  CHECK(r.only().metadata.at("by") == "a");
  r.enroll("10.0.0.1", {{"by", "beats"}});
  CHECK(r.only().metadata.at("by") == "beats");
  r.pass(15);  // it has missed its beats, and the connection stands
  CHECK(r.hosts() == "10.0.0.1 healthy");
  CHECK(r.only().metadata.at("by") == "a");
  r.instances.end("a");
  CHECK(r.hosts() == "10.0.0.1 unhealthy");
  r.pass(15);
  CHECK(r.hosts() == "unknown");
}

TEST_CASE("a publication beyond a limit changes nothing") {
  ephemeral_instances::options limits;
  limits.instances_max = 2;
  rig r(limits);
  r.publish("a", {"10.0.0.1"});
  CHECK(r.publish("a", {"10.0.0.2", "10.0.0.3"}) == ephemeral_failure::too_many_on_node);
  CHECK(r.hosts() == "10.0.0.1 healthy");
}

}  // namespace ephemeral_instances_test
