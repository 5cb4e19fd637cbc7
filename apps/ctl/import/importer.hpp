// importer: reads Nacos and Troupe, writes the differences, and reads Troupe again to verify. Never
// changes Nacos. Independent of the command line and of output.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "apps/ctl/cluster_client.hpp"
#include "apps/ctl/import/inventory.hpp"

namespace troupe::apps::importing {

struct source {
  cluster_client client;
  std::string root;    ///< "/nacos"
  std::string user{};  ///< empty: no login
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

/// Problems with single items are part of the result. After a failure, a new run resumes.
raft::expected<import_result, failure> import_from(const source& from, const cluster_client& into,
                                                   const import_options& options);

}  // namespace troupe::apps::importing
