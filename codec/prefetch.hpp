// prefetch: asks the CPU for a payload that a loop will read a few rounds later. With thousands of
// writes in flight, a payload has left the cache between any two steps of the write path.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "raft/bytes.hpp"

namespace troupe::codec {

/// How many elements a loop looks ahead.
constexpr std::size_t prefetch_distance = 4;

constexpr std::size_t cache_line_bytes = 64;

/// The addresses need not be valid.
inline void prefetch_addresses(std::uintptr_t first, std::uintptr_t end) {
  asm volatile("");  // or GCC finds that this function has no effect, and removes every call
  for (auto at = first - first % cache_line_bytes; at < end; at += cache_line_bytes) {
    __builtin_prefetch(reinterpret_cast<const void*>(at));  // NOLINT(performance-no-int-to-ptr)
  }
}

/// Only the start: the CPU detects by itself that a long payload is read in order.
inline void prefetch(std::string_view bytes) {
  const auto first = reinterpret_cast<std::uintptr_t>(bytes.data());
  prefetch_addresses(first, first + std::min(bytes.size(), 8 * cache_line_bytes));
}

/// The first `bytes` of an object, and the reference counts that std::make_shared puts before it.
inline void prefetch_shared(const void* object, std::size_t bytes) {
  constexpr std::size_t counts_bytes = 16;
  const auto first = reinterpret_cast<std::uintptr_t>(object);
  prefetch_addresses(first - counts_bytes, first + bytes);
}

/// For a loop that also copies or drops the payload.
inline void prefetch_with_owner(const raft::bytes& payload) {
  prefetch_shared(payload.owner(), cache_line_bytes / 2);
  prefetch(payload.view());
}

}  // namespace troupe::codec
