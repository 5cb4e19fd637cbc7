// actors_extension: adds the routes, permissions and metrics of durable actors to the HTTP server
// (docs/reference/http.md). Independent of how a node hosts its apps.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "codec/group_level.hpp"
#include "durable/host/hosted_app.hpp"
#include "http/actors/app_tallies.hpp"
#include "http/extension.hpp"

namespace troupe::http {

/// Called for each request, from any thread: apps are added after the routes.
struct app_source {
  /// Null if this node does not run the app.
  std::function<std::shared_ptr<durable::hosted_app>(const std::string& name)> find;
  std::function<std::vector<std::shared_ptr<durable::hosted_app>>()> all;
  /// Calls `done` once, on any thread.
  using check = std::function<void(const std::string& name, std::function<void(error)> done)>;
  check explain_missing;  ///< why `find` has returned null
  check check_start;      ///< why the app must not be started now, or code ok
  /// The cluster's feature level.
  std::function<codec::group_level()> level = [] { return codec::newest_group_level; };
  std::shared_ptr<app_tallies> tallies = std::make_shared<app_tallies>();
};

/// For an app that `find` has not found.
void respond_without_app(const app_source& apps, const exchange_ptr& call, const std::string& name);

extension actors_extension(const app_source& apps);

}  // namespace troupe::http
