// shard_names: reads the names that codec::shard_group_name() makes, and names the query for an
// app's shard count. Independent of whether such an app exists.
#pragma once

#include <string>
#include <string_view>

namespace troupe::groups {

inline constexpr std::string_view shard_count_suffix = ":shards";

/// Any node responds to a query of this name with the app's shard count, in decimal.
inline std::string shard_count_name(std::string_view app) {
  return std::string(app).append(shard_count_suffix);
}

/// `APP` for `APP:NUMBER` and for shard_count_name(APP); any other name itself.
inline std::string_view app_named_by(std::string_view group) {
  const auto colon = group.find(':');
  if (colon == std::string_view::npos) return group;
  const auto suffix = group.substr(colon);
  const bool is_number = suffix.size() > 1 && suffix.find_last_not_of("0123456789") == 0;
  return is_number || suffix == shard_count_suffix ? group.substr(0, colon) : group;
}

}  // namespace troupe::groups
