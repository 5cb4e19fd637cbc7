// hot_keys_fixture: hot keys for tests, by the first characters of their names. Independent of
// any store.
#pragma once

#include <cstdint>
#include <string_view>

#include "persistence/hot_keys.hpp"

namespace troupe::persistence {

inline hot_keys hot_keys_of(std::string_view first_bytes, std::uint64_t bytes_max) {
  hot_keys keys{.bytes_max = bytes_max};
  for (const char first : first_bytes) keys.first_bytes.set(static_cast<unsigned char>(first));
  return keys;
}

}  // namespace troupe::persistence
