// Which commands a leader accepts under a quota.
#include "groups/member/quota_rule.hpp"

#include <catch2/catch.hpp>
#include <deque>

namespace troupe::groups::quota_rule_test {
namespace {

using namespace std::chrono_literals;
using decision = quota_rule::decision;
using quality = persistence::size_reading::quality;

/// A leader whose log has one entry for each accepted command.
struct leader {
  explicit leader(const quota& given) : limits(given) {}

  decision offer(const quota_rule::command& next, std::uint64_t growth = 0) {
    rule.begin_round(limits, size, size.applied + unapplied.size(), now);
    const auto made = rule.decide(next);
    rule.record(next, made);
    if (made == decision::accept) unapplied.push_back(growth);
    return made;
  }
  void apply_one() {
    size.bytes += unapplied.front();
    size.grown_bytes += unapplied.front();
    size.applied = next(size.applied);
    unapplied.pop_front();
  }
  /// The bytes that a client gets accepted if it pauses after each rejection.
  std::uint64_t flood(std::uint64_t bytes, std::chrono::milliseconds pause,
                      std::chrono::seconds duration) {
    std::uint64_t accepted = 0;
    for (const auto end = now + duration; now < end; now += pause) {
      while (offer({bytes}) == decision::accept) accepted += bytes;
    }
    return accepted;
  }

  quota limits;
  quota_rule rule;
  persistence::size_reading size{.is = quality::exact};
  std::deque<std::uint64_t> unapplied;  ///< the growth of each
  quota_rule::time_point now = quota_rule::time_point{} + 1h;
};

}  // namespace

TEST_CASE("a flood stays within 10% of the rate, also if it pauses a second after a rejection") {
  const auto pause = GENERATE(1ms, 100ms, 1000ms);
  leader l({.write_rate_max = 100'000});
  const auto accepted = l.flood(1'000, pause, 10s);
  CHECK(accepted >= 900'000);
  CHECK(accepted <= 1'100'000);
  CHECK(l.rule.write_rate(l.now) == Approx(100'000).epsilon(0.1));
  CHECK(l.rule.write_rate(l.now + 2s) == 0);
}

TEST_CASE("an idle time gives a short flood no advantage") {
  leader l({.write_rate_max = 100'000});
  REQUIRE(l.offer({1}) == decision::accept);
  l.now += 1h;
  CHECK(l.flood(1'000, 1ms, 3s) <= 330'000);
}

TEST_CASE("a command larger than a second's allowance passes, and is paid for afterwards") {
  leader l({.write_rate_max = 1'000});
  CHECK(l.offer({10'000}) == decision::accept);
  l.now += 9s;
  CHECK(l.offer({1}) == decision::reject_rate);
  CHECK(l.rule.time_to_wait() == 750ms);
  l.now += 1s;
  CHECK(l.offer({10'000}) == decision::accept);
}

TEST_CASE("a group ends at most one command above its size, however many are in flight") {
  const auto growth = GENERATE(as<std::uint64_t>(), 100, 1'000, 70'000);
  leader l({.size_max = 1'000'000});
  std::size_t in_flight_max = 0;
  for (auto made = decision::accept; made != decision::reject_size;) {
    made = l.offer({1'000}, growth);
    in_flight_max = std::max(in_flight_max, l.unapplied.size());
    if (made == decision::wait) l.apply_one();
  }
  CHECK(l.unapplied.empty());
  CHECK(l.size.bytes >= 1'000'000);
  CHECK(l.size.bytes < 1'000'000 + growth);
  CHECK(in_flight_max > 10);

  l.size.bytes = 999'999;
  CHECK(l.offer({1'000}) == decision::accept);
}

TEST_CASE("commands that write far more than the earlier ones get no large burst") {
  leader l({.size_max = 10'000'000});
  for (int i = 0; i < 10; ++i) {
    REQUIRE(l.offer({30}, 30) == decision::accept);
    l.apply_one();
  }
  for (auto made = decision::accept; made != decision::reject_size;) {
    made = l.offer({30}, 1'000'000);
    if (made == decision::wait) l.apply_one();
  }
  CHECK(l.unapplied.empty());
  CHECK(l.size.bytes < 11'000'000);
}

TEST_CASE("commands that claim to free space, but add data, pass only once a second") {
  leader l({.size_max = 1'000});
  l.size.bytes = 1'000'000;
  const auto excuse = [&l](std::uint64_t growth) {
    REQUIRE(l.offer({1}) == decision::reject_size);
    if (!l.rule.may_excuse()) return false;
    l.rule.excuse({1});
    l.unapplied.push_back(growth);
    l.apply_one();
    return true;
  };
  CHECK(excuse(8));
  CHECK(excuse(1'000'000));
  CHECK_FALSE(excuse(0));
  l.now += 1s;
  CHECK(excuse(0));
  l.size.bytes = 900'000;
  CHECK(excuse(0));
}

TEST_CASE("overwriting just below the size is delayed, but never rejected") {
  leader l({.size_max = 1'000});
  l.size.bytes = 999;
  for (int i = 0; i < 100; ++i) {
    REQUIRE(l.offer({500}) == decision::accept);
    REQUIRE(l.offer({500}) == decision::wait);
    l.apply_one();
  }
}

TEST_CASE("a new leader waits for the entries that it has inherited") {
  leader l({.size_max = 1'000});
  l.unapplied = {600, 600};
  CHECK(l.offer({1}) == decision::wait);
  l.apply_one();
  CHECK(l.offer({1}) == decision::wait);
  l.apply_one();
  CHECK(l.offer({1}) == decision::reject_size);
}

TEST_CASE("commands wait a second for the count, and then go by the part that is counted") {
  leader l({.size_max = 1'000});
  l.size.is = quality::at_least;
  CHECK(l.offer({1}) == decision::wait);
  l.now += 1s;
  CHECK(l.offer({1}) == decision::accept);
  l.size.bytes = 1'000;
  CHECK(l.offer({1}) == decision::reject_size);
}

TEST_CASE("a session's command after a rejected one keeps the allowance for its next attempt") {
  const auto in_session = [](std::uint64_t sequence, std::uint64_t acked) {
    return quota_rule::command{
        1'000, codec::session_header{7, sequence, acked, 0, codec::session_in_order}};
  };
  leader l({.write_rate_max = 1'000});
  REQUIRE(l.offer(in_session(1, 1)) == decision::accept);
  REQUIRE(l.offer(in_session(2, 1)) == decision::reject_rate);
  l.now += 1s;
  CHECK(l.offer(in_session(3, 1)) == decision::reject_order);
  CHECK(l.offer(in_session(4, 2)) == decision::reject_order);
  CHECK(l.offer(in_session(3, 3)) == decision::accept);
  l.now += 1s;
  CHECK(l.offer(in_session(4, 3)) == decision::accept);
}

}  // namespace troupe::groups::quota_rule_test
