// grpc_interface: the port for clients of Nacos that speak gRPC, and who answers them there. Knows
// nothing of requests.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "groups/node.hpp"
#include "nacos/grpc/requests/nacos_clients.hpp"
#include "nacos/grpc/server.hpp"
#include "nacos/naming/periodic.hpp"
#include "server/options.hpp"

namespace troupe::apps {

class grpc_interface {
 public:
  /// Watches what `parts` hold: make it before processors fill them.
  grpc_interface(const std::shared_ptr<node>& on, const http::server_parts& parts,
                 std::shared_ptr<actors::memory_budget> client_memory, trouped_options options);

  /// An error only where the port was asked for: without it these clients are not served, and
  /// everything else is.
  raft::expected<void, error> start();
  /// Nobody new is let in, and clients are asked to connect to other nodes: see
  /// grpc::nacos_clients::leave().
  void leave();
  /// After leave(): blocks until all have gone, or for `patience`.
  void await_leave(std::chrono::milliseconds patience) const;
  void stop();
  [[nodiscard]] std::shared_ptr<http::connected_clients> clients() const {
    return clients_->connected();
  }
  /// "gRPC at 127.0.0.1:9101", or that there is none.
  [[nodiscard]] std::string where() const;

 private:
  const std::shared_ptr<node> on_;
  const trouped_options options_;
  const std::shared_ptr<grpc::nacos_clients> clients_;
  std::unique_ptr<grpc::server> server_;  ///< null: no port fits
  std::unique_ptr<naming::periodic> ticks_;
};

}  // namespace troupe::apps
