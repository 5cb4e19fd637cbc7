// kind_layout: how many replicas the groups of a kind have, and in which zones. A client's request
// and the directory's record both hold one. Independent of how it is enforced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::codec {

inline constexpr std::size_t layout_zones_max = 25;
inline constexpr std::size_t zone_bytes_max = 255;

/// The default one restricts nothing.
struct kind_layout {
  std::uint32_t replicas = 0;        ///< 3 or 5; 0: as many as the cluster's shards have
  std::vector<std::string> zones{};  ///< sorted and free of duplicates; empty: any zone
  bool one_per_zone = false;
  friend bool operator==(const kind_layout&, const kind_layout&) = default;
};

}  // namespace troupe::codec
