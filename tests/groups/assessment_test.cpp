// What follows for a replica from its group's reports.
#include "groups/replicas/assessment.hpp"

#include <catch2/catch.hpp>
#include <deque>

#include "groups/replicas/report_table.hpp"

namespace assessment_test {
namespace {

using namespace troupe;
using codec::replica_report;
using codec::replica_state;
using groups::digest_outcome;
using raft::log_index;
using raft::node_id;

/// A healthy replica with these (index, digest of writes) pairs.
replica_report wrote(const std::vector<std::pair<std::uint64_t, std::uint64_t>>& digests) {
  replica_report r{.state = replica_state::healthy, .applied = log_index{digests.back().first}};
  for (const auto& [index, writes] : digests) r.checkpoints.push_back({log_index{index}, writes});
  return r;
}

replica_report in_state(replica_state state, std::uint64_t needs, replica_report r) {
  r.state = state;
  r.needs = log_index{needs};
  return r;
}

/// Nodes 1, 2, ... of a group of `voters`; the others do not respond.
struct reports {
  explicit reports(std::deque<replica_report> given, std::uint64_t count = 3)
      : all(std::move(given)), voters(count) {}

  [[nodiscard]] groups::replica_set seen_by(std::uint64_t self) const {
    groups::replica_set set;
    for (std::uint64_t n = 1; n <= voters; ++n) set.members.voters.emplace_back(n);
    set.replicas.push_back({node_id{self}, &all.at(self - 1)});
    for (std::uint64_t n = 1; n <= all.size(); ++n) {
      if (n != self) set.replicas.push_back({node_id{n}, &all.at(n - 1)});
    }
    return set;
  }
  [[nodiscard]] digest_outcome outcome(std::uint64_t self, std::uint64_t open_at = 0) const {
    return groups::compare_digests(seen_by(self), log_index{open_at}).outcome;
  }

