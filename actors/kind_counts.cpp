#include "actors/kind_counts.hpp"

#include <mutex>

namespace troupe::actors {
namespace {

struct kind_count_table {
  std::mutex guard;
  counts_by_kind counts;
};

/// Never destroyed, because a node's threads may outlive main().
kind_count_table& counted_kinds() {
  static auto* const all = new kind_count_table;
  return *all;
}

}  // namespace

void start_counting_kind(const std::string& kind) {
  auto& all = counted_kinds();
  const std::scoped_lock lock(all.guard);
  all.counts.try_emplace(kind);
}

void add_to_kind(std::string_view kind, const kind_counts& more) {
  auto& all = counted_kinds();
  const std::scoped_lock lock(all.guard);
  const auto found = all.counts.find(kind);
  if (found == all.counts.end()) return;
  found->second.committed += more.committed;
  found->second.exceptions += more.exceptions;
  found->second.over_size += more.over_size;
  found->second.over_rate += more.over_rate;
}

counts_by_kind counts_of_kinds() {
  auto& all = counted_kinds();
  const std::scoped_lock lock(all.guard);
  return all.counts;
}

}  // namespace troupe::actors
