// context: whom this process trusts and the certificate that it shows, read from files and shared
// by all its ports. Knows nothing of sockets, nor of when files change.
//
// From any thread. A connection keeps what it began with, so reloading closes none.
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
  std::string setting;  ///< as a flag spells it: "tls-key"
  std::string message;  ///< the file, and what is wrong with it
};

class tls_context {
 public:
  /// Refuses a certificate that nodes with the same authority would refuse. Blocks on the files.
  static raft::expected<std::shared_ptr<tls_context>, tls_file_failure> load(tls_settings settings);
  /// Reads the files again: true when they have changed. After a failure the old ones stay in use.
  raft::expected<bool, tls_file_failure> reload();

  [[nodiscard]] const tls_settings& settings() const { return settings_; }
  /// Seconds since the epoch at which the certificate, or an authority above it, expires; 0 when
  /// there is no certificate.
  [[nodiscard]] std::int64_t expires_at_s() const;

 private:
  friend class tls_channel;
  class loaded;

  explicit tls_context(tls_settings settings) : settings_(std::move(settings)) {}
  [[nodiscard]] std::shared_ptr<const loaded> current() const;
  /// The caller's to free; null without memory.
  [[nodiscard]] ssl_st* new_connection() const;

  const tls_settings settings_;
  mutable std::mutex guard_;
  std::shared_ptr<const loaded> current_;
};

/// Whether there is TLS, in this mode or a stricter one.
inline bool is_at_least(const tls_ptr& tls, tls_mode mode) {
  return tls && tls->settings().mode >= mode;
}

/// What a node dials other nodes with.
inline tls_ptr for_dialing(const tls_ptr& tls) {
  return is_at_least(tls, tls_mode::dial) ? tls : nullptr;
}

}  // namespace troupe::actors
