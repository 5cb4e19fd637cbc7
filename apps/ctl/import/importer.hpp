// importer: reads Nacos and Troupe, writes what differs, and reads Troupe again to see that it is
// there. Changes nothing in Nacos. Knows nothing of the command line and of how results are shown.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "apps/ctl/cluster_client.hpp"
#include "apps/ctl/import/inventory.hpp"

namespace troupe::apps::moving {

struct source {
  cluster_client client;
  std::string root;    ///< "/nacos"
  std::string user{};  ///< empty: nobody signs in
  std::string password{};
};

struct import_options {
  std::set<std::string> namespaces;  ///< empty: all that either server lists
  std::set<std::string> parts;       ///< of "configs", "services", "users"; empty: all
  bool checks_only = false;
  bool prunes = false;
  bool overwrites = false;
  std::size_t jobs = 8;
};

struct import_result {
  comparison after;
  std::map<kind, std::size_t> written;
};

/// What is wrong with single items is in the result. After a failure a new run goes on.
raft::expected<import_result, failure> import_from(const source& from, const cluster_client& into,
                                                   const import_options& options);

}  // namespace troupe::apps::moving
