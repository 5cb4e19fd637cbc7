// running_grpc: a port for clients that speak gRPC on loopback, with two threads, and somebody who
// answers: requests get back what they said, and links and their ends are kept for the test. And a
// client with a socket.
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

/// What is waited for comes at once; on a busy machine it takes its time.
constexpr std::chrono::seconds wire_patience{30};

/// Echoes requests, except those of type "Drop", "Throw" and "End". "Stand" keeps the thread.
class echoing_events final : public grpc::link_events {
 public:
  void streamed(const grpc::client_link_ptr& from, grpc::message m) override;
  void requested(const grpc::client_link_ptr& from, grpc::message m, grpc::answer done) override;
  void stream_ended(const grpc::client_link_ptr& from) override;

  /// The link whose stream has had so many messages. Waits for them.
  grpc::client_link_ptr link(std::size_t messages = 1);
  /// Waits for so many ends, and says whether there are no more of them.
  bool has_ended(std::size_t streams = 1);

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

  /// Speaks and listens until it holds; false when the server closed the connection before.
  bool until(const std::function<bool()>& holds);
  bool until_closed() {
    return !until([] { return false; });
  }
  /// The one message that answers it.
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
