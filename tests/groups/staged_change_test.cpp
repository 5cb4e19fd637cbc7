#include "groups/member/staged_change.hpp"

#include <catch2/catch.hpp>

namespace staged_change_test {

using namespace troupe;
using codec::wanted_change;
using groups::staged;
using raft::change_kind;
using raft::node_id;

namespace {

constexpr node_id fourth{4};
using changes = std::vector<wanted_change>;
using nodes = std::vector<node_id>;

codec::membership_request asked(changes wanted) {
  return {raft::joint_transition::automatic, std::move(wanted)};
}

const raft::configuration three = raft::make_configuration({node_id{1}, node_id{2}, node_id{3}});
const raft::configuration three_and_learner =
    raft::make_configuration({node_id{1}, node_id{2}, node_id{3}}, {fourth});

}  // namespace

TEST_CASE("a new voter starts as a learner and is promoted later") {
  const auto s = staged(asked({{change_kind::add_voter, fourth, "h:4"}}), three, {});
  CHECK(s.first.changes == changes{{change_kind::add_learner, fourth, "h:4"}});
  CHECK(s.to_vote == nodes{fourth});
  CHECK_FALSE(s.is_unfinished);
  SECTION("repeating the request changes nothing") {
    const auto again =
        staged(asked({{change_kind::add_voter, fourth, "h:4"}}), three_and_learner, s.to_vote);
    CHECK(again.first.changes == changes{{change_kind::update, fourth, "h:4"}});
    CHECK(again.to_vote == nodes{fourth});
  }
  SECTION("unless it is removed or explicitly made a learner") {
    for (const auto kind : {change_kind::remove, change_kind::add_learner}) {
      CHECK(staged(asked({{kind, fourth, ""}}), three_and_learner, s.to_vote).to_vote.empty());
    }
  }
  SECTION("whatever else is changed meanwhile") {
    const auto other =
        staged(asked({{change_kind::remove, node_id{1}, ""}}), three_and_learner, s.to_vote);
    CHECK(other.first.changes == changes{{change_kind::remove, node_id{1}, ""}});
    CHECK(other.to_vote == nodes{fourth});
  }
}

TEST_CASE("promoting a learner or re-adding a voter is not staged") {
  const auto promotion = asked({{change_kind::add_voter, fourth, ""}});
  CHECK(staged(promotion, three_and_learner, {}).first == promotion);
  const auto known = asked({{change_kind::add_voter, node_id{2}, "h:2"}});
  CHECK(staged(known, three, {}).first == known);
}

TEST_CASE("voters are replaced once the new ones have the log") {
  const auto exchange =
      asked({{change_kind::add_voter, fourth, "h:4"}, {change_kind::remove, node_id{1}, ""}});
  const auto s = staged(exchange, three, {});
  CHECK(s.first.changes == changes{{change_kind::add_learner, fourth, "h:4"}});
  CHECK(s.is_unfinished);
  const auto then = staged(exchange, three_and_learner, s.to_vote);
  CHECK(then.first == exchange);
  CHECK_FALSE(then.is_unfinished);
  SECTION("also if their promotion was already scheduled") {
    const auto at_once = staged(exchange, three_and_learner, {fourth});
    CHECK(at_once.first == exchange);
    CHECK(at_once.to_vote.empty());
  }
}

}  // namespace staged_change_test
