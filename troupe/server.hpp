// server: a complete node as a program: settings, logging, HTTP, accounts, TLS, metrics, backup,
// the console and graceful shutdown around your processors and modules. trouped is such a program.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "troupe/kinds.hpp"
#include "troupe/module.hpp"

namespace troupe {

class app;

/// What --help, --version and start-up errors say about the program.
struct program_info {
  std::string name{};         ///< default: the file name of the executable
  std::string version{};      ///< default: only Troupe's version is shown
  std::string description{};  ///< the first line of --help
};

struct without_nacos_t {
  explicit without_nacos_t() = default;
};
inline constexpr without_nacos_t without_nacos{};

class server {
 public:
  /// Creates the group `name` on a node that has just been opened.
  using group_maker = std::function<error(node& on, const std::string& name)>;

  /// A server with the Nacos module, unless Troupe was built with TROUPE_NACOS=OFF. Link
  /// troupe::server.
  server();
  /// A server without the Nacos module. Link troupe::server_core. The choice is recorded in the
  /// data directory and holds for the whole cluster: a node that differs is rejected.
  explicit server(without_nacos_t /*unused*/) {}

  /// Adds the processor's group. With a `form`, administrators can call the group from troupectl
  /// and the console.
  server& add(std::shared_ptr<processor> p, std::optional<text_form> form = {});
  /// Adds an app of durable actors; see actor.hpp.
  server& add(const app& added);
  /// See node::add_kind(). Groups are then created over HTTP, by troupectl, a client or a module.
  server& add_kind(std::string kind, processor_factory make, std::optional<text_form> form = {});
  /// The same with a kind_definition.
  server& add(kind_definition added, std::optional<text_form> form = {});
  /// Adds a group or kind in another way, such as by add_actor_processor() or add_actor_kind().
  server& add(std::string name, group_maker make, std::optional<text_form> form = {});
  /// Adds settings, HTTP routes, metrics or hooks. Modules start in the order in which they were
  /// added and stop in reverse order.
  server& add_module(std::shared_ptr<server_module> module);
  /// Declares the versions that a group's processor supports, 1 to 1 unless declared. A version
  /// becomes active, as command::version, once all nodes support it. run() fails if the range is
  /// empty, or if no group or kind of that name was added.
  server& versions(std::string group, std::uint32_t lowest, std::uint32_t highest);
  server& describe(program_info program);

  /// Serves until SIGTERM or SIGINT and returns the exit code: 0 after a graceful shutdown, 2 for
  /// an invalid setting, 3 if the node cannot start. Call it once, before the program starts a
  /// thread: an older thread would receive those signals. No other function blocks.
  [[nodiscard]] int run(int argc, const char* const* argv) const;

 private:
  program_info program_;
  std::vector<std::shared_ptr<server_module>> modules_;
  bool has_nacos_ = false;
  std::vector<std::pair<std::string, group_maker>> groups_;
  std::map<std::string, text_form> forms_;
  std::map<std::string, std::pair<std::uint32_t, std::uint32_t>> versions_;
};

}  // namespace troupe
