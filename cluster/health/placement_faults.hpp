// placement_faults: where the directory's records fall short of what placement promises. Pure
// functions of the directory, independent of how faults are shown.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/report.hpp"
#include "cluster/placement/directory/records.hpp"

namespace troupe::health {

/// These appear in JSON and as metric labels.
inline constexpr std::string_view missing_replica_fault = "missing_replica";
inline constexpr std::string_view zone_majority_fault = "zone_majority";
inline constexpr std::string_view misplaced_fault = "misplaced";
inline constexpr std::array placement_fault_names{missing_replica_fault, zone_majority_fault,
                                                  misplaced_fault};

/// Refers to the directory, which must outlive it.
class placement_faults {
 public:
  explicit placement_faults(const placement::directory& state);

  /// None while placement is disabled.
  [[nodiscard]] std::vector<std::string_view> of(const placement::group_record& group) const;

 private:
  const placement::directory* state_;
  std::size_t usable_zones_ = 0;
  std::map<std::string, std::size_t> usable_zones_of_kinds_;  ///< those with a layout
};

placed_app placed_app_of(const placement::directory& state, const placement::app_record& app);
/// "joining", "up", "down" or "lost".
std::string_view state_of_node(const placement::directory& state,
                               const placement::node_record& node, std::uint64_t now_ms);
/// 0 if the group is not moving.
std::uint64_t move_age_ms(const placement::group_record& group, std::uint64_t now_ms);

}  // namespace troupe::health
