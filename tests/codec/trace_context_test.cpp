// The header traceparent, and the name of a group that carries one.
#include "codec/trace_context.hpp"

#include <catch2/catch.hpp>

namespace trace_context_test {

using namespace troupe::codec;

const trace_context sample{"0123456789abcdef0123456789abcdef", "00000000000000a1"};
const std::string ids = "-" + sample.trace_id + "-" + sample.span_id + "-";

TEST_CASE("a sampled traceparent is read, also with unknown flags or of a later version") {
  for (const auto& text :
       {"00" + ids + "01", "00" + ids + "fb", "07" + ids + "01", "07" + ids + "01-more"}) {
    CAPTURE(text);
    CHECK(decode_traceparent(text) == sample);
  }
}

TEST_CASE("a traceparent that is malformed or not sampled is ignored") {
  const auto good = encode_traceparent(sample);
  for (const auto& text :
       {"00" + ids + "00", "00" + ids + "1a", "ff" + ids + "01", good + "-more", "07" + ids + "01x",
        std::string(good).replace(3, 32, 32, '0'), std::string(good).replace(36, 16, 16, '0')}) {
    CAPTURE(text);
    CHECK_FALSE(decode_traceparent(text));
  }
  for (std::size_t at = 0; at < good.size(); ++at) {
    CAPTURE(at);
    CHECK_FALSE(decode_traceparent(good.substr(0, at)));
    CHECK_FALSE(decode_traceparent(std::string(good).replace(at, 1, "B")));
  }
}

}  // namespace trace_context_test
