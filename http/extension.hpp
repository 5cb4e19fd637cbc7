// extension: what a module adds to the HTTP server. Every member may be empty. Independent of what
// the module does.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "groups/cluster_view.hpp"
#include "http/access/access_rules.hpp"
#include "http/wire/router.hpp"

namespace prometheus {
struct MetricFamily;
}

namespace troupe::http {

class guard;

struct console_page {
  std::string title;
  std::string path;
};

struct extension {
  std::string name;  ///< of the module; empty for a part of the server itself
  /// Called once, after the server's own routes were added. The guard outlives the routes.
  std::function<void(router&, const guard&)> add_routes;
  /// The access rule for a request, if it is the module's.
  std::function<std::optional<access_need>(const request&)> need_of;
  /// A response that replaces the handler's. Called before authentication.
  std::function<std::optional<response>(const request&)> reject;
  /// Appends the reasons why the node is not ready.
  std::function<void(std::vector<std::string>&)> check_readiness;
  std::function<void(const node_status&, std::vector<prometheus::MetricFamily>&)> add_metrics;
  /// Completes requests that wait for a change, so that the server can shut down.
  std::function<void()> drain;
  std::vector<console_page> pages;
};

using extensions_ptr = std::shared_ptr<const std::vector<extension>>;

}  // namespace troupe::http
