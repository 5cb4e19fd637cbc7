// One field list as encoder and decoder.
#include "codec/fields.hpp"

#include <catch2/catch.hpp>
#include <optional>
#include <vector>

#include "tests/codec/samples.hpp"

namespace fields_test {

using namespace troupe;
namespace as = codec::as;

struct endpoint {
  std::string host;
  std::uint16_t port = 0;
  friend bool operator==(const endpoint&, const endpoint&) = default;
};

struct lease {
  raft::node_id node;
  std::vector<endpoint> endpoints;
  std::optional<double> weight;
  bool renewed = false;
  friend bool operator==(const lease&, const lease&) = default;
};

void fields(auto& f, codec::is<endpoint> auto& m) {
  f("host", m.host, as::name{4});
  f("port", m.port);
}

void fields(auto& f, codec::is<lease> auto& m) {
  f("node", m.node);
  f.require(!m.node.is_none(), "node: is none");
  f("endpoints", m.endpoints, as::list{2, "endpoint", as::tuple{2}});
  f("weight", m.weight, as::optional{as::between{0, 1}});
  f("renewed", m.renewed);
}

namespace {

const lease sample{raft::node_id{3}, {{"a", 80}}, 0.5, true};

std::string encoded(const lease& l) {
  codec::field_writer w;
  w.open_array();
  fields(w, l);
  w.close_array();
  return std::move(w).take();
}

raft::expected<lease, codec::decode_error> decoded(std::string_view bytes) {
  codec::field_reader r(bytes);
  r.tuple("lease", 4);
  return r.finish(r.read<lease>());
}

std::string error_of(const std::string& bytes) {
  const auto result = decoded(bytes);
  return result ? "accepted" : result.error().what;
}

}  // namespace

TEST_CASE("a field list writes its fields in order and reads them back") {
  CHECK(samples::to_hex(encoded(sample)) == "94039192a1615091cb3fe0000000000000c3");
  CHECK(decoded(encoded(sample)).value() == sample);
  const lease empty{raft::node_id{1}, {}, {}, false};
  CHECK(samples::to_hex(encoded(empty)) == "94019090c2");
  CHECK(decoded(encoded(empty)).value() == empty);
}

TEST_CASE("the reader of a field list names the first field that breaks its rule") {
  const raft::node_id one{1};
  CHECK(error_of(encoded({{}, {{"", 1}}, {}, false})) == "node: is none");
  CHECK(error_of(encoded({one, {{"", 1}}, 2, false})) == "host: is empty");
  CHECK(error_of(encoded({one, {{"abcde", 1}}, {}, false})) == "host: has more than 4 bytes");
  CHECK(error_of(encoded({one, std::vector<endpoint>(3), {}, false})) ==
        "endpoints: has more than 2 elements");
  CHECK(error_of(encoded({one, {}, 2, false})) == "weight: is not between 0 and 1");
  CHECK(error_of("\x94\x01\x91\x92\xa1h\xce\x01\x01\x01\x01\x90\xc2") == "port: is above 65535");
  CHECK(error_of("\x94\x01\x90\x90") == "renewed: is missing");
  CHECK(error_of(encoded(sample) + '\x01') == "payload: has more fields than it should");
}

TEST_CASE("an open array counts only its own elements, also beyond a one-byte header") {
  for (const std::size_t elements : {1, 15, 16, 70'000}) {
    codec::field_writer w;
    w.open_array();
    w.map(1);
    w.text("key");
    w.array(1);
    w.nil();
    for (std::size_t i = 1; i < elements; ++i) w.integer(i);
    w.close_array();
    const auto bytes = std::move(w).take();
    codec::field_reader r(bytes);
    CHECK(r.array("outer", SIZE_MAX) == elements);
    CHECK(r.map("first", 1) == 1);
  }
}

}  // namespace fields_test
