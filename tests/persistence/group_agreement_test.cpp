// A group's feature level and cluster ID, stored beside its data.
#include "persistence/group_agreement.hpp"

#include <catch2/catch.hpp>

#include "persistence/memory_state.hpp"

namespace group_agreement_test {

using namespace troupe;
using codec::agreement;
using codec::group_level;

namespace {

void apply(persistence::memory_state& data, const agreement& on) {
  const auto write = data.begin();
  persistence::agree(write->own(), on);
  const auto index = next(data.applied());
  REQUIRE(write->commit({index, raft::term{1}, std::nullopt}).ok());
}

}  // namespace

TEST_CASE("a group starts at the first level, and its level never decreases") {
  persistence::memory_state data;
  CHECK(persistence::agreement_of(*data.own_view()) == agreement{});
  apply(data, {group_level::level_1, 0});
  apply(data, {group_level::level_0, 7});
  CHECK(persistence::agreement_of(*data.own_view()) == agreement{group_level::level_1, 7});
  CHECK(data.keys().empty());  // invisible to the processor
}

TEST_CASE("of two cluster IDs the one applied first is permanent") {
  persistence::memory_state data;
  apply(data, {group_level::level_1, 7});
  apply(data, {group_level::level_1, 8});
  CHECK(persistence::agreement_of(*data.own_view()).lineage == 7);
}

}  // namespace group_agreement_test
