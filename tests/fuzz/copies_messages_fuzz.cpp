// The sync requests, responses and saved state for ephemeral instances.
#include "nacos/naming/copies/copies_codec.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

namespace {

/// An instance is a few bytes on the wire and 400 in memory.
constexpr fuzz::memory_limit limit{512, 16'384};

/// Their instances are shared pointers, so values are compared by their encoding.
template <class Decode>
void check(std::string_view bytes, Decode decode) {
  const auto first = [&] {
    const fuzz::memory_meter meter(limit, bytes.size());
    return decode(bytes);
  }();
  if (!first) return fuzz::demand_named(first.error().what);
  const auto encoded = naming::encode(*first);
  const auto second = decode(std::string_view(encoded));
  fuzz::demand(static_cast<bool>(second), "what was encoded can be decoded", encoded);
  fuzz::demand(naming::encode(*second) == encoded, "equal values have equal bytes", encoded);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto input = fuzz::view_of(data, size);
  if (input.front() % 3 == 0) {
    check(input.substr(1), naming::decode_question);
  } else if (input.front() % 3 == 2) {
    check(input.substr(1), naming::decode_saved);
  } else {
    check(input.substr(1), naming::decode_answer);
  }
  return 0;
}
