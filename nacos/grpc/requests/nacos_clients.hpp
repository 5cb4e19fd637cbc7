// nacos_clients: answers the clients of Nacos that speak gRPC, and tells them what changes. Stands
// on the same catalogue, configurations and rules as the HTTP interface. Knows nothing of HTTP/2.
//
//   accepts  what client_link.hpp says, on threads that serve sockets
//   blocks   nothing: long answers are made, and pushes written down, on three threads of its own
//   bound    session_table, service_subscribers and config_watchers have theirs; 64 long answers
//            wait, beyond which requests are refused
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "groups/cluster_view.hpp"
#include "nacos/grpc/client_link.hpp"
#include "nacos/operations/nacos_parts.hpp"

namespace troupe::grpc {

struct nacos_options {
  raft::node_id node;  ///< stamped into what this node proposes
  /// As of http::server_options: how long a configuration waits for a leader.
  std::chrono::milliseconds agreed_wait{1'000};
  /// Since the epoch; the system clock when empty.
  std::function<std::uint64_t()> now_ms;
  /// Only rises, from any beginning; the system's when empty.
  std::function<std::uint64_t()> steady_ms;
  /// Since the epoch, as the nodes agree on it; `now_ms` when empty. Locks end by it.
  std::function<std::uint64_t()> agreed_ms;
  /// Other nodes to which clients can go, because they are heard and ready: the addresses of their
  /// HTTP. Empty: there is none.
  std::function<std::vector<std::string>()> elsewhere;
};

class nacos_clients final : public link_events {
 public:
  /// `parts` are those of the HTTP server. Watches what they hold: make it before anything changes
  /// there. `io` must outlive it and every completion that the view's groups still owe.
  nacos_clients(boost::asio::io_context& io, const std::shared_ptr<cluster_view>& view,
                const http::nacos_parts& parts, const nacos_options& options);
  ~nacos_clients() override;

  void streamed(const client_link_ptr& from, message m) override;
  void requested(const client_link_ptr& from, message m, answer done) override;
  void stream_ended(const client_link_ptr& from) override;

  /// What is due by time: to be called every 100 ms or so.
  void tick();

  /// This node stops. Clients are asked to connect to others, where there are any, and their
  /// connections are ended; what they registered is left to the other nodes. Takes as long as
  /// send_off. From any thread.
  void leave();
  /// Nobody is connected any more.
  [[nodiscard]] bool have_left() const;

  /// As the HTTP interface sees them.
  [[nodiscard]] std::shared_ptr<http::connected_clients> connected() const;

 private:
  class inside;
  std::shared_ptr<inside> inside_;
};

}  // namespace troupe::grpc
