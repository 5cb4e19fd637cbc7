// nacos_parts: what the Nacos handlers of both transports use besides the groups. Independent of
// who creates the parts.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "actors/queue_table.hpp"
#include "http/access/access_services.hpp"
#include "http/cluster/cluster_services.hpp"
#include "http/wire/request_counts.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

class config_table;
class namespace_table;

struct nacos_parts {
  naming_services naming;
  access_services access;
  std::shared_ptr<config_table> configs;
  cluster_services cluster;
  /// Whether this node is a member of a group; empty: it is a member of all.
  std::function<bool(const std::string& group)> takes_part_in;
  std::shared_ptr<namespace_table> namespaces{};  ///< for HTTP only
  std::shared_ptr<request_counts> requests = std::make_shared<request_counts>();
  std::shared_ptr<actors::queue_table> queues = std::make_shared<actors::queue_table>();
};

}  // namespace troupe::http
