#include "apps/ctl/backup/retention.hpp"

#include <algorithm>
#include <map>

#include "codec/backup_format.hpp"

namespace troupe::apps {
namespace {

auto shard_counts_in(const std::vector<std::string>& groups) {
  std::map<std::string_view, std::size_t> counts;
  for (const auto& group : groups) ++counts[codec::app_of_shard(group)];
  return counts;
}

}  // namespace

bool covers(const std::vector<std::string>& newer, const std::vector<std::string>& older) {
  return std::ranges::includes(shard_counts_in(newer), shard_counts_in(older));
}

bool is_ahead(const std::vector<saved_group>& then, const std::vector<saved_group>& now) {
  std::map<std::string_view, raft::log_index> present;
  for (const auto& saved : now) present[saved.group.name] = saved.group.index;
  return std::ranges::any_of(
      then, [&](const auto& old) { return old.group.index > present[old.group.name]; });
}

}  // namespace troupe::apps
