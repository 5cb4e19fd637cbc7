// server_options: the options of the HTTP server. Independent of where they come from.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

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
  std::string setting = "--http";     ///< the name of that setting, for error messages
  raft::node_id node;                 ///< recorded in this node's proposals
  std::string data_directory;         ///< its disk is reported in metrics; empty: none
  /// Configurations are read linearizably; after this long without a leader, from local state.
  std::chrono::milliseconds agreed_wait{1'000};
  std::uint32_t config_history_days = 30;  ///< reported in the server state

  /// Never more than persistence/descriptor_share.hpp allows.
  std::size_t connections_max = 20'000;
  std::uint32_t header_bytes_max = 64U << 10U;
  /// A 10 MiB configuration, each byte of which a form may encode as three.
  std::uint64_t body_bytes_max = 32U << 20U;
  /// The memory budget for bodies and unread responses; beyond it requests are `overloaded`. Null:
  /// no limit.
  std::shared_ptr<actors::memory_budget> client_memory;
  std::chrono::milliseconds header_timeout{10'000};
  std::chrono::milliseconds body_timeout{60'000};
  std::chrono::milliseconds idle_timeout{75'000};
  std::chrono::milliseconds write_timeout{60'000};  ///< for a client that does not read

  /// Milliseconds since the epoch, recorded in this node's proposals. Empty: the system clock.
  std::function<std::uint64_t()> now_ms;
  actors::tls_ptr tls{};     ///< null: no TLS
  shared_settings shared{};  ///< for GET /admin/v1/settings
  /// See context_path.hpp. Empty: the root. Without a value, routes have only their own paths.
  std::optional<std::string> context_path{};
  std::vector<std::string> origins{};  ///< see cross_origin.hpp; spelled as browsers send them
};

}  // namespace troupe::http
