// What a leader decides from the replicas' replies when an operator sets an actor aside.
#include "groups/replicas/set_aside.hpp"

#include <catch2/catch.hpp>

namespace set_aside_test {
namespace {

using namespace troupe;
using codec::control_kind;
using codec::halt_outcome;
using codec::halt_reply;

halt_reply halted_in(const char* actor) {
  return {halt_outcome::halted, {actor, "add"}};
}

/// For entry 7 of term 2. Node 1 leads.
groups::halt_round round_of(std::uint64_t term,
                            const std::vector<std::optional<halt_reply>>& replies) {
  groups::halt_round round{
      {control_kind::set_aside, 7, raft::term{2}}, raft::node_id{1}, raft::term{term}};
  for (const auto& reply : replies) round.replies[raft::node_id{round.replies.size() + 1}] = reply;
  return round;
}

}  // namespace

TEST_CASE("each actor in which a replica has halted is set aside") {
  const auto decided =
      groups::decide_set_aside(round_of(3, {halted_in("t/a"), halted_in("t/b"), halted_in("t/a")}));
  REQUIRE(decided);
  CHECK(decided->kind == control_kind::set_aside);
  CHECK(decided->handlers == std::vector<codec::handler_name>{{"t/a", "add"}, {"t/b", "add"}});
}

TEST_CASE("an entry that a replica has applied is never undone, not even by force") {
  auto round = round_of(2, {halted_in("t/a"), halt_reply{halt_outcome::applied}, std::nullopt});
  round.wanted.is_forced = GENERATE(true, false);
  CHECK(groups::decide_set_aside(round).value().kind == control_kind::rebuild);
  round.replies[raft::node_id{2}] = halt_reply{halt_outcome::applied_but_faulty};
  CHECK_FALSE(groups::decide_set_aside(round));
}

TEST_CASE("a member that has not halted prevents the decision only if it may have led") {
  const auto unsure = GENERATE(std::optional<halt_reply>{}, std::optional(halt_reply{}));
  CHECK(groups::decide_set_aside(round_of(2, {halted_in("t/a"), unsure})));
  CHECK_FALSE(groups::decide_set_aside(round_of(2, {unsure, halted_in("t/a")})));
  auto later = round_of(3, {halted_in("t/a"), unsure});
  CHECK_FALSE(groups::decide_set_aside(later));
  later.wanted.is_forced = true;
  CHECK(groups::decide_set_aside(later));
}

TEST_CASE("nothing is set aside unless a replica has halted in a handler") {
  CHECK_FALSE(groups::decide_set_aside(round_of(2, {halt_reply{halt_outcome::applied}})));
  CHECK_FALSE(groups::decide_set_aside(round_of(2, {halt_reply{halt_outcome::halted}})));
}

TEST_CASE("a skip needs no handler, and otherwise has the checks of a set-aside") {
  auto round = round_of(3, {halt_reply{halt_outcome::halted}, std::nullopt});
  round.wanted.kind = control_kind::skip;
  CHECK_FALSE(groups::decide_set_aside(round));
  round.wanted.is_forced = true;
  CHECK(groups::decide_set_aside(round).value().kind == control_kind::skip);
  round.replies[raft::node_id{2}] = halt_reply{halt_outcome::applied};
  CHECK(groups::decide_set_aside(round).value().kind == control_kind::rebuild);
}

TEST_CASE("a command that has run out of memory is skipped only if every member has halted") {
  const auto unsure = GENERATE(std::optional<halt_reply>{}, std::optional(halt_reply{}));
  auto round = round_of(2, {halt_reply{halt_outcome::halted}, unsure});
  round.wanted.kind = control_kind::skip;
  round.is_held = true;
  CHECK_FALSE(groups::decide_set_aside(round));
  round.wanted.is_forced = true;
  CHECK(groups::decide_set_aside(round).value().kind == control_kind::skip);
}

}  // namespace set_aside_test
