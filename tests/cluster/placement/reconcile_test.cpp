#include "cluster/placement/reconcile.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {
namespace {

struct reconciling {
  reconciling(const node_list& desired, const node_list& voters, const node_list& learners = {}) {
    group.desired = raft::make_configuration(desired);
    group.generation = {raft::term{2}, raft::log_index{20}};
    leader.peers = raft::make_configuration(voters, learners);
    leader.is_committed = true;
    leader.responding = leader.caught_up = ids({1, 2, 3, 4, 5});
  }

  [[nodiscard]] step_kind next() const { return reconcile(group, leader).kind; }

  /// Proposes the next step's change, as the core would.
  step_kind perform() {
    const auto step = reconcile(group, leader);
    leader.peers = raft::next_configuration(leader.peers, step.change).value();
    leader.recorded = group.generation;
    return step.kind;
  }

  group_record group;
  leader_view leader;
};

}  // namespace

TEST_CASE("a leader removes an unwanted learner, adds the new one, then swaps voters at once") {
  reconciling r(ids({1, 2, 4}), ids({1, 2, 3}), ids({5}));
  CHECK(r.perform() == step_kind::remove_learner);
  CHECK(r.perform() == step_kind::add_learner);
  CHECK(r.leader.peers == raft::make_configuration(ids({1, 2, 3}), ids({4})));
  CHECK(r.perform() == step_kind::change_voters);
  CHECK(r.leader.peers.auto_leave);
  CHECK(r.next() == step_kind::wait_for_commit);
  r.leader.peers = raft::leave_joint(r.leader.peers);
  CHECK(r.leader.peers == r.group.desired);
  r.leader.is_committed = false;
  CHECK(r.next() == step_kind::wait_for_commit);
  r.leader.is_committed = true;
  CHECK(r.next() == step_kind::report_converged);
  r.group.is_converged = true;
  CHECK(r.next() == step_kind::done);
}

TEST_CASE("voters change only when the new ones have caught up and a majority responds") {
  reconciling r(ids({1, 2, 4}), ids({1, 2, 3}), ids({4}));
  r.leader.caught_up = ids({1, 2, 3});
  CHECK(r.next() == step_kind::wait_for_catch_up);
  r.leader.caught_up = ids({1, 4});
  r.leader.responding = ids({1, 4});  // a majority of the new voters, but not of the old ones
  CHECK(r.next() == step_kind::wait_for_majority);
  r.leader.responding = ids({1, 2, 4});
  CHECK(r.next() == step_kind::change_voters);

  reconciling shrinking(ids({1, 2, 3}), ids({1, 2, 3, 4, 5}));
  shrinking.leader.responding = ids({1, 4, 5});
  CHECK(shrinking.next() == step_kind::wait_for_majority);
}

TEST_CASE("a voter that is desired as a learner stays a member") {
  reconciling r(ids({1, 2, 4}), ids({1, 2, 3}), ids({4}));
  r.group.desired.learners = ids({3});
  r.perform();
  CHECK(raft::leave_joint(r.leader.peers) == r.group.desired);
}

TEST_CASE("a matching configuration records the generation before it is reported") {
  reconciling r(ids({1, 2, 3}), ids({1, 2, 3}));
  CHECK(r.perform() == step_kind::record_generation);
  CHECK(r.leader.peers == r.group.desired);
  CHECK(r.next() == step_kind::report_converged);
}

TEST_CASE("a leader ignores a placement that is older than its log") {
  reconciling r(ids({1, 2, 4}), ids({1, 2, 3}));
  r.leader.recorded = {raft::term{3}, raft::log_index{10}};
  CHECK(r.next() == step_kind::wait_for_directory);
}

}  // namespace troupe::placement::testing
