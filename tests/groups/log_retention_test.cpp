// How much of its log a replica keeps for other members.
#include "groups/member/log_retention.hpp"

#include <catch2/catch.hpp>

namespace log_retention_test {

using namespace troupe::groups;
using troupe::raft::log_index;
using troupe::raft::node_id;

constexpr std::uint64_t mib = 1U << 20U;
constexpr std::uint64_t entries_per_mib = 1'024;

/// A node with the default limits, whose first group has a log of entries of 1 KiB.
struct situation {
  explicit situation(std::uint64_t log_mib, std::uint64_t state_mib = 1)
      : log{log_index{1}, log_index{log_mib * entries_per_mib}, log_mib * mib, log_mib * mib,
            state_mib * mib},
        node{.replicas = 4, .bytes = log.bytes, .weight = log.bytes} {}

  [[nodiscard]] retention with(lag_cause cause, std::uint64_t holds = 0) const {
    return retention_of(log, {{node_id{3}, log_index{holds}, cause}}, node, limits);
  }
  [[nodiscard]] bool keeps_all_for(lag_cause cause) const {
    const auto decided = with(cause);
    CHECK(decided.kept_for.has_value() != decided.compact_to.has_value());
    return decided.kept_for == cause;
  }

  replica_log log;
  node_logs node;
  retention_limits limits{.entries_max = 200'000,
                          .bytes_max = 256 * mib,
                          .entries_kept = 10'000,
                          .node_bytes_max = 4'096 * mib};
};

TEST_CASE("retention: a log within its limits is not compacted") {
  const situation s(190);
  CHECK_FALSE(is_long(s.log, s.node, s.limits));
  CHECK_FALSE(s.with(lag_cause::absent).compact_to);
  CHECK_FALSE(s.with(lag_cause::absent).kept_for);
}

TEST_CASE("retention: a long log that no member needs is compacted to its spare entries") {
  const situation s(200);
  const auto decided = s.with(lag_cause::streaming, s.log.applied.value() - 5);
  CHECK(decided.compact_to == log_index{s.log.applied.value() - 10'000});
  CHECK_FALSE(decided.kept_for);
}

TEST_CASE("retention: missing entries are kept up to the state's size or the byte limit") {
  const auto cause = GENERATE(lag_cause::absent, lag_cause::streaming);
  CHECK(situation(500, 1).keeps_all_for(cause));
  CHECK_FALSE(situation(520, 1).keeps_all_for(cause));
  CHECK(situation(1'250, 1'000).keeps_all_for(cause));
  CHECK_FALSE(situation(1'270, 1'000).keeps_all_for(cause));
}

TEST_CASE("retention: no member is given up before the state has been measured") {
  situation s(2'000);
  s.log.state_bytes.reset();
  CHECK(s.keeps_all_for(lag_cause::absent));
}

TEST_CASE("retention: entries that a lagging member already has are compacted") {
  const situation s(200);
  CHECK(s.with(lag_cause::absent, 100'000).compact_to == log_index{100'000});
  CHECK_FALSE(s.with(lag_cause::absent, 1'000).compact_to);  // not worth a flush
}

TEST_CASE("retention: nothing is kept for a member whose next entry is gone") {
  situation s(200);
  s.log.first = log_index{100};
  CHECK(s.with(lag_cause::transfer, 99).kept_for);
  CHECK_FALSE(s.with(lag_cause::transfer, 98).kept_for);
}

TEST_CASE("retention: a transfer keeps its entries up to the node's limit") {
  CHECK(situation(4'096).keeps_all_for(lag_cause::transfer));
  CHECK_FALSE(situation(4'097).keeps_all_for(lag_cause::transfer));
  CHECK_FALSE(situation(4'097, 10'000).keeps_all_for(lag_cause::absent));
}

TEST_CASE("retention: at the node's limit, unneeded logs go first and transfers last") {
  situation s(400);
  s.node = {.replicas = 5'000, .bytes = 4'100 * mib, .weight = 4'100 * mib};
  CHECK(retention_of(s.log, {}, s.node, s.limits).compact_to);
  CHECK(s.keeps_all_for(lag_cause::absent));

  s.node.others_kept_weight = 1'700 * mib;
  CHECK_FALSE(s.keeps_all_for(lag_cause::absent));
  CHECK(s.keeps_all_for(lag_cause::transfer));

  s.node.others_transfer_weight = 1'700 * mib;
  CHECK_FALSE(s.keeps_all_for(lag_cause::transfer));
  const auto left = distance(*s.with(lag_cause::transfer).compact_to, s.log.applied);
  CHECK(left * 1'024 * s.node.replicas < s.limits.node_bytes_max / 2);
}

TEST_CASE("retention: logs that are kept for an absent node do not displace a healthy follower") {
  situation s(10);
  s.node = {.replicas = 5'000,
            .bytes = 4'100 * mib,
            .weight = 4'100 * mib,
            .others_kept_weight = 4'000 * mib};
  CHECK(s.keeps_all_for(lag_cause::streaming));
  s.node.others_transfer_weight = s.node.others_kept_weight;
  CHECK_FALSE(s.keeps_all_for(lag_cause::streaming));
}

TEST_CASE("retention: the node's limit applies to a log's weight") {
  situation s(2'000);
  s.log.weight = s.node.weight = 4'097 * mib;
  CHECK_FALSE(s.keeps_all_for(lag_cause::transfer));
}

TEST_CASE("retention: indexes that a rescue has skipped cost nothing") {
  situation s(100);
  s.log.applied = log_index{std::uint64_t{1} << 50U};
  CHECK(s.keeps_all_for(lag_cause::absent));
}

TEST_CASE("retention: a full disk keeps only what is in flight to a healthy follower") {
  situation s(100, 1'000);
  s.limits.disk_bytes_max = 0;
  CHECK_FALSE(s.keeps_all_for(lag_cause::absent));
  CHECK_FALSE(s.keeps_all_for(lag_cause::transfer));
  CHECK_FALSE(s.keeps_all_for(lag_cause::streaming));
  const auto holds = s.log.applied.value() - (10 * entries_per_mib);
  CHECK(s.with(lag_cause::streaming, holds).compact_to == log_index{holds});
}

}  // namespace log_retention_test
