// nacos_clients: handles the requests of Nacos gRPC clients and pushes changes to them. Calls the
// same operations as the HTTP interface. Independent of HTTP/2.
//
//   accepts  the events of client_link.hpp, on I/O threads
//   blocks   never: long responses and pushes are serialized on three threads of its own
//   limits   those of session_table, service_subscribers and config_watchers; beyond 64 queued
//            long responses, requests are rejected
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

namespace boost::asio {
class io_context;
}  // namespace boost::asio

namespace troupe::grpc {

struct nacos_options {
  raft::node_id node;  ///< recorded in this node's proposals
  /// How long a configuration read waits for a leader, as in http::server_options.
  std::chrono::milliseconds agreed_wait{1'000};
  /// Time since the epoch; the system clock if empty.
  std::function<std::uint64_t()> now_ms;
  /// Monotonic time with any origin; the system's steady clock if empty.
  std::function<std::uint64_t()> steady_ms;
  /// Cluster time since the epoch, used for lock expiry; `now_ms` if empty.
  std::function<std::uint64_t()> agreed_ms;
  /// The HTTP addresses of the other reachable and ready nodes, to which clients can be redirected.
  /// If empty, there are none.
  std::function<std::vector<std::string>()> elsewhere;
};

class nacos_clients final : public link_events {
 public:
  /// `parts` are shared with the HTTP server. Construct this before they first change, because it
  /// watches them. `io` must outlive this object and every pending completion of the view's groups.
  nacos_clients(boost::asio::io_context& io, const std::shared_ptr<cluster_view>& view,
                const http::nacos_parts& parts, const nacos_options& options);
  ~nacos_clients() override;

  void streamed(const client_link_ptr& from, message m) override;
  void requested(const client_link_ptr& from, message m, answer done) override;
  void stream_ended(const client_link_ptr& from) override;

  /// Runs timed work. Call about every 100 ms.
  void tick();
  /// A lock was passed to a waiting client, which is notified now rather than at the next tick.
  void locks_changed();

  /// Starts a graceful shutdown. Clients are redirected to other nodes, if there are any, and
  /// disconnected; the other nodes keep their instances. See client_redirects for the duration.
  /// Thread-safe.
  void leave();
  /// Whether all clients have disconnected.
  [[nodiscard]] bool have_left() const;

  /// The view of the clients for HTTP routes.
  [[nodiscard]] std::shared_ptr<http::connected_clients> connected() const;

 private:
  class inside;
  std::shared_ptr<inside> inside_;
};

}  // namespace troupe::grpc
