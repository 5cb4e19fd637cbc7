#include "groups/peers/standing.hpp"

#include <catch2/catch.hpp>

namespace standing_test {

using namespace troupe::groups;
using troupe::raft::configuration;
using troupe::raft::make_configuration;
using troupe::raft::node_id;

namespace {

constexpr node_id self{2};

configuration voters(std::initializer_list<std::uint64_t> ids) {
  std::vector<node_id> all;
  for (const auto id : ids) all.emplace_back(id);
  return make_configuration(std::move(all));
}

/// The same rejection from each of these nodes.
std::map<node_id, rejection_reason> say(rejection_reason what,
                                        std::initializer_list<std::uint64_t> nodes) {
  std::map<node_id, rejection_reason> said;
  for (const auto id : nodes) said.emplace(id, what);
  return said;
}

}  // namespace

TEST_CASE("one node with a stale record neither stops a member nor removes it") {
  const auto five = voters({1, 2, 3, 4, 5});
  for (const auto what : {rejection_reason::not_member, rejection_reason::lost_data}) {
    auto said = say(what, {5});
    CHECK(standing_of(self, five, said) == standing::belongs);
    said[node_id{4}] = what;
    CHECK(standing_of(self, five, said) == standing::belongs);
    said[node_id{1}] = said[node_id{3}] = rejection_reason::other;
    CHECK(standing_of(self, five, said) == standing::belongs);
  }
}

TEST_CASE("a rejection by a majority of the other voters decides") {
  CHECK(standing_of(self, voters({1, 2, 3, 4, 5}), say(rejection_reason::lost_data, {1, 4, 5})) ==
        standing::lost_its_data);
  CHECK(standing_of(self, voters({1, 2, 3}), say(rejection_reason::not_member, {1, 3})) ==
        standing::removed);
  CHECK(standing_of(self, voters({1, 2}), say(rejection_reason::lost_data, {1})) ==
        standing::lost_its_data);
  SECTION("learners and non-members do not count") {
    const auto peers = make_configuration({node_id{1}, self, node_id{3}}, {node_id{4}});
    CHECK(standing_of(self, peers, say(rejection_reason::not_member, {1, 4, 9})) ==
          standing::belongs);
  }
  SECTION("a joint configuration needs both majorities") {
    auto joint = voters({2, 6, 7});
    joint.outgoing = {node_id{1}, self, node_id{3}};
    CHECK(standing_of(self, joint, say(rejection_reason::not_member, {1, 3})) == standing::belongs);
    CHECK(standing_of(self, joint, say(rejection_reason::not_member, {1, 3, 6, 7})) ==
          standing::removed);
  }
}

TEST_CASE("a member missing from its newest configuration is removed, whatever others report") {
  CHECK(standing_of(self, voters({1, 3}), say(rejection_reason::other, {1, 3})) ==
        standing::removed);
}

TEST_CASE("a node that was not added yet waits, and is unaffected by rejections") {
  for (const auto what : {rejection_reason::not_member, rejection_reason::lost_data}) {
    CHECK(standing_of(self, {}, say(what, {1, 3})) == standing::waits);
  }
}

TEST_CASE("a sole member ignores rejections") {
  CHECK(standing_of(self, voters({2}), say(rejection_reason::not_member, {1, 3})) ==
        standing::belongs);
}

}  // namespace standing_test
