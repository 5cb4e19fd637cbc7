#include "groups/peers/next_book.hpp"

#include <catch2/catch.hpp>

namespace next_book_test {

using namespace troupe;
using groups::rejection_reason;
using raft::change_kind;
using raft::node_id;

namespace {

/// As a replica does when it applies a configuration.
void follow(groups::peer_table& table, raft::group_id group, const codec::address_book& book) {
  raft::configuration peers;
  for (const auto& record : book) peers.voters.push_back(record.id);
  table.learn_of(book, group);
  table.follow(group, peers);
}

const raft::group_id orders{7};
const codec::address_book first_two{{node_id{1}, "h:1", 0}, {node_id{2}, "h:2", 0}};

groups::peer_table roster_of_two() {
  return {{{node_id{1}, "h:1"}, {node_id{2}, "h:2"}}, {}};
}

/// Node 3 is added at `added_us`, connects with storage ID 33, and is removed.
void see_third_come_and_go(groups::peer_table& r, std::uint64_t added_us) {
  auto all = first_two;
  all.push_back({node_id{3}, "h:3", added_us});
  follow(r, orders, all);
  r.meet(node_id{3}, 33, "h:3");
  follow(r, orders, first_two);
}

codec::membership_request add_third() {
  return {raft::joint_transition::automatic, {{change_kind::add_learner, node_id{3}, "h:3"}}};
}

}  // namespace

TEST_CASE("a re-added node is accepted, whatever the leaders' clocks show") {
  constexpr std::uint64_t ahead_us = 9'000'000;
  constexpr std::uint64_t behind_us = 5'000'000;
  auto leader = roster_of_two();
  auto follower = roster_of_two();
  for (auto* r : {&leader, &follower}) see_third_come_and_go(*r, ahead_us);
  const auto book =
      groups::book_after(add_third(), {node_id{1}, node_id{2}, node_id{3}}, leader, behind_us);
  REQUIRE(book);
  CHECK(book->back() == codec::member_record{node_id{3}, "h:3", ahead_us + 1});
  follower.learn_of(*book);
  CHECK(follower.meet(node_id{3}, 34, "h:3") == std::nullopt);
}

TEST_CASE("a node that was never added gets the current time") {
  const auto r = roster_of_two();
  const auto book = groups::book_after(add_third(), {node_id{1}, node_id{2}, node_id{3}}, r, 50);
  REQUIRE(book);
  CHECK(book->back() == codec::member_record{node_id{3}, "h:3", 50});
}

TEST_CASE("a node that was only listed and connected is added with whichever directory it has") {
  groups::peer_table r({{node_id{1}, "h:1"}, {node_id{2}, "h:2"}, {node_id{3}, "h:3"}}, {});
  follow(r, orders, first_two);
  r.meet(node_id{3}, 33, "h:3");
  const auto book = groups::book_after(add_third(), {node_id{1}, node_id{2}, node_id{3}}, r, 50);
  REQUIRE(book);
  r.learn_of(*book);
  CHECK(r.meet(node_id{3}, 34, "h:3") == std::nullopt);
}

TEST_CASE("a pending promotion is recorded in an address book that every version can read") {
  auto book = first_two;
  book.push_back({node_id{3}, "h:3", 50});
  CHECK(groups::marked_to_vote(book).empty());
  groups::mark_to_vote(book, {node_id{3}});
  const auto read = codec::decode_book(codec::encode_book(book));
  REQUIRE(read);
  CHECK(groups::marked_to_vote(*read) == std::vector{node_id{3}});
  // The mark does not change the node's record.
  auto r = roster_of_two();
  r.learn_of(*read);
  CHECK(r.book_of({node_id{3}}) == codec::address_book{{node_id{3}, "h:3", 50}});
}

TEST_CASE("a node learns a storage ID from the address book and rejects any other") {
  auto leader = roster_of_two();
  auto all = first_two;
  all.push_back({node_id{3}, "h:3", 50});
  follow(leader, orders, all);
  REQUIRE(leader.meet(node_id{3}, 33, "h:3") == std::nullopt);
  auto told = leader.book_of({node_id{1}, node_id{2}, node_id{3}});
  groups::tell_births(told, leader, node_id{1}, 11);
  CHECK(groups::marked_to_vote(told).empty());
  auto stranger = roster_of_two();
  stranger.learn_of(*codec::decode_book(codec::encode_book(told)));
  CHECK(stranger.meet(node_id{3}, 34, "h:3") == rejection_reason::lost_data);
  CHECK(stranger.meet(node_id{3}, 33, "h:3") == std::nullopt);

  // Once it is re-added, older address books no longer apply.
  all.back().added = 60;
  auto newer = roster_of_two();
  newer.learn_of(all);
  newer.learn_of(told);
  CHECK(newer.meet(node_id{3}, 34, "h:3") == std::nullopt);
  stranger.learn_of(all);
  CHECK(stranger.meet(node_id{3}, 34, "h:3") == std::nullopt);
}

TEST_CASE(
    "an address book that names this node's storage overrides known IDs, an older one does not") {
  auto leader = roster_of_two();
  REQUIRE(leader.meet(node_id{2}, 22, {}) == std::nullopt);
  auto told = leader.book_of({node_id{1}, node_id{2}});
  groups::tell_births(told, leader, node_id{1}, 11);

  auto second = roster_of_two();
  REQUIRE(second.meet(node_id{1}, 12, {}) == std::nullopt);
  second.learn_of(groups::as_read_by(told, node_id{2}, 23));
  CHECK(second.meet(node_id{1}, 12, {}) == std::nullopt);
  second.learn_of(groups::as_read_by(told, node_id{2}, 22));
  CHECK(second.meet(node_id{1}, 12, {}) == rejection_reason::lost_data);
  CHECK(second.meet(node_id{1}, 11, {}) == std::nullopt);
}

}  // namespace next_book_test
