// kind_counts: what the groups of each kind have done in this process. Unlike a sum over the node's
// replicas, these counts do not fall when a group leaves it, so a monitor can take their rates.
// Thread-safe. Independent of how they are shown.
//
// Limit: one record for each kind that the program has added.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace troupe::actors {

struct kind_counts {
  std::uint64_t committed = 0;  ///< entries that were applied while this node led their group
  std::uint64_t exceptions = 0;
  // Commands that a quota has rejected.
  std::uint64_t over_size = 0;
  std::uint64_t over_rate = 0;
};
using counts_by_kind = std::map<std::string, kind_counts, std::less<>>;

void start_counting_kind(const std::string& kind);
/// Does nothing unless start_counting_kind() was called with that name.
void add_to_kind(std::string_view kind, const kind_counts& more);
counts_by_kind counts_of_kinds();

}  // namespace troupe::actors
