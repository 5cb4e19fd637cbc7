#include "apps/ctl/backup/retention.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "codec/backup_format.hpp"

namespace troupe::apps {
namespace {

/// A backup has an app's shards in order.
auto indexes_by_app(const std::vector<saved_group>& groups) {
  std::map<std::string_view, std::vector<raft::log_index>> indexes;
  for (const auto& saved : groups) {
    indexes[codec::app_of_shard(saved.group.name)].push_back(saved.group.index);
  }
  return indexes;
}

}  // namespace

bool covers(const std::vector<std::string>& newer, const std::vector<std::string>& older) {
  std::set<std::string_view> names;
  for (const auto& group : newer) names.insert(codec::app_of_shard(group));
  return std::ranges::all_of(
      older, [&](const auto& group) { return names.contains(codec::app_of_shard(group)); });
}

bool is_ahead(const std::vector<saved_group>& then, const std::vector<saved_group>& now) {
  auto present = indexes_by_app(now);
  return std::ranges::any_of(indexes_by_app(then), [&](const auto& old) {
    const auto& indexes = present[old.first];
    return indexes.size() == old.second.size() &&
           !std::ranges::equal(old.second, indexes, std::less_equal<>());
  });
}

}  // namespace troupe::apps
