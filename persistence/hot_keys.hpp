// hot_keys: which of a processor's keys the store keeps in a table in memory, where reads and
// repeated writes are cheap (database/hot_rows.hpp). It never changes what a read returns.
#pragma once

#include <bitset>
#include <cstdint>
#include <string_view>

namespace troupe::persistence {

struct hot_keys {
  /// Best for keys that are seldom scanned, since a scan copies every changed row.
  std::bitset<256> first_bytes{};
  std::uint64_t bytes_max = 0;

  [[nodiscard]] bool has(std::string_view key) const {
    return !key.empty() && first_bytes[static_cast<unsigned char>(key.front())];
  }
  [[nodiscard]] bool has_any_with(std::string_view prefix) const {
    return prefix.empty() ? first_bytes.any() : has(prefix);
  }
  friend bool operator==(const hot_keys&, const hot_keys&) = default;
};

}  // namespace troupe::persistence
