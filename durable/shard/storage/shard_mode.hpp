// shard_mode: which rules apply to one entry or query. They depend on the shard's feature level and
// on the kind of app, and nothing else in a shard tests those.
#pragma once

#include "codec/group_level.hpp"

namespace troupe::durable {

struct shard_mode {
  /// Level 3: inboxes, options, counted tables and key periods. Below it, all replicas must keep
  /// the rules of level 2.
  bool has_level_3 = false;
  /// Level 4: journals in rows, operators' commands for runs, and keys that survive a restore.
  bool has_level_4 = false;
  /// Level 5: repairs, retention and going back keep accepted work, and errors have reasons.
  bool has_level_5 = false;
  /// Handlers run in workers, so their work waits in inboxes.
  bool has_workers = false;
  /// The shard itself handles the work of that worker app's workflows.
  bool has_live_runs = false;

  static constexpr shard_mode of(codec::group_level level, bool has_workers, bool has_live_runs) {
    const bool has_level_4 = level >= codec::group_level::level_4;
    return {level >= codec::group_level::level_3, has_level_4, level >= codec::group_level::level_5,
            has_workers, has_workers && has_level_4 && has_live_runs};
  }
};

}  // namespace troupe::durable