  std::deque<replica_report> all;
  std::uint64_t voters;
};

}  // namespace

TEST_CASE("replicas at different indexes are compared at the checkpoints that they share") {
  const reports r({wrote({{8, 1}, {16, 2}, {19, 3}}), wrote({{16, 2}, {17, 4}}),
                   wrote({{8, 1}, {16, 9}, {21, 5}})});
  CHECK(r.outcome(1) == digest_outcome::accepted);
  CHECK(r.outcome(3) == digest_outcome::outvoted);
  const auto found = groups::compare_digests(r.seen_by(1), {});
  CHECK(found.differing == std::vector{node_id{3}});
  CHECK(found.at == log_index{16});
}

TEST_CASE("agreement before a difference does not make a majority") {
  const reports r({wrote({{8, 1}, {16, 2}}), wrote({{8, 1}}), wrote({{8, 1}, {16, 9}})});
  CHECK(r.outcome(1) == digest_outcome::open);
  CHECK(r.outcome(2) == digest_outcome::accepted);
  CHECK(r.outcome(3) == digest_outcome::open);
}

TEST_CASE("an open difference outlasts the replica that showed it, until a majority agrees") {
  CHECK(reports({wrote({{16, 2}})}).outcome(1, 16) == digest_outcome::open);
  CHECK(reports({wrote({{16, 2}}), wrote({{16, 2}})}).outcome(1, 16) == digest_outcome::accepted);
}

TEST_CASE("a learner is compared, but has no vote on the data") {
  const reports r({wrote({{8, 1}}), wrote({{8, 2}}), wrote({{8, 2}})}, 1);
  CHECK(r.outcome(1) == digest_outcome::accepted);
  CHECK(r.outcome(2) == digest_outcome::outvoted);
}

TEST_CASE("a replica that skipped an entry is not outvoted by those that applied it") {
  reports r({wrote({{8, 1}}), wrote({{8, 2}}), wrote({{8, 2}})});
  r.all[0].last_skipped = log_index{7};
  CHECK(r.outcome(1) == digest_outcome::accepted);
}

TEST_CASE("a kept replica supersedes the others until they are rebuilt") {
  reports r({wrote({{8, 1}}), wrote({{8, 2}}), wrote({{8, 3}})});
  r.all[1].kept_at = log_index{8};
  CHECK(groups::is_superseded(r.seen_by(1)));
  CHECK_FALSE(groups::is_superseded(r.seen_by(2)));
  CHECK(r.outcome(2) == digest_outcome::accepted);
  r.all[0] = wrote({{8, 2}});
  r.all[0].rebuilt_at = log_index{8};
  CHECK_FALSE(groups::is_superseded(r.seen_by(1)));
  CHECK_FALSE(groups::is_keep_finished(r.seen_by(2)));
  r.all[2].rebuilt_at = log_index{9};
  CHECK(groups::is_keep_finished(r.seen_by(2)));
}

TEST_CASE("one healthy replica that has applied enough rebuilds a diverged one") {
  const reports r({wrote({{7, 1}}), wrote({{9, 1}}), wrote({{9, 1}}),
                   in_state(replica_state::diverged, 8, wrote({{8, 2}})),
                   in_state(replica_state::suspended, 8, wrote({{7, 1}}))},
                  5);
  CHECK(groups::replicas_to_rebuild(r.seen_by(1)).empty());
  CHECK(groups::replicas_to_rebuild(r.seen_by(2)) == std::vector{node_id{4}});
  CHECK(groups::replicas_to_rebuild(r.seen_by(3)).empty());
}

TEST_CASE("a faulty replica hands over only to one that got past its entry") {
  const auto stuck = in_state(replica_state::stuck, 8, wrote({{7, 1}}));
  const auto advice = [&](std::uint64_t second, std::uint64_t third) {
    const reports r({stuck, wrote({{second, 1}}), wrote({{third, 1}})});
    return groups::advise(r.seen_by(1), 0);
  };
  CHECK(advice(7, 7).successor.is_none());
  CHECK(advice(7, 8).successor == node_id{3});
  CHECK_FALSE(advice(7, 8).is_majority_healthy);
  CHECK(advice(8, 8).is_majority_healthy);
}

TEST_CASE("the version to activate is the highest that every member reports, up to the pin") {
  reports r({wrote({{1, 1}}), wrote({{1, 1}})});
  r.all[0].version_highest = 4;
  r.all[1].version_highest = 3;
  CHECK(groups::advise(r.seen_by(1), 0).version_to_activate == 0);
  r.all.push_back(r.all[0]);
  CHECK(groups::advise(r.seen_by(1), 0).version_to_activate == 3);
  CHECK(groups::advise(r.seen_by(1), 2).version_to_activate == 2);
  CHECK(groups::advise(r.seen_by(1), 1).version_to_activate == 0);
}

TEST_CASE("a shard activates its app's version, unless a member reports that it cannot run it") {
  reports r({wrote({{1, 1}}), wrote({{1, 1}})});  // the third member is down
  r.all[0].version_highest = r.all[1].version_highest = 4;
  const auto activated = [&r](std::uint32_t app_version, std::uint32_t pinned = 0) {
    auto set = r.seen_by(1);
    set.app_version = app_version;
    return groups::advise(set, pinned).version_to_activate;
  };
  CHECK(activated(0) == 0);
  CHECK(activated(1) == 0);
  CHECK(activated(3) == 3);
  CHECK(activated(3, 2) == 2);
  r.all[1].version_highest = 1;
  CHECK(activated(3) == 0);
}

TEST_CASE("replies differ when their sums grow differently, wherever the sums began") {
  reports r({wrote({{1, 1}, {2, 2}, {3, 3}}), wrote({{1, 1}, {2, 2}, {3, 3}})});
  for (auto& at : r.all[1].checkpoints) at.replies = 40;
  CHECK(groups::replies_differ_at(r.seen_by(1)).is_none());
  r.all[1].checkpoints[2].replies = 41;
  CHECK(groups::replies_differ_at(r.seen_by(1)) == log_index{3});
}

TEST_CASE("a peer receives only the reports that changed, and all of them after a restart") {
  const node_id peer{2};
  groups::report_table table(1);
  for (std::uint64_t g = 1; g <= codec::reports_per_batch_max + 1; ++g) {
    table.publish({.group = raft::group_id{g}}, {peer});
  }
  const auto first = table.changes_for({{}, peer});
  const auto second = table.changes_for({first.next, peer});
  CHECK(first.reports.size() == codec::reports_per_batch_max);
  CHECK(second.reports.size() == 1);
  table.publish({.group = raft::group_id{1}}, {peer});
  CHECK(table.changes_for({second.next, peer}).reports.empty());
  table.publish({.group = raft::group_id{1}, .applied = log_index{5}}, {peer});
  CHECK(table.changes_for({second.next, peer}).reports.size() == 1);
  CHECK(table.changes_for({{2, second.next.revision}, peer}).reports.size() ==
        first.reports.size());
}

TEST_CASE("a peer receives a group's report once it is a member, until the replica is deleted") {
  const node_id peer{2};
  const raft::group_id group{7};
  groups::report_table table(1);
  table.publish({.group = group}, {node_id{1}});
  const auto outside = table.changes_for({{}, peer});
  CHECK(outside.reports.empty());
  table.publish({.group = group}, {node_id{1}, peer});
  CHECK(table.changes_for({outside.next, peer}).reports.size() == 1);
  table.received(peer, {{7, 1}, {{.group = group}}});
  table.forget(group);
  CHECK(table.changes_for({{}, peer}).reports.empty());
  CHECK(table.of_peers(group).empty());
}

TEST_CASE("the reports of a peer that does not respond do not count") {
  groups::report_table table(1);
  table.received(node_id{2}, {{7, 1}, {wrote({{8, 1}})}});
  table.received(node_id{2}, {{7, 2}, {wrote({{8, 1}, {9, 2}})}});
  REQUIRE(table.of_peers({}).size() == 1);
  CHECK(table.of_peers({})[0].second.checkpoints.size() == 2);
  table.request_failed(node_id{2});
  CHECK(table.of_peers({}).empty());
  table.received(node_id{2}, {{8, 0}, {}});
  CHECK(table.of_peers({}).empty());
}

}  // namespace assessment_test
