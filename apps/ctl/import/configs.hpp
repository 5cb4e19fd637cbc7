// configs: configurations and their betas: read from either server, and copied by replaying their
// history. Knows nothing of which ones differ.
//
// The import keeps no state. Each row that it adds to Troupe's history names the change of Nacos
// that it stands for, so the newest row says where to go on, or that somebody else has written.
#pragma once

#include <string>

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::moving {

/// Their names, in records that read_config() completes.
inventory list_configs(const server& from, const std::string& name_space);
/// With its beta, and checksums for contents. Empty when it was removed since it was listed.
inventory read_config(const server& from, const item& which, const record& listed);

struct config_copier {
  const server& nacos;
  const server& troupe;
  bool overwrites = false;  ///< else what was last changed in Troupe itself is refused

  void copy(const item& which, const record& listed) const;
  void remove(const item& which) const;
  void copy_beta(const item& which, const record& listed) const;
  void remove_beta(const item& which) const;
};

}  // namespace troupe::apps::moving
