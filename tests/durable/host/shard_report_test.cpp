#include "durable/shard_report.hpp"

#include <catch2/catch.hpp>

namespace shard_report_test {

using namespace troupe;
using durable::shard_report;
using raft::node_id;

TEST_CASE("a shard is reported by its leader, or else by the replica that has applied most") {
  std::vector<shard_report> by_shard(1);
  const auto offer = [&](std::uint64_t node, bool leads, std::uint64_t position) {
    const auto sent = durable::encode_reports(
        {{.node = node_id{node}, .is_leading = leads, .status = {.position = position}}});
    keep_better(by_shard, durable::decode_reports(sent).value().at(0));
    return by_shard[0].node.value();
  };
  CHECK(offer(1, false, 1) == 1);
  CHECK(offer(2, false, 9) == 2);
  CHECK(offer(3, false, 8) == 2);
  CHECK(offer(4, true, 7) == 4);
  keep_better(by_shard, {.shard = 1, .node = node_id{5}, .is_leading = true});
  CHECK(by_shard.size() == 1);
}

TEST_CASE("the total of shards sums their counts, and a silent shard adds only its problem") {
  const auto total = durable::total_of(
      {{.node = node_id{1}, .status = {.schema_version = 3, .oldest_message_ms = 70, .actors = 2}},
       {.problem = "silent"},
       {.node = node_id{2}, .is_stopped = true, .status = {.schema_version = 2, .actors = 5}}});
  CHECK(total.status.actors == 7);
  CHECK(total.status.schema_version == 2);
  CHECK(total.status.oldest_message_ms == 70);
  CHECK(total.is_stopped);
  CHECK(total.problem == "silent");
}

TEST_CASE("the total of shards sums overdue effects by type and node") {
  const auto total = durable::total_of(
      {{.overdue_effects = {{"mail", node_id{1}, 0, 2, 70}, {"mail", node_id{2}, 0, 1, 5}}},
       {.overdue_effects = {{"mail", node_id{1}, 1, 3, 90}}}});
  REQUIRE(total.overdue_effects.size() == 2);
  CHECK(total.overdue_effects[0].count == 5);
  CHECK(total.overdue_effects[0].longest_ms == 90);
}

TEST_CASE("an effect report has its golden bytes, and leaves a shard report's unchanged") {
  const durable::overdue_effect overdue{"m", node_id{2}, 3, 4, 5};
  const auto bytes = durable::encode_effect_report({{{9, 2, true, false, 7, "e"}}, {overdue}});
  CHECK(bytes == "\x91\x96\x09\x02\xc3\xc2\x07\xc4\x01\x65\x91\x95\xa1m\x02\x03\x04\x05");
  CHECK(durable::encode_effect_report(durable::decode_effect_report(bytes).value()) == bytes);
  CHECK(durable::encode_effect_ids({1, 2}) == "\x92\x01\x02");
  CHECK(durable::encode_reports({{.overdue_effects = {overdue}}}) ==
        durable::encode_reports({shard_report{}}));
}

}  // namespace shard_report_test
