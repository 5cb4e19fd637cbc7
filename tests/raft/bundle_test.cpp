// Bundles: how commands are packed, and what the core does when an index lies within one.
#include "raft/bundle.hpp"

#include <catch2/catch.hpp>

#include "raft/validation.hpp"
#include "tests/raft/host.hpp"
#include "tests/raft/unbundled.hpp"

namespace troupe::raft::testing::bundle_test {
namespace {

using texts = std::vector<std::string>;

texts commands_of(const entries& all) {
  texts found;
  for (const auto& e : unbundled(all)) {
    if (is_command(e->type)) found.emplace_back(e->data.view());
  }
  return found;
}

std::vector<bytes> as_bytes(const texts& all) {
  return {all.begin(), all.end()};
}

/// The number of indexes of each entry that a new leader writes for these commands.
std::vector<std::uint32_t> counts_written(const texts& commands, bool bundles = true,
                                          entry_type type = entry_type::data,
                                          const tuning& tune = {}) {
  auto h = leader_with(disk_of({1, 2, 3}), tune);
  if (bundles) h->allow_bundles();
  const auto put = h->propose(as_bytes(commands), std::nullopt, type);
  REQUIRE(put);
  CHECK(distance(put->first, put->last) + 1 == commands.size());
  std::vector<std::uint32_t> counts;
  const auto out = h->take_output();
  for (const auto& e : out.write->entries) counts.push_back(e->count);
  return counts;
}

/// Member 1 has received "a" to "d" at 1 to 4 from the leader of term 1.
host follower_with_bundle(std::uint64_t commit) {
  auto h = follower_with(disk_of({1, 2, 3}));
  h.receive(2, 1, append_of(0, 0, commit, {make_bundle(1, 1, {"a", "b", "c", "d"})}));
  return h;
}

using counts = std::vector<std::uint32_t>;

TEST_CASE("bundle: a leader bundles only commands, and only once it is allowed to") {
  const texts three{"a", "b", "c"};
  CHECK(counts_written(three) == counts{3});
  CHECK(counts_written(three, true, entry_type::session) == counts{3});
  CHECK(counts_written(three, true, entry_type::control) == counts{1, 1, 1});
  CHECK(counts_written(three, false) == counts{1, 1, 1});
}

TEST_CASE("bundle: it stays within its own limit and that of an append") {
  const std::string half(bundle_bytes_max / 2 - entry_overhead_bytes - 2, 'x');
  CHECK(counts_written({half, half, ""}) == counts{2, 1});
  CHECK(counts_written({half, half + 'x'}) == counts{1, 1});
  CHECK(counts_written({"a", "b", std::string(1U << 20U, 'x'), "c", "d"}) == counts{2, 1, 2});
  const auto small_appends = [](core_options& o) { o.append_bytes_max = 100; };
  CHECK(counts_written(texts(5, "a"), true, entry_type::data, small_appends) == counts{2, 2, 1});
}

TEST_CASE("bundle: every part has the commands of its indexes, empty and long ones too") {
  const texts all{"", "a", std::string(300, '\xff'), "", std::string(1, '\0')};
  const auto whole = make_bundle(10, 3, all);
  for (std::size_t from = 0; from < all.size(); ++from) {
    for (auto to = from; to < all.size(); ++to) {
      const auto part = part_of(whole, log_index{10 + from}, log_index{10 + to});
      const texts wanted(all.begin() + static_cast<long>(from),
                         all.begin() + static_cast<long>(to) + 1);
      CHECK(*part == *make_bundle(10 + from, 3, wanted));
      CHECK(commands_of({part}) == wanted);
    }
  }
  CHECK(part_of(whole, log_index{1}) == whole);
}

TEST_CASE("bundle: an append whose bundle does not fit its count is invalid") {
  const auto is_valid_with = [](auto change) {
    entry e = *make_bundle(1, 1, {"a", "b"});
    change(e);
    const entries all{std::make_shared<const entry>(e), make_entry(3, 1)};
    return is_valid({node_id{2}, node_id{1}, term{1}, append_of(0, 0, 0, all)});
  };
  CHECK(is_valid_with([](entry&) {}));
  for (const std::uint32_t count : {0U, 1U, 3U}) {
    CHECK_FALSE(is_valid_with([=](entry& e) { e.count = count; }));
  }
  const std::string large(bundle_bytes_max / 2, 'x');
  CHECK_FALSE(is_valid_with([&](entry& e) { e = *make_bundle(1, 1, {large, large}); }));
  CHECK_FALSE(is_valid_with([](entry& e) { e.type = entry_type::control; }));
  CHECK_FALSE(is_valid_with([](entry& e) { e.data = e.data.part(e.data.view().substr(0, 5)); }));
  CHECK_FALSE(is_valid_with([](entry& e) { e.data = text(std::string(e.data.view()) + 'x'); }));
}

TEST_CASE("bundle: a follower acknowledges its last index, and applies up to the commit index") {
  auto h = follower_with_bundle(2);
  CHECK(h.take_sent<append_response>() == std::vector{accepted_to(4)});
  CHECK(commands_of(h.committed) == texts{"a", "b"});
  h.receive(2, 1, append_of(4, 1, 4));
  CHECK(commands_of(h.committed) == texts{"a", "b", "c", "d"});
}

TEST_CASE("bundle: a conflict in its middle keeps its start") {
  auto h = follower_with_bundle(1);
  h.receive(3, 2, append_of(3, 1, 5, {make_bundle(4, 2, {"x", "y"})}));
  CHECK(commands_of(h.committed) == texts{"a", "b", "c", "x", "y"});
  CHECK(commands_of(h.durable.log) == commands_of(h.committed));
}

TEST_CASE("bundle: a follower that has its start writes only the rest") {
  auto h = follower_with(disk_of({1, 2, 3}));
  const auto whole = make_bundle(1, 1, {"a", "b", "c", "d"});
  h.receive(2, 1, append_of(0, 0, 0, {part_of(whole, log_index{1}, log_index{2})}));
  h->step({node_id{2}, node_id{1}, term{1}, append_of(0, 0, 0, {whole})});
  CHECK(h->status().stable == log_index{2});
  const auto out = h->take_output();
  REQUIRE(out.write);
  CHECK(commands_of(out.write->entries) == texts{"c", "d"});
}

TEST_CASE("bundle: after a compaction in its middle, the rest is still applied") {
  auto h = follower_with_bundle(2);
  h.answers_fetches = false;
  h.compact(log_index{2});
  h.receive(2, 1, append_of(4, 1, 4));
  CHECK(commands_of(h.committed) == texts{"a", "b", "c", "d"});
}

TEST_CASE("bundle: a replica stops if a bundle contradicts a committed index in its middle") {
  auto h = follower_with(disk_with({1, 2, 3}, {1, 2, 2}, 2));
  h.receive(2, 2, append_of(3, 2, 2));
  h.receive(3, 3, append_of(0, 0, 0, {make_bundle(1, 1, {"a", "b", "c"})}));
  REQUIRE(h->conflict());
  CHECK(h->conflict()->kind == conflict_kind::entries_differ);
}

}  // namespace
}  // namespace troupe::raft::testing::bundle_test
