#include "http/server.hpp"

#include <boost/asio/io_context.hpp>
#include <thread>
#include <utility>

#include "actors/system_clock.hpp"
#include "http/access/access_routes.hpp"
#include "http/access/guard.hpp"
#include "http/admin/backup_routes.hpp"
#include "http/admin/call_routes.hpp"
#include "http/admin/conflict_routes.hpp"
#include "http/cluster/member_routes.hpp"
#include "http/kv/store_requests.hpp"
#include "http/metrics/metrics_sources.hpp"
#include "http/routes.hpp"
#include "http/unread_input.hpp"
#include "http/unsupported_guarantees.hpp"
#include "http/wire/cross_origin.hpp"
#include "http/wire/open_port.hpp"
#include "http/wire/session.hpp"

namespace troupe::http {

namespace {

namespace asio = boost::asio;

/// Answers that take long: how many are made at a time, and how many may wait.
constexpr std::size_t long_answers_made = 2;
constexpr std::size_t long_answers_max = 64;
constexpr std::chrono::milliseconds answers_looked_for{5};

/// What every request has to pass before its handler, unless its route has a gate of its own.
void admit(const guard& door, const std::vector<extension>& extensions,
           const std::vector<std::string>& origins, const exchange_ptr& call,
           std::function<void()> pass) {
  const auto& r = call->request();
  if (allowed_origin_of(r, origins).empty()) {
    if (auto rejected = door.reject_foreign_page(r)) return call->respond(std::move(*rejected));
  }
  if (auto rejected = reject_unsupported_guarantee(r)) return call->respond(std::move(*rejected));
  if (is_administrative_change(r)) {
    // After authentication, because it reads the body.
    pass = [call, handle = std::move(pass)] {
      auto rejected = reject_unread_input(*call);
      rejected ? call->respond(std::move(*rejected)) : handle();
    };
  }
  for (const auto& e : extensions) {
    if (auto closed = e.reject ? e.reject(r) : std::nullopt) {
      return call->respond(std::move(*closed));
    }
  }
  if (!door.checks(r)) return pass();
  for (const auto& e : extensions) {
    if (const auto need = e.need_of ? e.need_of(r) : std::nullopt) {
      return door.admit(call, *need, std::move(pass));
    }
  }
  door.admit(call, need_of(r), std::move(pass));
}

}  // namespace

class server::core {
 public:
  core(asio::io_context& io, server_options options, const view_ptr& view,
       const server_parts& parts)
      : io_(io),
        view_(view),
        shared_(std::make_shared<serving>(std::move(options))),
        access_(parts.access),
        extensions_(std::make_shared<const std::vector<extension>>(parts.extensions)) {
    shared_->aside = aside_;
    aside_->show_in(*parts.queues, "http_long_answers");
    access_.who->hasher().show_in(*parts.queues);
    const auto now_ms = shared_->options.now_ms ? shared_->options.now_ms : system_now_ms;
    const auto door = std::make_shared<const guard>(access_.who, now_ms);
    shared_->routes.set_gate([door, extensions = extensions_, origins = shared_->options.origins](
                                 const exchange_ptr& call, std::function<void()> pass) {
      admit(*door, *extensions, origins, call, std::move(pass));
    });
    if (const auto& barrier = access_.who->barrier()) barrier->read_from(view);
    add_account_routes(shared_->routes, view, access_);
    add_token_routes(shared_->routes, view, access_, now_ms);
    add_key_value_routes(shared_->routes, view, *door);
    add_admin_routes(shared_->routes, view, parts.directory);
    add_call_routes(shared_->routes, view, *door, parts.forms, parts.directory);
    add_conflict_routes(shared_->routes, parts.conflicts, parts.rejections);
    add_health_routes(shared_->routes, view, extensions_);
    add_settings_routes(shared_->routes, view, access_, shared_->options, *extensions_);
    add_console_routes(shared_->routes, access_.accounts, shared_->options.data_directory);
    add_cluster_routes(shared_->routes, view, parts.cluster);
    end_restoring_ = add_backup_routes(shared_->routes, view);
    add_metrics_routes(shared_->routes, view,
                       {extensions_,
                        [serving = std::weak_ptr(shared_)] {
                          const auto s = serving.lock();
                          return s ? s->count() : 0;
                        },
                        connections_max(), parts.requests, shared_->options, parts.queues});
    for (const auto& e : *extensions_) {
      if (e.add_routes) e.add_routes(shared_->routes, *door);
    }
    shared_->routes.count_in(parts.requests);
    if (const auto& base = shared_->options.context_path) {
      std::vector<std::string> paths;
      for (auto& route : shared_->routes.patterns()) paths.push_back(std::move(route.second));
      shared_->context = context_path(*base, std::move(paths), door->is_enabled());
    }
  }

  raft::expected<void, error> start() {
    const auto& o = shared_->options;
    if (const auto hidden = shared_->context.hidden_route()) {
      const auto why = "--context-path conflicts with the route " + *hidden + "; choose another";
      return raft::unexpected(error{error_code::invalid_argument, why, {}});
    }
    auto opened = open_port::at(
        io_, {o.address, o.port, o.setting}, shared_->slots,
        [serving = shared_](tcp_socket socket) { serve(std::move(socket), serving); });
    if (!opened) return raft::unexpected(opened.error());
    port_ = std::move(*opened);
    return {};
  }

  void drain() {
    if (port_) port_->close();
    shared_->drain();
    release_key_watches(*view_);
    for (const auto& e : *extensions_) {
      if (e.drain) e.drain();
    }
  }

  void await_answers(std::chrono::milliseconds patience) const {
    const auto end = std::chrono::steady_clock::now() + patience;
    while (shared_->owes_answers() && std::chrono::steady_clock::now() < end) {
      std::this_thread::sleep_for(answers_looked_for);
    }
  }

  void stop() {
    access_.who->stop();
    if (end_restoring_) end_restoring_();
    if (port_) port_->close([serving = shared_] { serving->close_all(); });
  }

  [[nodiscard]] std::uint16_t port() const { return port_ ? port_->number() : 0; }
  [[nodiscard]] std::size_t connections() const { return shared_->count(); }
  [[nodiscard]] std::size_t connections_max() const { return shared_->slots->slots_max(); }
  [[nodiscard]] const router& routes() const { return shared_->routes; }

 private:
  asio::io_context& io_;
  view_ptr view_;
  /// No job of it holds this core, which waits for them when it ends.
  const std::shared_ptr<actors::blocking_work> aside_ =
      std::make_shared<actors::blocking_work>(long_answers_made, long_answers_max);
  std::shared_ptr<serving> shared_;
  access_services access_;
  const extensions_ptr extensions_;
  std::shared_ptr<open_port> port_;  ///< null until the server has started
  std::function<void()> end_restoring_;
};

server::server(asio::io_context& io, server_options options, std::shared_ptr<cluster_view> view,
               const server_parts& parts)
    : core_(std::make_shared<core>(io, std::move(options), view, parts)) {}

server::~server() {
  stop();
}

raft::expected<void, error> server::start() {
  return core_->start();
}

void server::drain() {
  core_->drain();
}

void server::await_answers(std::chrono::milliseconds patience) {
  core_->await_answers(patience);
}

void server::stop() {
  core_->stop();
}

std::uint16_t server::port() const {
  return core_->port();
}

std::size_t server::connections() const {
  return core_->connections();
}

std::size_t server::connections_max() const {
  return core_->connections_max();
}

std::vector<std::pair<std::string, std::string>> server::routes() const {
  return core_->routes().patterns();
}

}  // namespace troupe::http
