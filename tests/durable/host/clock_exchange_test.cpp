// The #clock request between nodes: its name and its bytes must not change between releases.
#include "groups/time/clock_exchange.hpp"

#include <atomic>

#include "actors/system_clock.hpp"
#include "tests/node/cluster_fixture.hpp"

namespace clock_exchange_test {

using namespace troupe;
using raft::node_id;

TEST_CASE("any node responds to an empty #clock request with its milliseconds in decimal") {
  testing::cluster c(1, {});
  auto& nodes = *c.at(1).inside().others;
  std::string text;
  nodes.answer("#clock", {}, [&text](const result& r) {
    if (r) text = r->data.view();
  });
  REQUIRE_THAT(text, Catch::Matches("[0-9]{13}"));
  constexpr std::uint64_t day_ms = 86'400'000;
  CHECK(std::stoull(text) / day_ms + 1 >= system_now_ms() / day_ms);
  CHECK(std::stoull(text) / day_ms <= system_now_ms() / day_ms + 1);
}

TEST_CASE("a node samples a voter with an empty #clock request, and reads decimal milliseconds") {
  std::atomic<bool> had_payload = false;
  testing::cluster c(2, {});
  c.at(2).inside().others->serve("#clock", [&](const raft::bytes& request, const completion& done) {
    if (request.size() != 0) had_payload = true;
    done(response{raft::bytes(std::string("1700000000000")), {}, {}});
  });
  // Node 2 is the only voter, so the reading is its sample.
  const auto samples = std::make_shared<groups::clock_samples>();
  groups::voter_clocks clocks(node_id{1}, samples);
  clocks.set_voters({node_id{2}});
  std::uint64_t time_ms = 0;
  // As in a running node, a request without a link or with a slow response gives no sample.
  REQUIRE(testing::eventually([&] {
    groups::sample_clocks(*c.at(1).inside().others, samples);
    time_ms = clocks.read(groups::read_local_time(), 0).time_ms;
    return time_ms != 0;
  }));
  CHECK_FALSE(had_payload);
  constexpr std::uint64_t sent_ms = 1'700'000'000'000;
  CHECK(time_ms >= sent_ms);
  CHECK(time_ms <=
        sent_ms + groups::clock_samples::round_trip_ms_max / 2 + groups::clock_samples::age_ms_max);
}

TEST_CASE("a node that has cluster time gives it to a node that has none") {
  testing::cluster c(2, {});
  constexpr std::uint64_t known_ms = 1'700'000'000'000;
  const auto now = groups::read_local_time();
  const auto of_second = std::make_shared<groups::clock_samples>();
  groups::voter_clocks agreed(node_id{2}, of_second);
  agreed.set_voters({node_id{2}, node_id{3}, node_id{4}});
  for (const auto peer : {3U, 4U}) {
    of_second->add(node_id{peer}, known_ms, now.monotonic_ms, now.monotonic_ms);
  }
  REQUIRE(agreed.read(now, 0).time_ms == known_ms);
  groups::share_cluster_time(*c.at(2).inside().others, of_second);
  // Two clocks of three that disagree give no time by themselves.
  const auto samples = std::make_shared<groups::clock_samples>();
  groups::voter_clocks clocks(node_id{1}, samples);
  clocks.set_voters({node_id{2}, node_id{3}, node_id{4}});
  std::uint64_t time_ms = 0;
  REQUIRE(testing::eventually([&] {
    groups::sample_clocks(*c.at(1).inside().others, samples);
    const auto at = groups::read_local_time();
    samples->add(node_id{3}, known_ms / 2, at.monotonic_ms, at.monotonic_ms);
    time_ms = clocks.read(at, 0).time_ms;
    return time_ms != 0;
  }));
  CHECK(time_ms / 3'600'000 == known_ms / 3'600'000);
}

}  // namespace clock_exchange_test
