// running_grpc: a gRPC server on loopback with two threads, a handler that echoes requests and
// records links and stream ends, and a socket client.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "nacos/grpc/server.hpp"
#include "tests/nacos/grpc/h2_client.hpp"

namespace troupe::test {

/// Expected events are normally immediate, but can be slow on a busy machine.
constexpr std::chrono::seconds wire_patience{30};

/// Echoes requests, except the types "Drop", "Throw" and "End". "Stand" blocks the thread.
class echoing_events final : public grpc::link_events {
 public:
  void streamed(const grpc::client_link_ptr& from, grpc::message m) override;
  void requested(const grpc::client_link_ptr& from, grpc::message m, grpc::answer done) override;
  void stream_ended(const grpc::client_link_ptr& from) override;

  /// Waits for this many stream messages and returns the link.
  grpc::client_link_ptr link(std::size_t messages = 1);
  /// Waits for this many streams to end, and returns whether no more than that have.
  bool has_ended(std::size_t streams = 1);
  /// The links own this object.
  void forget_links();

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<grpc::client_link_ptr> spoke_;
  std::size_t ended_ = 0;
};

class running_grpc {
 public:
  explicit running_grpc(grpc::server_options options = {});
  ~running_grpc();
  running_grpc(const running_grpc&) = delete;
  running_grpc& operator=(const running_grpc&) = delete;

  std::shared_ptr<echoing_events> events = std::make_shared<echoing_events>();

 private:
  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
  std::vector<std::thread> threads_;

 public:
  grpc::server server;
};

class grpc_client {
 public:
  explicit grpc_client(std::uint16_t port);

  /// Sends and receives until the condition holds; false if the server closes the connection first.
  bool until(const std::function<bool()>& holds);
  bool until_closed() {
    return !until([] { return false; });
  }
  /// Sends a request and returns its response.
  grpc::message ask(const grpc::message& m);
  h2_client::call open_stream();
  [[nodiscard]] std::uint16_t port() const { return socket_.local_endpoint().port(); }
  void close() { socket_.close(); }

  h2_client h2;

 private:
  boost::asio::io_context io_;
  boost::asio::ip::tcp::socket socket_;
};

}  // namespace troupe::test
