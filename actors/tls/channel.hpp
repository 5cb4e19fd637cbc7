// channel: TLS for one connection, on a descriptor that it does not own. Never blocks: it fails
// with would_block and reports what it waits for. Independent of event loops.
//
// One thread may write while another reads. Every other failure is final, except a clean end of
// input. Holds no buffers while idle.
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
  peers,  ///< requests a certificate and rejects an invalid one; clients send none
  http,
  grpc,
};

/// Whether the error is from TLS rather than the network, and so should be logged.
bool is_tls_failure(const boost::system::error_code& failed);

class tls_channel {
 public:
  using failure = boost::system::error_code;
  enum class direction : std::uint8_t { in, out };

  /// The most that a server reads during the handshake; beyond it the handshake fails. A browser's
  /// hello takes 2 KiB, and so does each certificate with a large RSA key.
  static constexpr std::size_t handshake_bytes_max = 16U << 10U;

  /// The server's end.
  tls_channel(const tls_context& context, int descriptor, tls_port port);
  /// The client's end: the server's certificate must name `host`.
  tls_channel(const tls_context& context, int descriptor, std::string_view host);
  ~tls_channel();
  tls_channel(const tls_channel&) = delete;
  tls_channel& operator=(const tls_channel&) = delete;

  /// Call first, and repeat until it succeeds. Fails with would_block like read().
  [[nodiscard]] failure shake_hands();
  /// Some bytes or a failure, never both.
  std::size_t read(boost::asio::mutable_buffer to, failure& failed);
  /// Likewise. The next write must start with all unwritten bytes: some may already be in flight.
  std::size_t write(std::span<const boost::asio::const_buffer> from, failure& failed);
  /// What the descriptor must be ready for before `wanted` can proceed.
  [[nodiscard]] direction awaited_for(direction wanted) const;
  /// Whether read() may return something although the descriptor is empty.
  [[nodiscard]] bool has_buffered() const;
  /// Whether the next read reaches the end of the stream. May drain the descriptor.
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
  /// `call` is an OpenSSL function that returns 1 on success.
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
  bool has_read_all_ = false;  ///< the peer stopped writing, but may still read
  bool is_starved_ = false;    ///< OpenSSL has buffered less than a record
  bool is_mid_write_ = false;  ///< a record is only partly written
};

}  // namespace troupe::actors
