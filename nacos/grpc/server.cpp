#include "nacos/grpc/server.hpp"

#include <boost/asio/io_context.hpp>
#include <utility>

#include "http/wire/open_port.hpp"
#include "nacos/grpc/wire/connection.hpp"

namespace troupe::grpc {

class server::core {
 public:
  core(boost::asio::io_context& io, server_options options, std::shared_ptr<link_events> events)
      : io_(io), parts_(std::make_shared<connection_parts>(std::move(options), std::move(events))) {
    parts_->options.queues->add("grpc_connections", parts_->slots->slots_max(),
                                parts_->open.length());
  }

  raft::expected<void, error> start() {
    const auto& o = parts_->options;
    auto opened = http::open_port::at(
        io_, {o.address, o.port, o.setting}, parts_->slots,
        [parts = parts_](http::tcp_socket socket) { serve_client(std::move(socket), parts); });
    if (!opened) return raft::unexpected(opened.error());
    port_ = std::move(*opened);
    return {};
  }

  void close_port() {
    if (port_) port_->close();
  }
  void stop() {
    if (port_) port_->close([parts = parts_] { parts->open.end_all(); });
  }

  [[nodiscard]] std::uint16_t port() const { return port_ ? port_->number() : 0; }
  [[nodiscard]] std::size_t connections() const { return parts_->open.size(); }

 private:
  boost::asio::io_context& io_;
  const std::shared_ptr<connection_parts> parts_;
  std::shared_ptr<http::open_port> port_;  ///< null until the server has started
};

server::server(boost::asio::io_context& io, server_options options,
               std::shared_ptr<link_events> events)
    : core_(std::make_shared<core>(io, std::move(options), std::move(events))) {}

server::~server() {
  stop();
}

raft::expected<void, error> server::start() {
  return core_->start();
}

void server::close_port() {
  core_->close_port();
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

}  // namespace troupe::grpc
