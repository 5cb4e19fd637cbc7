// Which saved states agree about their channels, and how a broken channel is repaired.
#include "actors/channels/channel_check.hpp"

#include <catch2/catch.hpp>

#include "tests/actors/channel_rig.hpp"

namespace channel_check_test {

using namespace troupe;
using fault = actors::broken_channel::fault;
using testing::channel_rig;

namespace {

actors::saved_channels save(channel_rig& group) {
  return actors::read_saved_channels(group.name, group.tenant, *group.own());
}

std::vector<fault> faults_of(const std::vector<actors::saved_channels>& saved) {
  std::vector<fault> all;
  for (const auto& one : actors::check_channels(saved)) all.push_back(one.what);
  return all;
}

}  // namespace

TEST_CASE("saved states agree unless one is from before a step of the other", "[channels]") {
  channel_rig a("a", 1);
  channel_rig b("b", 2);
  const auto a_before = save(a);
  const auto b_before = save(b);
  a.apply("b<x");
  const auto a_sent = save(a);
  a.deliver(b);

  CHECK(faults_of({a_sent, b_before}).empty());
  CHECK(faults_of({a_sent, save(b)}).empty());
  CHECK(faults_of({save(a), save(b)}).empty());
  CHECK(faults_of({a_before, save(b)}) == std::vector{fault::never_sent});
  CHECK(faults_of({save(a), b_before}) == std::vector{fault::lost});
  CHECK(faults_of({save(a)}).empty());
  CHECK(faults_of({save(b)}).empty());
}

TEST_CASE("the rows of an earlier tenant of a name break no channel", "[channels]") {
  channel_rig a("a", 1);
  channel_rig b("b", 2);
  channel_rig next_a("a", 3);
  channel_rig next_b("b", 4);
  a.apply("b<x");
  a.deliver(b);
  CHECK(faults_of({save(next_a), save(b)}).empty());
  CHECK(faults_of({save(a), save(next_b)}).empty());
  a.apply("b<y");
  a.bind(next_b);
  CHECK(faults_of({save(a), save(next_b)}).empty());
}

TEST_CASE("a repair fixes a channel after either end was rolled back", "[channels]") {
  channel_rig a("a", 1);
  channel_rig b("b", 2);
  auto& lost = GENERATE(true, false) ? a : b;
  if (GENERATE(true, false)) {
    a.apply("b<first");
    a.deliver(b);
  }
  const auto earlier = lost.own_keys();
  a.apply("b<second");
  a.deliver(b);
  lost.roll_back_to(earlier);

  const auto broken = actors::check_channels(std::vector{save(a), save(b)});
  REQUIRE(broken.size() == 1);
  CHECK(broken[0].repaired_group() == lost.name);
  lost.run(codec::decode_channel_command(broken[0].repair).value());
  CHECK(faults_of({save(a), save(b)}).empty());

  b.got.clear();
  a.apply("b<third");
  a.deliver(b);
  CHECK(b.got == std::vector<std::string>{"a: third"});
  CHECK(b.summary().gaps == (&lost == &b ? 1 : 0));
}

}  // namespace channel_check_test
