#include "raft/rescue.hpp"

#include <catch2/catch.hpp>

#include "raft/bundle.hpp"

namespace rescue_test {

using namespace troupe::raft;

constexpr node_id a{1}, b{2}, c{3}, d{4}, e{5};

TEST_CASE("rescue: learners form no quorum, and a joint configuration needs both majorities") {
  CHECK(has_quorum_without(make_configuration({a, b, c}), {c}));
  CHECK_FALSE(has_quorum_without(make_configuration({a, b, c}, {d, e}), {b, c}));
  auto joint = make_configuration({a, d, e});
  joint.outgoing = {a, b, c};
  CHECK_FALSE(has_quorum_without(joint, {b, c}));
  CHECK(survivors_of(joint, {b, c}, a) == make_configuration({a, d, e}));
  CHECK(survivors_of(joint, {d, e}, a) == make_configuration({a, b, c}));
}

TEST_CASE("rescue: a learner becomes a voter only if it holds the authoritative log") {
  const auto peers = make_configuration({a, b, c}, {d});
  CHECK(survivors_of(peers, {b, c}, a) == make_configuration({a}, {d}));
  CHECK(survivors_of(peers, {b, c}, d) == make_configuration({a, d}));
  CHECK(survivors_of(peers, {a, b, c}, d) == make_configuration({d}));
}

TEST_CASE("rescue: the forced entry replaces nothing, and has a term that no node has led") {
  const auto w =
      forced_configuration({term{7}, b}, log_index{40}, log_index{40}, make_configuration({a}), {});
  REQUIRE(w.entries.size() == 1);
  CHECK(w.entries[0]->index == log_index{41});
  CHECK(w.entries[0]->term == term{1'000'007});
  CHECK(w.hard->term == w.entries[0]->term);
}

TEST_CASE("rescue: a leap over the lost indexes comes before the forced entry") {
  const log_index far{1ULL << 50U};
  const auto w =
      forced_configuration({term{7}, b}, log_index{40}, far, make_configuration({a}), {});
  REQUIRE(w.entries.size() == 2);
  const auto& leap = w.entries[0];
  CHECK(leap->type == entry_type::leap);
  CHECK(leap->index == log_index{41});
  CHECK(leap->last() == far);
  CHECK(leap->term == w.hard->term);
  CHECK(leap->size_bytes() == entry_overhead_bytes);
  CHECK(has_valid_count(*leap));
  CHECK(w.entries[1]->index == next(far));
  CHECK(w.entries[1]->peers == make_configuration({a}));
  CHECK(part_of(leap, previous(far))->count == 2);
}

}  // namespace rescue_test
