// The record of a shard's replica in the log, with its tombstone.
#include "persistence/replica_record.hpp"

#include <filesystem>

#include "persistence/segments/log_records.hpp"
#include "tests/persistence/fault_env.hpp"
#include "tests/persistence/snapshot_fixture.hpp"

namespace troupe::persistence::replica_record_test {
namespace {

using raft::log_index;
using raft::term;

constexpr raft::hard_state last_vote{term{5}, raft::node_id{2}};
constexpr raft::log_position removal{term{4}, log_index{30}};

std::shared_ptr<const replica_record> created_again() {
  return std::make_shared<const replica_record>(
      replica_record{"shop", 3, 4, codec::generation{term{2}, log_index{9}}, voters_of({1}),
                     codec::tombstone{{term{1}, log_index{8}}, last_vote, removal}});
}

std::string encoded(const replica_record& record) {
  std::string body;
  append_replica(raft::group_id{7}, record, body);
  return body;
}

}  // namespace

TEST_CASE("format: a replica record, byte for byte (on disk: do not change)") {
  std::string hex;
  for (const unsigned char c : encoded(*created_again())) {
    hex += {"0123456789abcdef"[c >> 4U], "0123456789abcdef"[c & 0xfU]};
  }
  std::string expected =
      "72 0000000000000007 00000003 0000000000000002 0000000000000009 "
      "0000000000000001 0000000000000008 0000000000000005 0000000000000002 "
      "0000000000000004 000000000000001e 00000003 00000004 00000004 73686f70 "
      "00000007 959101909090c2";
  std::erase(expected, ' ');
  CHECK(hex == expected);
}

TEST_CASE("a replica record reads as it was written, and a truncated one is damaged") {
  auto record = *created_again();
  if (GENERATE(false, true)) record.created.reset();
  if (GENERATE(false, true)) record.tombstone.reset();
  const auto body = encoded(record);
  const auto read = log_record_reader(body).next();
  REQUIRE(read);
  CHECK(*read->replica == record);
  for (std::size_t size = 1; size < body.size(); ++size) {
    log_record_reader truncated(std::string_view(body).substr(0, size));
    CHECK((!truncated.next() && truncated.is_damaged()));
  }
}

TEST_CASE("a reset replica has an empty log, and the term, vote and entry of its tombstone") {
  log_fixture log;
  log.load(voters_of({1, 2}));
  log.append_entries(1, {3, 3, 3}, raft::hard_state{term{3}, {}});
  REQUIRE(log.store().compact(log.group, log_index{1}).ok());
  REQUIRE(log.store().reset_replicas({{log.group, created_again()}}).ok());
  if (GENERATE(false, true)) log.reopen();
  const auto fresh = log.load({});
  CHECK(fresh.last.is_none());
  CHECK(fresh.snapshot.peers.voters.empty());
  CHECK(fresh.hard == last_vote);
  CHECK(fresh.votes_only_from == removal);

  // The core does not write a hard state that it has started with.
  log.append_entries(1, {5, 5});
  log.reopen();
  CHECK(log.terms_read(1, 9) == std::vector<std::uint64_t>{5, 5});
  CHECK(*log.store().replica(log.group) == *created_again());
}

TEST_CASE("a tombstone survives snapshots, compaction and the reclaiming of its segment") {
  fault_env fast_disk;
  log_fixture log(&fast_disk, 64U << 10U);
  REQUIRE(log.store().reset_replicas({{log.group, created_again()}}).ok());
  log.load({});
  raft::write snapshot;
  snapshot.snapshot = raft::install_snapshot{{log_index{1}, term{5}, voters_of({1})}, {}};
  REQUIRE(log.append(snapshot).ok());
  const bool reopens = GENERATE(false, true);
  for (std::uint64_t i = 2; i < 60; ++i) {
    REQUIRE(log.append(log_fixture::write_of(i, {5}, std::nullopt, 20'000)).ok());
    REQUIRE(log.store().compact(log.group, log_index{i}).ok());
    if (reopens && i % 10 == 0) log.reopen();
  }
  CHECK_FALSE(std::filesystem::exists(log.path() + "/0000000000000001.segment"));
  log.reopen();
  REQUIRE(log.store().replicas().size() == 1);
  CHECK(*log.store().replica(log.group) == *created_again());
  CHECK(log.load({}).hard == last_vote);
  CHECK(log.load({}).votes_only_from == removal);
}

TEST_CASE("a query that outlives the erasure of its state fails instead of finding no keys") {
  state_fixture states;
  states.apply_up_to(3);
  const auto earlier = states.state->view();
  REQUIRE(states.store->erase(state_fixture::group).ok());
  CHECK(earlier->get("sum") == "6");
  CHECK(states.state->view()->read_status().code() == status_code::fenced);
  states.take_over();
  CHECK(states.state->view()->read_status().ok());
}

TEST_CASE("the record of a kind's group has its key, and nothing is left after its erasure") {
  log_fixture log;
  auto record = *created_again();
  record.shard = record.shard_count = 0;
  record.key = "acme.example";
  REQUIRE(log.store().reset_replicas({{log.group, std::make_shared<replica_record>(record)}}).ok());
  log.reopen();
  CHECK(*log.store().replica(log.group) == record);
  CHECK(record.name() == "shop:acme.example");

  REQUIRE(log.store().reset_replicas({{log.group, nullptr}}).ok());
  if (GENERATE(false, true)) log.reopen();
  CHECK(log.store().replicas().empty());
  CHECK(log.store().groups_with_history().empty());
}

}  // namespace troupe::persistence::replica_record_test
