// shard_mode: which rules apply to one entry or query. They depend on the shard's feature level and
// on the kind of app, and nothing else in a shard tests those.
#pragma once

#include "codec/feature.hpp"

namespace troupe::durable {

struct shard_mode {
  /// Without a feature, all replicas must keep the earlier rules, as older programs do.
  codec::group_level level{};
  /// Handlers run in workers, so their work waits in inboxes.
  bool has_workers = false;
  /// The shard itself handles the work of that worker app's workflows.
  bool has_live_runs = false;

  static constexpr shard_mode of(codec::group_level level, bool has_workers, bool has_live_runs) {
    return {level, has_workers,
            has_workers && has_live_runs && codec::supports(level, codec::feature::live_runs)};
  }

  [[nodiscard]] constexpr bool supports(codec::feature wanted) const {
    return codec::supports(level, wanted);
  }
};

}  // namespace troupe::durable
