#include "apps/ctl/backup/retention.hpp"

#include <algorithm>
#include <map>

#include "codec/backup_format.hpp"
#include "codec/group_name.hpp"

namespace troupe::apps {
namespace {

auto shard_counts_in(const std::vector<std::string>& groups) {
  std::map<std::string_view, std::size_t> counts;
  for (const auto& group : groups) ++counts[codec::app_of_shard(group)];
  return counts;
}

}  // namespace

std::vector<std::string> lasting_names(const codec::backup_head& head) {
  auto names = head.groups;
  for (const auto& app : head.apps) {
    if (!app.is_kind() || app.is_partial) continue;
    std::erase_if(names, [&](const auto& name) { return codec::kind_named_by(name) == app.name; });
    names.push_back(app.name);
  }
  return names;
}

bool covers(const std::vector<std::string>& newer, const std::vector<std::string>& older) {
  return std::ranges::includes(shard_counts_in(newer), shard_counts_in(older));
}

bool is_ahead(const std::vector<saved_group>& then, const std::vector<saved_group>& now) {
  std::map<std::string_view, raft::log_index> present;
  for (const auto& saved : now) {
    if (!saved.was_removed()) present[saved.group.name] = saved.group.index;
  }
  std::map<std::string_view, bool> is_kept;  // by group, or by kind
  for (const auto& old : then) {
    if (old.was_removed()) continue;
    const std::string_view name = old.group.name;
    const auto found = present.find(name);
    if (found != present.end() && found->second < old.group.index) return true;
    is_kept[old.is_of_kind ? codec::app_of_shard(name) : name] |= found != present.end();
  }
  return std::ranges::any_of(is_kept, [](const auto& each) { return !each.second; });
}

bool has_all_of(const std::vector<saved_group>& now, const std::vector<saved_group>& then) {
  std::map<std::string_view, raft::log_index> present;
  for (const auto& saved : now) present[saved.group.name] = saved.group.index;
  return std::ranges::all_of(
      then, [&](const saved_group& old) { return old.group.index <= present[old.group.name]; });
}

}  // namespace troupe::apps
