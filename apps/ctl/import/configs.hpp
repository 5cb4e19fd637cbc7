// configs: reads configurations and their betas from either server, and copies them by replaying
// their history. Independent of comparing them.
//
// The import keeps no state. Each row that it adds to Troupe's history names the Nacos change that
// it replays, so the newest row shows where to resume, or that another client has written since.
//
// The history is replayed only when a configuration differs, and within Troupe's limits. It is not
// compared, and not copied for deleted configurations. A note names the versions that Troupe
// rejects, and the releases by tag or by rule that the history shows. A configuration that a client
// encrypted keeps its data key. Nacos 3 does not return `use`, `effect` and `schema`.
#pragma once

#include <string>

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::importing {

/// Their names, in records that read_config() completes.
inventory list_configs(const server& from, const std::string& name_space);
/// Includes its beta, with checksums instead of contents. Empty if removed since it was listed.
inventory read_config(const server& from, const item& which, const record& listed);

struct config_copier {
  const server& nacos;
  const server& troupe;
  bool overwrites = false;  ///< otherwise a configuration last changed in Troupe is rejected

  /// Returns a note on what was left out, or an empty string.
  [[nodiscard]] std::string copy(const item& which, const record& listed) const;
  void remove(const item& which) const;
  void copy_beta(const item& which, const record& listed) const;
  void remove_beta(const item& which) const;
};

}  // namespace troupe::apps::importing
