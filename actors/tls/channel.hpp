// channel: TLS of one connection, on a descriptor that it does not own. Never waits: it fails with
// would_block, and says what for. Knows nothing of event loops.
//
// One thread may write while another reads. Any other failure is final, but for the orderly end of
// what is read. Holds no buffers while it is idle.
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/system/error_code.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <string_view>

#include "actors/tls/context.hpp"

struct bio_st;

namespace troupe::actors {

class handshakes;

enum class tls_port : std::uint8_t {
  peers,  ///< asks for a certificate, and refuses one that does not verify; a client has none
  http,
  grpc,
};

/// Whether TLS failed, and not the network: an operator has to hear of it.
bool is_tls_failure(const boost::system::error_code& failed);

class tls_channel {
 public:
  using failure = boost::system::error_code;
  enum class direction : std::uint8_t { in, out };

  /// What a server reads until the handshake is done; beyond it the handshake fails. A browser's
  /// hello takes 2 KiB, and so does each certificate with a large RSA key.
  static constexpr std::size_t handshake_bytes_max = 16U << 10U;

  /// The server's end.
  tls_channel(const tls_context& context, int descriptor, tls_port port);
  /// The client's end: the server's certificate has to name `host`.
  tls_channel(const tls_context& context, int descriptor, std::string_view host);
  ~tls_channel();
  tls_channel(const tls_channel&) = delete;
  tls_channel& operator=(const tls_channel&) = delete;

  /// Before anything else, until it succeeds. Waits as reading does.
  [[nodiscard]] failure shake_hands();
  /// Some bytes or a failure, never both.
  std::size_t read(boost::asio::mutable_buffer to, failure& failed);
  /// The same. The next write has to begin with all that was not taken: part of it may be on its
  /// way already.
  std::size_t write(std::span<const boost::asio::const_buffer> from, failure& failed);
  /// What the descriptor has to be ready for before `wanted` can go on.
  [[nodiscard]] direction awaited_for(direction wanted) const;
  /// Whether read() may have something to say although the descriptor has nothing.
  [[nodiscard]] bool has_buffered() const;
  /// Whether the next read finds the end. May empty the descriptor.
  [[nodiscard]] bool has_ended();

  void end_writing();
  /// The descriptor is not used after this.
  void close();

  [[nodiscard]] failure final_failure() const;
  [[nodiscard]] bool peer_has_certificate() const;
  [[nodiscard]] bool peer_is(std::string_view host) const;

 private:
  tls_channel(const tls_context& context, int descriptor);
  static int receive(bio_st* bio, char* to, int room);
  static int send(bio_st* bio, const char* from, int size);
  void count_control_message();
  void leave_handshakes();
  /// `call` is one of OpenSSL's that return 1 for success.
  template <class Call>
  failure attempt(direction& awaited, Call call);
  [[nodiscard]] failure reason_of(int kind) const;

  mutable std::mutex guard_;
  ssl_st* connection_ = nullptr;
  const int descriptor_;
  std::size_t handshake_bytes_left_ = SIZE_MAX;
  handshakes* counted_in_ = nullptr;
  std::chrono::steady_clock::time_point counted_since_;
  std::uint32_t control_messages_ = 0;  ///< since then
  failure final_;
  direction reading_awaits_ = direction::in;
  direction writing_awaits_ = direction::out;
  bool is_established_ = false;
  bool has_read_all_ = false;  ///< the other side has said so, and may still read
  bool is_starved_ = false;    ///< what OpenSSL has buffered is less than a record
  bool is_mid_write_ = false;  ///< a record is not all with the kernel
};

}  // namespace troupe::actors
