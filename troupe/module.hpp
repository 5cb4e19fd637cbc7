// module: extends a troupe::server with settings, groups, HTTP routes, readiness checks, metrics,
// console pages and shutdown hooks. Nacos compatibility is such a module.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "troupe/group.hpp"
#include "troupe/processor.hpp"

namespace troupe::http {
class authenticator;
class exchange;
class parameters;
}  // namespace troupe::http

namespace troupe {

class node;

struct setting_options {
  bool is_required = false;
  bool is_secret = false;  ///< the value never appears in --help or in an error message
};

/// A module's settings. Each can be given as a flag (--tax-rate), a variable (TROUPE_TAX_RATE) or
/// a line of the --config file. The current content of `value` is the default, and `value` holds
/// the result when server_module::setup() is called. A name consists of lower-case letters, digits
/// and '-'; run() fails if it is invalid or taken.
class module_settings {
 public:
  void add(std::string name, std::string& value, std::string help, setting_options options = {});
  void add(std::string name, bool& value, std::string help);
  void add(std::string name, std::uint64_t& value, std::string help, std::uint64_t least = 0,
           std::uint64_t most = std::numeric_limits<std::uint32_t>::max());

  /// Internal: see server/module_host.hpp.
  class internals;
  explicit module_settings(internals& inside) : inside_(inside) {}
  [[nodiscard]] internals& inside() const { return inside_; }

 private:
  internals& inside_;
};

/// One HTTP request and the means to respond. Copies refer to the same request and may be used
/// from any thread; the views stay valid while a copy exists. If the last copy is destroyed without
/// a response, the client receives status 500.
class http_call {
 public:
  /// What the braces in the route's pattern matched, percent-decoded.
  [[nodiscard]] const std::string& path_parameter() const { return path_parameter_; }
  /// A decoded parameter of the query string. The body is never read as a form.
  [[nodiscard]] std::optional<std::string_view> parameter(std::string_view name) const;
  /// The name is case-insensitive.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
  [[nodiscard]] std::string_view body() const;
  /// Empty without --auth, on a route for everyone, and for a request from another node.
  [[nodiscard]] const std::string& user() const;
  /// Whether the user has this permission, such as may("@group:tenant:" + key, "query"). True
  /// without --auth and for another node. False on a route for everyone, which has no user.
  [[nodiscard]] bool may(std::string_view resource, std::string_view action) const;

  /// Only the first response counts.
  void respond(unsigned status, std::string body,
               std::string content_type = "text/plain;charset=UTF-8") const;
  /// Responds as Troupe's own routes do: with the error's HTTP status and a JSON body.
  void respond(const error& failure) const;

 private:
  friend class module_context;
  http_call(std::shared_ptr<http::exchange> exchange, std::shared_ptr<const http::parameters> query,
            std::string path_parameter, std::shared_ptr<const http::authenticator> who)
      : exchange_(std::move(exchange)),
        query_(std::move(query)),
        path_parameter_(std::move(path_parameter)),
        who_(std::move(who)) {}

  std::shared_ptr<http::exchange> exchange_;
  std::shared_ptr<const http::parameters> query_;
  std::string path_parameter_;
  std::shared_ptr<const http::authenticator> who_;
  bool has_fresh_accounts_ = false;  ///< read after the request arrived
};

/// Who may call a route when the server runs with --auth.
enum class route_access : std::uint8_t { administrators, signed_in_users, everyone };

/// What a module can register. An invalid registration makes run() fail with a message that names
/// it. Handlers may keep a reference to the context for node() and group(). Its other functions
/// throw std::logic_error once server_module::setup() has returned.
///
/// Handlers, checks and metric readers run concurrently on the server's threads and must not
/// block: call groups with a completion callback. An exception results in status 500.
class module_context {
 public:
  /// Valid until run() returns. Include node.hpp to use it, as for node().create_new_group().
  [[nodiscard]] troupe::node& node() const;
  /// A handle for proposals and queries, usable until run() returns. The group may be added later.
  [[nodiscard]] troupe::group group(const std::string& name) const;

  /// Adds the processor's group, like server::add().
  void add(std::shared_ptr<processor> p, std::optional<text_form> form = {});

  /// Serves `method` ("GET", "POST", …) at `pattern`: "/shop/orders" is that path,
  /// "/shop/orders/{id}" matches one segment and "/shop/files/{path...}" all that follows. A
  /// pattern has at most one pair of braces. Its first segment is fixed, and is none of actors,
  /// admin, console, health, kv, metrics and nacos. A GET route also serves HEAD.
  void route(std::string method, std::string pattern, std::function<void(const http_call&)> handler,
             route_access access = route_access::administrators);

  /// `check` returns why the node is not ready, or an empty string. /health/ready shows the reason
  /// without authentication.
  void readiness(std::function<std::string()> check);

  /// Adds a Prometheus metric to /metrics. Names that start with troupe_, nacos_ or process_ are
  /// reserved.
  void gauge(std::string name, std::string help, std::function<double()> read);
  void counter(std::string name, std::string help, std::function<double()> read);

  /// Lists a page in the console's navigation. `path` is a GET route of this module. A browser
  /// sends no token with a link, so the route must be open to everyone. The page's scripts can call
  /// other routes with the header `accessToken: sessionStorage.getItem("troupe.token")`.
  void console_page(std::string title, std::string path);

  /// Internal: see server/module_host.hpp.
  class internals;
  explicit module_context(internals& inside) : inside_(inside) {}
  [[nodiscard]] internals& inside() const { return inside_; }

 private:
  internals& inside_;
};

/// The hooks are called in the order of their declaration, on the thread that called run(). An
/// error or exception before the module has started ends the program. Only a module whose setup()
/// succeeded is stopped.
class server_module {
 public:
  server_module() = default;
  server_module(const server_module&) = delete;
  server_module& operator=(const server_module&) = delete;
  virtual ~server_module() = default;

  /// Appears in --help, in messages and in the console.
  [[nodiscard]] virtual std::string name() const = 0;

  /// Called before the settings are read.
  virtual void declare(module_settings& /*settings*/) {}
  /// The node is open, but HTTP is not served yet. invalid_argument results in exit code 2, any
  /// other error in exit code 3.
  virtual error setup(module_context& /*context*/) { return {}; }
  /// HTTP is served; groups may not have leaders yet. Start background work here, and do not wait
  /// for a group. An error results in exit code 3.
  virtual error start() { return {}; }
  /// A graceful shutdown begins. The node still serves requests, so a module can write its last
  /// entries here. The shutdown waits for the hook.
  virtual void drain() {}
  /// HTTP is closed, and the node stops next. Join threads here. Completion callbacks may still
  /// run afterwards, until run() returns.
  virtual void stop() {}
};

}  // namespace troupe
