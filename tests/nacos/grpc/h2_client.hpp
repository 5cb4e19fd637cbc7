// h2_client: the client side of a connection, without a socket. Makes both valid and invalid gRPC
// calls.
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/grpc/message.hpp"

namespace troupe::test {

constexpr std::string_view unary_path = "/Request/request";
constexpr std::string_view stream_path = "/BiRequestStream/requestBiStream";

/// The response to a call.
struct h2_reply {
  std::map<std::string, std::string> headers;  ///< including trailers
  std::string bytes;
  std::optional<std::uint32_t> closed;  ///< the HTTP/2 error code

  [[nodiscard]] std::string status() const;
  [[nodiscard]] std::vector<grpc::message> messages() const;
};

class h2_client {
 public:
  using call = std::int32_t;

  h2_client();
  ~h2_client();
  h2_client(const h2_client&) = delete;
  h2_client& operator=(const h2_client&) = delete;

  call open(std::string_view path,
            const std::vector<std::pair<std::string, std::string>>& headers = {});
  void send(call to, std::string_view bytes);
  void finish(call which);  ///< nothing more will be sent
  void reset(call which);
  void ping();
  /// Sends a complete unary call.
  call ask(const grpc::message& m);

  [[nodiscard]] const h2_reply& reply(call to) { return replies_[to]; }
  [[nodiscard]] bool received_goaway() const { return received_goaway_; }
  [[nodiscard]] int pings() const { return pings_; }

  /// The bytes to send to the server.
  std::string take_bytes();
  void put_bytes(std::string_view bytes);

 private:
  struct outbox {
    std::string bytes;
    bool is_finished = false;
  };
  struct callbacks;

  nghttp2_session* h2_ = nullptr;
  std::map<call, h2_reply> replies_;
  std::map<call, std::unique_ptr<outbox>> outboxes_;
  bool received_goaway_ = false;
  int pings_ = 0;
};

}  // namespace troupe::test
