// context: the trusted CAs and this process's certificate, read from files and shared by all ports.
// Independent of sockets and of when the files change.
//
// Thread-safe. A connection keeps the context it started with, so reloading closes none.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "actors/tls/settings.hpp"
#include "raft/expected.hpp"

struct ssl_st;

namespace troupe::actors {

struct tls_file_failure {
  std::string setting;  ///< the flag's name: "tls-key"
  std::string message;  ///< the file, and what is wrong with it
};

class tls_context {
 public:
  // The public names; see troupe/tls.hpp.
  using settings_type = tls_settings;
  using mode_type = tls_mode;
  using failure_type = tls_file_failure;

  /// Rejects a certificate that nodes with the same CA would reject. Blocks on file I/O.
  static raft::expected<std::shared_ptr<tls_context>, tls_file_failure> load(tls_settings settings);
  /// A context for the HTTP and gRPC ports with a second certificate, which needs no clientAuth. A
  /// client that asks for a host named only by `node`'s certificate gets that one instead. Trusts
  /// `node`'s CAs and `settings.authority` (empty: the system's). One of the two certificates must
  /// name `settings.http_host`. The context must outlive the handshakes that use it.
  static raft::expected<std::shared_ptr<tls_context>, tls_file_failure> load_public(
      tls_settings settings, tls_ptr node);
  /// Rereads the files; true if they changed. After a failure the old ones stay in use.
  raft::expected<bool, tls_file_failure> reload();

  [[nodiscard]] const tls_settings& settings() const { return settings_; }
  /// When the certificate or a CA in its chain expires, in seconds since the epoch; 0 if there is
  /// no certificate.
  [[nodiscard]] std::int64_t own_expiry_s() const;
  /// Likewise, for the first to expire of the certificates that this context presents.
  [[nodiscard]] std::int64_t expires_at_s() const;

 private:
  friend class tls_channel;
  class loaded;

  tls_context(tls_settings settings, tls_ptr node)
      : settings_(std::move(settings)), node_(std::move(node)) {}
  static int choose_certificate(ssl_st* connection, int* alert, void* context);
  [[nodiscard]] std::shared_ptr<const loaded> current() const;
  /// The caller frees it; null if out of memory.
  [[nodiscard]] ssl_st* new_connection() const;

  const tls_settings settings_;
  const tls_ptr node_;  ///< only from load_public()
  mutable std::mutex guard_;
  std::shared_ptr<const loaded> current_;
};

/// Whether TLS is enabled in this mode or a stricter one.
inline bool is_at_least(const tls_ptr& tls, tls_mode mode) {
  return tls && tls->settings().mode >= mode;
}

/// The context for outgoing connections to other nodes.
inline tls_ptr for_dialing(const tls_ptr& tls) {
  return is_at_least(tls, tls_mode::dial) ? tls : nullptr;
}

}  // namespace troupe::actors
