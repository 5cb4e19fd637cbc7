// Outages that the cluster simulation does not bring about: nodes of 0.6.0, and forgotten times.
#include "cluster/health/outage.hpp"

#include "cluster/health/report_format.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing::outage_test {

/// The clock of node N shows N hours at the start of the story, which ends after 200 s.
std::uint64_t clock_of(node_id id, std::uint64_t story_ms) {
  return (id.value() * 3'600'000) + story_ms;
}

/// The nodes have run and reached all three from the start.
node_histories histories_from(const node_set& nodes) {
  node_histories all{.tolerance_ms = 500};
  for (const auto id : nodes) {
    auto& report = all.nodes[id].report;
    report.now_ms = clock_of(id, 200'000);
    report.changes_since_ms = clock_of(id, 0);
    for (const auto other : {one, two, three}) report.contacts.push_back({other, clock_of(id, 0)});
  }
  return all;
}

void interrupt(node_histories& all, node_id witness, node_id other, std::uint64_t from_ms,
               std::optional<std::uint64_t> to_ms = {}) {
  auto& contacts = all.nodes.at(witness).report.contacts;
  contacts.at(other.value() - 1).to_ms = clock_of(witness, from_ms);
  if (to_ms) contacts.push_back({other, clock_of(witness, *to_ms)});
}

void restart(node_histories& all, node_id id, std::uint64_t at_ms) {
  auto& report = all.nodes.at(id).report;
  report.changes_since_ms = clock_of(id, at_ms);
  for (auto& contact : report.contacts) contact.from_ms = clock_of(id, at_ms);
}

/// Node 1 wins the group `a`.
void elect(node_histories& all, node_id from, std::uint64_t lost_ms, std::uint64_t found_ms) {
  all.nodes.at(one).report.changes.push_back({.group = "a",
                                              .term = raft::term{2},
                                              .from = from,
                                              .to = one,
                                              .voters = {one, two, three},
                                              .lost_ms = clock_of(one, lost_ms),
                                              .found_ms = clock_of(one, found_ms)});
}

TEST_CASE("with a node of 0.6.0, an outage has its nodes and the known pauses, but no totals") {
  auto seen = healthy();
  kill(seen, three);
  auto all = histories_from({one});
  interrupt(all, one, three, 50'000);
  elect(all, three, 50'000, 50'120);
  const auto found = find_outage(seen, all);
  REQUIRE(found.nodes.size() == 1);
  CHECK(found.nodes[0].id == three);
  CHECK(found.nodes[0].lost_ms_ago == 150'000);
  REQUIRE(found.groups.size() == 1);
  CHECK(found.groups[0].paused_ms == 120);
  CHECK(!found.is_complete);
  CHECK(!found.longest_pause_ms);
}

TEST_CASE("a pause lasts from the loss of the majority, although the new leader has restarted") {
  auto all = histories_from({one, two, three});
  for (const auto id : {one, three}) {
    interrupt(all, two, id, id == one ? 40'000 : 50'000, 150'000);
    restart(all, id, 149'990);  // they reach each other first
    all.nodes.at(id).report.contacts.at(1).from_ms = clock_of(id, 150'000);
  }
  elect(all, {}, 0, 150'200);
  const auto found = find_outage(healthy(), all);
  REQUIRE(found.nodes.size() == 2);
  CHECK(found.nodes[0].absent_ms == 110'000);
  CHECK(found.nodes[1].absent_ms == 100'000);
  CHECK(found.longest_pause_ms == 100'200);
}

TEST_CASE("a pause starts with the loss of the majority, although its leader noticed it later") {
  auto all = histories_from({one});
  for (const auto id : {two, three}) interrupt(all, one, id, 50'000, 150'000);
  elect(all, one, 50'400, 150'200);
  const auto found = find_outage(healthy(), all);
  REQUIRE(found.groups.size() == 1);
  CHECK(found.groups[0].paused_ms == 100'200);
}

TEST_CASE("a loss that no node remembers has no time") {
  auto seen = healthy();
  kill(seen, three);
  auto all = histories_from({one, two});
  for (auto& [id, history] : all.nodes) history.report.contacts.pop_back();
  const auto found = find_outage(seen, all);
  REQUIRE(found.nodes.size() == 1);
  CHECK(found.nodes[0].state == absence_state::unreachable);
  CHECK(!found.nodes[0].lost_ms_ago);
  CHECK(!found.is_complete);
}

TEST_CASE("one broken link is no outage") {
  auto seen = healthy();
  cut(seen, one, three);
  lose_report(seen, three);
  auto all = histories_from({one, two});
  interrupt(all, one, three, 50'000);
  CHECK(find_outage(seen, all).nodes.empty());
}

TEST_CASE("a history has the bytes of the wire format") {
  const groups::history_report history{
      9,
      {{one, 1, 2}},
      3,
      {{"a", raft::term{4}, one, two, groups::leader_arrival::returned, {two}, 5, 6}}};
  const std::string bytes(
      "\x94\x09\x91\x93\x01\x01\x02\x03\x91\x98\xc4\x01"
      "a\x04\x01\x02\x02\x91\x02\x05\x06");
  CHECK(encode_history(history) == bytes);
  const auto decoded = decode_history(bytes + "later fields");
  REQUIRE(decoded);
  CHECK(encode_history(*decoded) == bytes);
  CHECK(!decode_history(bytes.substr(0, bytes.size() - 1)));
}

TEST_CASE("a history with an impossible time or a change to no leader is rejected") {
  constexpr std::uint64_t impossible_ms = std::uint64_t{1} << 63U;
  auto all = histories_from({one});
  elect(all, three, 50'000, 50'120);
  auto& history = all.nodes.at(one).report;
  REQUIRE(decode_history(encode_history(history)));
  SECTION("the present") {
    history.now_ms = impossible_ms;
  }
  SECTION("the end of a contact") {
    history.contacts.at(0).to_ms = impossible_ms;
  }
  SECTION("the end of a pause") {
    history.changes.at(0).found_ms = impossible_ms;
  }
  SECTION("the leader") {
    history.changes.at(0).to = node_id{};
  }
  CHECK(!decode_history(encode_history(history)));
}

}  // namespace troupe::health::testing::outage_test
