// backup_survey: asks a running cluster which groups it has, for a backup that begins. The rules
// are in backup/rules/backup_contents.hpp. Independent of how the groups are saved. Blocks.
#pragma once

#include <string>
#include <vector>

#include "backup/app_views.hpp"
#include "backup/rules/backup_contents.hpp"

namespace troupe::groups {

/// Something that the backup leaves out, or cannot vouch for.
struct backup_note {
  std::string name;  ///< of a group, app or kind
  std::string warning;
  bool is_doubt = true;  ///< acknowledged writes may be missing
};

struct surveyed_backup {
  backup_survey survey;  ///< without the versions of apps with several shards, which views have
  std::vector<backup_note> notes{};

  /// For a group or an app of which no running node has any data. Fails if `selection` names it.
  error leave_out(const std::string& name, const std::vector<std::string>& selection);
};

/// `state` is this node's directory. Errors: refused, or a retriable one.
raft::expected<surveyed_backup, error> survey_for_backup(node& on, const durable::app_views& views,
                                                         const placement::directory& state,
                                                         const std::vector<std::string>& selection);

}  // namespace troupe::groups
