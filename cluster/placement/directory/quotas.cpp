#include "cluster/placement/directory/quotas.hpp"

#include <array>

#include "cluster/placement/directory/apply.hpp"

namespace troupe::placement {
namespace {

constexpr std::array quota_limits{&quota::size_max, &quota::write_rate_max};

template <class Map>
quota quota_in(const Map& quotas, const typename Map::key_type& key) {
  const auto* found = lookup(quotas, key);
  return found != nullptr ? *found : quota{};
}

template <class Map>
void store_quota(Map& quotas, const typename Map::key_type& key, const quota& setting) {
  quotas.erase(key);
  if (setting != quota{}) quotas[key] = setting;
}

}  // namespace

std::string problem_of_quota(const quota& change) {
  for (const auto limit : quota_limits) {
    const auto value = (change.*limit).value_or(quota::inherit);
    if (value >= quota::inherit || (value != 0 && value <= quota::value_max)) continue;
    return std::string(limit == &quota::size_max ? "size_max" : "write_rate_max") + ": is " +
           std::to_string(value) + "; use 1 byte to 4 PiB, unlimited or inherit";
  }
  return {};
}

quota stored_quota(const directory& state, const std::string& kind, group_id group) {
  return group.is_none() ? quota_in(state.kind_quotas, kind) : quota_in(state.group_quotas, group);
}

quota changed_quota(quota stored, const quota& change, bool is_of_kind) {
  stored = completed_quota(change, stored);
  for (const auto limit : quota_limits) {
    auto& value = stored.*limit;
    if (value == quota::inherit || (is_of_kind && value == quota::unlimited)) value.reset();
  }
  return stored;
}

quota completed_quota(const quota& own, const quota& other) {
  return {own.size_max ? own.size_max : other.size_max,
          own.write_rate_max ? own.write_rate_max : other.write_rate_max};
}

quota limits_of(const directory& state, group_id group) {
  const auto* record = lookup(state.groups, group);
  if (record == nullptr) return {};
  return changed_quota(stored_quota(state, record->app), quota_in(state.group_quotas, group), true);
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const set_quota& asked) {
  if (!problem_of_quota(asked.change).empty()) return reject(rejection_code::invalid_argument);
  if (!state.is_kind(asked.kind)) return reject(rejection_code::unknown_app);
  const bool is_of_kind = asked.group.is_none();
  const auto* group = lookup(state.groups, asked.group);
  if (!is_of_kind && (group == nullptr || group->app != asked.kind)) {
    return reject(rejection_code::unknown_group, {}, asked.group);
  }
  const auto setting =
      changed_quota(stored_quota(state, asked.kind, asked.group), asked.change, is_of_kind);
  is_of_kind ? store_quota(state.kind_quotas, asked.kind, setting)
             : store_quota(state.group_quotas, asked.group, setting);
  return {};
}

}  // namespace troupe::placement
