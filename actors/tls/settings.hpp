// settings: what can be set of TLS (docs/tls.md), and the handle that options pass on. Knows
// nothing of OpenSSL.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace troupe::actors {

/// Nodes that are one step apart work together, and `accept` is one step from no TLS.
enum class tls_mode : std::uint8_t {
  accept,  ///< every port takes TLS and plain connections; other nodes are dialed without TLS
  dial,    ///< other nodes are dialed with TLS
  nodes,   ///< nodes without TLS are refused
  all,     ///< clients without TLS are refused, too
};

/// Files are PEM. A client needs no more than `authority`.
struct tls_settings {
  std::string authority{};    ///< certificates to trust; empty, for clients only: the system's
  std::string certificate{};  ///< of this node, then those of intermediate authorities
  std::string key{};          ///< without a passphrase
  tls_mode mode = tls_mode::all;
  std::string host{};       ///< that `certificate` has to name; empty: not checked
  std::string http_host{};  ///< likewise: where other nodes reach HTTP
};

class tls_context;
/// From tls_context::load() in actors/tls/context.hpp. Null: no TLS.
using tls_ptr = std::shared_ptr<const tls_context>;

}  // namespace troupe::actors
