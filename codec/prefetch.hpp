// prefetch: asks the CPU for a payload that a loop will read a few rounds later. With thousands of
// writes in flight, a payload has left the cache between any two steps of the write path.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace troupe::codec {

/// How many elements a loop looks ahead.
constexpr std::size_t prefetch_distance = 4;

/// Only the start: the CPU detects by itself that a long payload is read in order.
inline void prefetch(std::string_view bytes) {
  asm volatile("");  // or GCC finds that this function has no effect, and removes every call
  constexpr std::size_t line_bytes = 64;
  const auto size = std::min(bytes.size(), 8 * line_bytes);
  for (std::size_t at = 0; at < size; at += line_bytes) __builtin_prefetch(bytes.data() + at);
}

}  // namespace troupe::codec
