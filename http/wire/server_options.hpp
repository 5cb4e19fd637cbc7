// server_options: what can be set of the HTTP interface. Knows nothing of who reads it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/tls/settings.hpp"
#include "raft/types.hpp"

namespace troupe::actors {
class memory_budget;
}

namespace troupe::http {

/// The settings that must match on all nodes, by flag name.
struct shared_settings {
  std::map<std::string, std::string> values;
  std::map<std::string, std::string> fingerprints;  ///< of secrets
};

struct server_options {
  std::string address = "127.0.0.1";  ///< an IP address, or a name that resolves to one
  std::uint16_t port = 8848;          ///< 0: any free one, see server::port()
  std::string setting = "--http";     ///< how messages call the setting that holds address and port
  raft::node_id node;                 ///< stamped into what this node proposes
  std::string data_directory;         ///< whose disk is told about; empty: none
  /// A configuration is read as it was agreed; without a leader for so long, as it stands here.
  std::chrono::milliseconds agreed_wait{1'000};
  std::uint32_t config_history_days = 30;  ///< that old versions are kept, for whoever asks

  /// Never more than persistence/descriptor_share.hpp allows.
  std::size_t connections_max = 20'000;
  std::uint32_t header_bytes_max = 64U << 10U;
  /// A configuration of 10 MiB, each byte of which a form may write as three.
  std::uint64_t body_bytes_max = 32U << 20U;
  /// What bodies, and answers that wait to be read, take together: beyond it requests are
  /// `overloaded`. Null: not counted.
  std::shared_ptr<actors::memory_budget> client_memory;
  std::chrono::milliseconds header_timeout{10'000};
  std::chrono::milliseconds body_timeout{60'000};
  std::chrono::milliseconds idle_timeout{75'000};
  std::chrono::milliseconds write_timeout{60'000};  ///< for a client that does not read its answer

  /// Milliseconds since the epoch, stamped into what this node proposes; the system clock when
  /// empty.
  std::function<std::uint64_t()> now_ms;
  actors::tls_ptr tls{};     ///< null: no TLS
  shared_settings shared{};  ///< for GET /admin/v1/settings
};

}  // namespace troupe::http
