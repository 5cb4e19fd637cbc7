// grpc_interface: the gRPC port for Nacos clients, and its handlers. Independent of individual
// requests.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "nacos/grpc/requests/nacos_clients.hpp"
#include "nacos/grpc/server.hpp"
#include "nacos/module/settings.hpp"
#include "nacos/naming/periodic.hpp"
#include "server/options.hpp"
#include "troupe/node.hpp"

namespace troupe::apps {

class grpc_interface {
 public:
  /// Observes `parts`, so create it before the processors fill them.
  grpc_interface(const std::shared_ptr<node>& on, const http::nacos_parts& parts,
                 std::shared_ptr<actors::memory_budget> client_memory,
                 const trouped_options& options, const nacos_settings& settings);

  /// Fails only if --grpc was given. Otherwise the node runs without gRPC.
  raft::expected<void, error> start();
  /// Stops accepting connections and redirects clients to other nodes: see
  /// grpc::nacos_clients::leave().
  void leave();
  /// After leave(): blocks until all clients have left, or until the deadline.
  void await_leave(std::chrono::steady_clock::time_point deadline) const;
  void stop();
  [[nodiscard]] std::shared_ptr<http::connected_clients> clients() const {
    return clients_->connected();
  }
  /// The lock processor, which reports to this interface when a waiting client's turn has come.
  [[nodiscard]] std::shared_ptr<processor> make_lock_table() const;
  /// "gRPC at 127.0.0.1:9101" or "no gRPC".
  [[nodiscard]] std::string where() const;

 private:
  const std::shared_ptr<node> on_;
  const std::string address_;  ///< empty: there is no port 1000 above the HTTP port
  const bool is_requested_;    ///< by --grpc
  const std::shared_ptr<grpc::nacos_clients> clients_;
  std::unique_ptr<grpc::server> server_;  ///< null: no port is available
  std::unique_ptr<naming::periodic> ticks_;
};

}  // namespace troupe::apps
