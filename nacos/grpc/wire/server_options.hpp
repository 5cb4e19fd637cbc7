// server_options: the settings of the gRPC port. Independent of the code that uses them.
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
  /// Clients always use the HTTP port plus 1000. 0 picks a free port; see server::port().
  std::uint16_t port = 9848;
  std::string setting = "--grpc";  ///< the name of the address setting, for error messages
  raft::node_id node;              ///< appears in connection IDs

  /// Capped at the share from persistence/descriptor_share.hpp plus spare_descriptors.
  std::size_t connections_max = 20'000;
  std::size_t spare_descriptors = 0;  ///< unused descriptors from the shares of other ports
  /// The memory budget for the messages of all clients. Null: unlimited.
  std::shared_ptr<actors::memory_budget> client_memory;
  h2_limits calls;
  /// Per client: requests being received or handled, and messages that it has not read.
  std::uint64_t incoming_bytes_max = 64U << 20U;
  std::uint64_t outgoing_bytes_max = 16U << 20U;

  std::chrono::milliseconds first_bytes_timeout{10'000};
  /// A client that is idle for this long is pinged, and disconnected after the same time again.
  std::chrono::milliseconds silence_max{10'000};
  std::chrono::milliseconds leave_timeout{2'000};  ///< for a client to read the end of its stream

  /// Milliseconds since the epoch; the system clock when empty.
  std::function<std::uint64_t()> now_ms;
  actors::tls_ptr tls{};  ///< null: no TLS
  std::shared_ptr<actors::queue_table> queues = std::make_shared<actors::queue_table>();
};

}  // namespace troupe::grpc
