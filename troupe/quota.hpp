// quota: how much a group of a kind may store, and how fast it may be written to. See
// docs/how-to/set-quotas.md. Independent of where quotas are stored and how they are enforced.
#pragma once

#include <cstdint>
#include <optional>

namespace troupe {

/// For group_catalog::set_quota(), which leaves a limit without a value as it is. A value is from 1
/// to `value_max`, `unlimited` or `inherit`.
struct quota {
  /// No limit. A group with this value has none even if its kind has one.
  static constexpr std::uint64_t unlimited = UINT64_MAX;
  /// Clears the setting: a group then has the limit of its kind, and a kind has none.
  static constexpr std::uint64_t inherit = UINT64_MAX - 1;
  /// 4 PiB, which JSON can still carry exactly.
  static constexpr std::uint64_t value_max = std::uint64_t{1} << 52U;

  /// Bytes of the processor's keys and values. From that size on, commands fail with disk_full and
  /// the reason size_quota.
  std::optional<std::uint64_t> size_max{};
  /// Bytes of commands per second. Further commands fail with overloaded and the reason rate_quota.
  std::optional<std::uint64_t> write_rate_max{};
  friend bool operator==(const quota&, const quota&) = default;
};

/// A group's quota and its use, as one replica knows them.
struct quota_status {
  quota limits{};  ///< in force; one without a value does not limit
  quota own{};     ///< the group's overrides, which may be quota::unlimited
  /// Only with a size limit. After a start it is too low until `is_size_exact`.
  std::uint64_t size = 0;
  bool is_size_exact = false;
  /// Only on the leader, with any limit: the bytes of the commands accepted in the last second.
  std::uint64_t write_rate = 0;
};

}  // namespace troupe
