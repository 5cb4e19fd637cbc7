// When a leader proposes a higher feature level.
#include "groups/member/level_agreement.hpp"

#include <catch2/catch.hpp>

namespace level_agreement_test {

using namespace troupe;
using namespace std::chrono_literals;
using codec::group_level;
using raft::term;

TEST_CASE("a leader proposes the common level once per term until the group reaches it") {
  groups::level_agreement level;
  const auto all = [] { return group_level::level_1; };
  const groups::level_agreement::time_point start{};
  CHECK(level.wanted(term{1}, start, all) == group_level::level_1);
  level.proposed(term{1});
  CHECK_FALSE(level.wanted(term{1}, start + 1h, all));
  CHECK(level.wanted(term{2}, start + 1h, all) == group_level::level_1);
  level.agreed(group_level::level_1);
  CHECK_FALSE(level.wanted(term{3}, start + 2h, all));
}

TEST_CASE("a leader raises the level a second time in the same term") {
  groups::level_agreement level;
  const auto all = [] { return group_level::level_2; };
  level.proposed(term{1});
  level.agreed(group_level::level_1);
  CHECK(level.wanted(term{1}, {}, all) == group_level::level_2);
}

TEST_CASE("a lower common level is rechecked once a second, and when a node connects") {
  groups::level_agreement level;
  int looked = 0;
  const auto held_back = [&] {
    ++looked;
    return group_level::level_0;
  };
  const groups::level_agreement::time_point start{};
  for (auto now = start; now < start + 3s; now += 1ms) {
    CHECK_FALSE(level.wanted(term{1}, now, held_back));
  }
  CHECK(looked == 3);
  level.look_soon();
  CHECK_FALSE(level.wanted(term{1}, start + 2999ms, held_back));
  CHECK(looked == 4);
}

}  // namespace level_agreement_test
