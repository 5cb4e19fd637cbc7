// module_host: runs the hooks of a server's modules and collects what they register. Independent of
// what any module does.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "http/server.hpp"
#include "processors/configuration.hpp"
#include "server/options_table.hpp"
#include "troupe/module.hpp"
#include "troupe/node.hpp"

namespace troupe::apps {

/// The parts of a starting server. Built-in modules use them directly.
struct server_assembly {
  const trouped_options& options;
  std::shared_ptr<node> running;
  http::server_options http_options;
  http::server_parts http;
  /// For the group that stores accounts, which is added after all modules are set up.
  std::vector<processors::configuration::part_ptr> configuration_parts{};
  /// Called during a shutdown, after leadership was transferred. Each blocks until the module's
  /// own clients have left, or until the deadline.
  std::vector<std::function<void(std::chrono::steady_clock::time_point)>> client_waits{};
  /// Further ports for the start-up message, such as "gRPC at 127.0.0.1:9101".
  std::vector<std::function<std::string()>> ports{};
  /// Destroyed after the node has stopped, and before the node.
  std::vector<std::shared_ptr<void>> kept{};
};

class module_host {
 public:
  explicit module_host(std::vector<std::shared_ptr<server_module>> modules)
      : modules_(std::move(modules)) {}

  /// Appends the modules' settings to `to`. They are valid while this object exists.
  error declare(program& to);
  error setup(server_assembly& server);
  error start();
  void drain();
  /// Stops the modules that were set up, in reverse order.
  void stop();

 private:
  std::vector<std::shared_ptr<server_module>> modules_;
  std::size_t set_up_ = 0;
  std::deque<std::string> texts_;            ///< what the settings point to
  std::set<std::string> taken_;              ///< the routes and metric names of all modules
  std::vector<std::shared_ptr<void>> kept_;  ///< what modules got in declare()
};

}  // namespace troupe::apps

namespace troupe {

class module_settings::internals {
 public:
  const char* section;
  std::vector<apps::setting>& settings;
  std::deque<std::string>& texts;
  std::string& auth_request;  ///< see apps::program
  std::string& tls_request;
  bool is_declared = false;
};

class module_context::internals {
 public:
  struct route {
    std::string method;
    std::string pattern;
    http::handler handle;
    http::access_class access;
  };
  struct metric {
    std::string name;
    std::string help;
    bool is_counter;
    std::function<double()> read;
  };

  apps::server_assembly& server;
  std::set<std::string>& taken;  ///< the routes and metric names of all modules
  http::extension extension{};
  std::vector<route> routes{};
  std::vector<metric> metrics{};
  std::vector<std::function<std::string()>> checks{};
  error failure{};  ///< the first invalid registration
  bool is_set_up = false;
};

}  // namespace troupe
