// server_options: what can be set of the port for clients that speak gRPC. Knows nothing of who
// reads it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "actors/queue_table.hpp"
#include "actors/tls/settings.hpp"
#include "nacos/grpc/wire/h2_session.hpp"
#include "raft/types.hpp"

namespace troupe::grpc {

struct server_options {
  std::string address = "127.0.0.1";  ///< an IP address, or a name that resolves to one
  /// That of HTTP and 1000: clients know no other. 0: any free one, see server::port().
  std::uint16_t port = 9848;
  std::string setting = "--grpc";  ///< how messages call the setting that holds address and port
  raft::node_id node;              ///< stands in the ids of connections

  /// Never more than persistence/descriptor_share.hpp allows, and spare_descriptors.
  std::size_t connections_max = 20'000;
  std::size_t spare_descriptors = 0;  ///< of the shares of other ports, which never use them
  /// What the messages of all clients take together. Null: not counted.
  std::shared_ptr<actors::memory_budget> client_memory;
  h2_limits calls;
  /// Of one client: messages that arrive or are being answered, and messages that it has not read.
  std::uint64_t incoming_bytes_max = 64U << 20U;
  std::uint64_t outgoing_bytes_max = 16U << 20U;

  std::chrono::milliseconds first_bytes_timeout{10'000};
  /// After so long without a byte a client is pinged, and dropped when it says nothing for as long
  /// again.
  std::chrono::milliseconds silence_max{10'000};
  std::chrono::milliseconds leave_timeout{2'000};  ///< for a client to take the end of its stream

  /// Milliseconds since the epoch; the system clock when empty.
  std::function<std::uint64_t()> now_ms;
  actors::tls_ptr tls{};  ///< null: no TLS
  std::shared_ptr<actors::queue_table> queues = std::make_shared<actors::queue_table>();
};

}  // namespace troupe::grpc
