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
  /// Rejects a certificate that nodes with the same CA would reject. Blocks on file I/O.
  static raft::expected<std::shared_ptr<tls_context>, tls_file_failure> load(tls_settings settings);
  /// Rereads the files; true if they changed. After a failure the old ones stay in use.
  raft::expected<bool, tls_file_failure> reload();

  [[nodiscard]] const tls_settings& settings() const { return settings_; }
  /// When the certificate or a CA in its chain expires, in seconds since the epoch; 0 if there is
  /// no certificate.
  [[nodiscard]] std::int64_t expires_at_s() const;

 private:
  friend class tls_channel;
  class loaded;

  explicit tls_context(tls_settings settings) : settings_(std::move(settings)) {}
  [[nodiscard]] std::shared_ptr<const loaded> current() const;
  /// The caller frees it; null if out of memory.
  [[nodiscard]] ssl_st* new_connection() const;

  const tls_settings settings_;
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
