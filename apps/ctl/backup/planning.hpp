// planning: asks a running cluster what a backup has to contain, and pins its apps. The rules are
// in backup/rules/backup_contents.hpp. Independent of files.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "apps/ctl/backup/app_view.hpp"
#include "apps/ctl/backup/replicas.hpp"

namespace troupe::apps {

struct backup_plan {
  codec::backup_head head;
  /// Those in the head, empty ones, and each app or kind that has a warning.
  std::map<std::string, planned_group> groups;
  /// Of the apps with several shards. Their shards come first in the head, and the groups of kinds
  /// last. Neither are in `groups`.
  std::vector<std::shared_ptr<app_view>> views{};
  bool is_of_all_groups = false;
  apps_by_name apps{};                   ///< the selected ones, as they were when the backup began
  std::vector<std::string> endpoints{};  ///< for pinning groups, best first
  bool is_directory_current = true;
};

/// Plans a backup that starts now. Empty `groups` means all groups.
raft::expected<backup_plan, failure> plan_backup(session& s,
                                                 const std::vector<std::string>& groups);

/// The highest feature level of any group, as backup_head::level.
std::uint32_t level_to_record(const std::vector<group_listing>& listings);

}  // namespace troupe::apps
