// settings: the TLS settings (docs/how-to/secure.md#tls), and the context handle that options
// carry. Does not depend on OpenSSL.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace troupe::actors {

/// Nodes in adjacent modes interoperate; `accept` is adjacent to no TLS.
enum class tls_mode : std::uint8_t {
  accept,  ///< every port accepts TLS and plain connections; other nodes are dialed without TLS
  dial,    ///< other nodes are dialed with TLS
  nodes,   ///< nodes without TLS are rejected
  all,     ///< clients without TLS are rejected too
};

/// Files are PEM. A client needs only `authority`.
struct tls_settings {
  std::string authority{};    ///< trusted CA certificates; empty (clients only): the system's
  std::string certificate{};  ///< this node's certificate, then any intermediate CAs
  std::string key{};          ///< without a passphrase
  tls_mode mode = tls_mode::all;
  std::string host{};       ///< `certificate` must name it; empty: not checked
  std::string http_host{};  ///< likewise, for the advertised HTTP address
};

class tls_context;
/// From tls_context::load() in actors/tls/context.hpp. Null: no TLS.
using tls_ptr = std::shared_ptr<const tls_context>;

}  // namespace troupe::actors
