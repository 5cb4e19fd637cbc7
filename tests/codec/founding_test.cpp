#include "codec/founding.hpp"

#include <catch2/catch.hpp>

#include "samples.hpp"

namespace founding_codec_test {

using namespace troupe;
using raft::group_id;
using raft::node_id;

TEST_CASE("a founding state keeps its stored bytes") {
  codec::founding_state state{.is_complete = true};
  state.groups[group_id{7}] = {0,   codec::founding{{{node_id{1}, 5, true}}, 0, true}, {}, 9, true,
                               true};
  const auto record = codec::encode_founding_state(state);
  CHECK(samples::to_hex(record) == "969193930105c300c39091970700010009c3c3c090c3");
  CHECK(*codec::decode_founding_state(record) == state);
}

TEST_CASE("groups that share a confirmation take about 16 bytes each") {
  const codec::initial_members members{{node_id{1}, 5, true}, {node_id{2}, 6, false}};
  const codec::electorate deciders{1, group_id{3}, raft::log_index{8}, false, members};
  codec::founding_state state{.deciders = deciders, .nodes_with_history = {node_id{2}}};
  for (std::uint64_t i = 0; i < 1000; ++i) {
    state.groups[group_id{UINT64_MAX - i}].confirmed = {deciders, {members, 1, true}};
  }
  const auto record = codec::encode_founding_state(state);
  CHECK(record.size() < 17'000);
  CHECK(*codec::decode_founding_state(record) == state);
}

TEST_CASE("a founding state with a dangling reference or unsorted members is rejected") {
  const auto decodes = [](std::string_view hex) {
    return codec::decode_founding_state(samples::from_hex(hex)).has_value();
  };
  CHECK(decodes("96 90 90 91 970700000009c3c3 c0 90 c3"));
  CHECK_FALSE(decodes("96 90 90 91 970700010009c3c3 c0 90 c3"));
  CHECK(decodes("96 91 93 96 0105c3 0205c3 00c3 90 90 c0 90 c3"));
  CHECK_FALSE(decodes("96 91 93 96 0205c3 0105c3 00c3 90 90 c0 90 c3"));
}

TEST_CASE("a peer report keeps its bytes") {
  const codec::peer_report report{node_id{1}, "h:1", {{node_id{3}, "h:3", 2}}, 4, 5, "x", {"g"}};
  const auto record = codec::encode_peer_report(report);
  CHECK(samples::to_hex(record) == "9701a3683a31919303a3683a33020405c4017891a167");
  CHECK(*codec::decode_peer_report(record) == report);
}

}  // namespace founding_codec_test
