// msgpack_walk: validates one msgpack object and visits its values in order, without allocating.
// Every decoder of untrusted bytes starts with it. Independent of what the values mean.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "codec/msgpack_head.hpp"

namespace troupe::codec {

enum class walk_error : std::uint8_t {
  none,
  truncated,
  invalid_byte,  ///< a byte that starts no msgpack value
  signed_number,
  extension,
  rejected,  ///< by the visitor
  too_deep,
  too_many_values,
};

struct walk_result {
  walk_error error = walk_error::none;
  /// Without an error: the size of the object. For `truncated`: where the missing part starts.
  /// Otherwise: where the offending value starts.
  std::size_t offset = 0;
};

/// Explains why head_reader could not read the value that starts at `offset`.
walk_result diagnose_head(std::string_view bytes, std::size_t offset);

/// Calls `visit(head)` for each value of the object at the start of `bytes`; the visitor returns
/// false to stop. An array or map counts as one value and one level of depth.
template <std::size_t DepthMax, class Visit>
walk_result walk_object(std::string_view bytes, std::size_t values_max, const Visit& visit) {
  head_reader in(bytes);
  // Values still expected at each level. Level 0 is the object itself.
  std::array<std::uint64_t, DepthMax + 1> expected = {1};
  std::size_t depth = 0;
  for (std::size_t values = 0;; ++values) {
    const auto offset = bytes.size() - in.left();
    while (expected[depth] == 0) {
      if (depth == 0) return {walk_error::none, offset};
      --depth;
    }
    --expected[depth];
    const auto head = in.next();
    if (head.kind == head_kind::none) return diagnose_head(bytes, offset);
    if (!visit(head)) return {walk_error::rejected, offset};
    if (head.kind == head_kind::array || head.kind == head_kind::map) {
      if (++depth > DepthMax) return {walk_error::too_deep, offset};
      expected[depth] = head.kind == head_kind::map ? 2 * head.number : head.number;
    }
    if (values == values_max) return {walk_error::too_many_values, offset};
  }
}

}  // namespace troupe::codec
