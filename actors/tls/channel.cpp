#include "actors/tls/channel.hpp"

#include <openssl/err.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <utility>
#include <vector>

#include "actors/tls/handshakes.hpp"
#include "actors/tls/pem.hpp"

namespace troupe::actors {
namespace {

/// Empty if the connection has ended.
std::string remote_address_of(int descriptor) {
  boost::asio::ip::tcp::endpoint remote;
  auto size = static_cast<socklen_t>(remote.capacity());
  if (::getpeername(descriptor, remote.data(), &size) != 0 || remote.data()->sa_family == AF_UNIX) {
    return {};
  }
  return remote.address().to_string();
}

/// Positive values are OpenSSL's reason codes and our own; negative ones are certificate
/// verification errors.
class tls_category final : public boost::system::error_category {
 public:
  static constexpr int too_long = 1;
  static constexpr int not_spoken = 2;
  static constexpr int crowded = 3;
  static constexpr int chatty = 4;

  static tls_channel::failure of(int value) {
    static const tls_category category;
    return {value, category};
  }

  [[nodiscard]] const char* name() const noexcept override { return "tls"; }
  [[nodiscard]] std::string message(int value) const override { return "TLS: " + reason(value); }

 private:
  static std::string reason(int value) {
    if (value < 0) {
      return std::string("its certificate was rejected: ") + X509_verify_cert_error_string(-value);
    }
    if (value == too_long) {
      return "the handshake has more than " + std::to_string(tls_channel::handshake_bytes_max) +
             " bytes";
    }
    if (value == not_spoken) return "no handshake; it may run without TLS, be full or be stopping";
    if (value == crowded) return "too many handshakes are in progress";
    if (value == chatty) return "too many key updates or alerts";
    if (value >= SSL_AD_REASON_OFFSET && value <= SSL_AD_REASON_OFFSET + UINT8_MAX) {
      return std::string("the peer reports: ") +
             SSL_alert_desc_string_long(value - SSL_AD_REASON_OFFSET);
    }
    const char* const text = ERR_reason_error_string(ERR_PACK(ERR_LIB_SSL, 0, value));
    return text != nullptr ? text : "the peer violates the protocol";
  }
};

/// Small buffers, such as a response's head and body, share one record and one system call.
boost::asio::const_buffer next_record(std::span<const boost::asio::const_buffer> pieces,
                                      std::size_t skipped) {
  // An array would take this memory in every thread of the process.
  thread_local std::vector<char> joined(SSL3_RT_MAX_PLAIN_LENGTH);
  const auto first = pieces.front() + skipped;
  if (pieces.size() == 1 || first.size() >= joined.size()) {
    return boost::asio::buffer(first, joined.size());
  }
  auto room = boost::asio::buffer(joined) + 0;
  room += boost::asio::buffer_copy(room, first);
  for (std::size_t i = 1; i < pieces.size() && room.size() > 0; ++i) {
    room += boost::asio::buffer_copy(room, pieces[i]);
  }
  return {joined.data(), joined.size() - room.size()};
}

}  // namespace

bool is_tls_failure(const boost::system::error_code& failed) {
  return failed.category() == tls_category::of(0).category();
}

tls_channel::tls_channel(const tls_context& context, int descriptor)
    : connection_(context.new_connection()), descriptor_(descriptor) {
  // OpenSSL's socket BIO raises SIGPIPE, which would kill a program that embeds this library.
  static const BIO_METHOD* const way = [] {
    auto* const m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "troupe socket");
    if (m == nullptr) return m;
    BIO_meth_set_read(m, receive);
    BIO_meth_set_write(m, send);
    BIO_meth_set_ctrl(m, [](BIO*, int what, long, void*) { return long{what == BIO_CTRL_FLUSH}; });
    return m;
  }();
  auto* const bio = connection_ != nullptr && way != nullptr ? BIO_new(way) : nullptr;
  if (bio == nullptr) {
    final_ = boost::asio::error::no_memory;
    return;
  }
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(connection_, bio, bio);
  SSL_set_msg_callback_arg(connection_, this);
  SSL_set_msg_callback(connection_,
                       [](int, int, int kind, const void*, std::size_t, SSL*, void* self) {
                         if (kind != SSL3_RT_HANDSHAKE && kind != SSL3_RT_ALERT) return;
                         static_cast<tls_channel*>(self)->count_control_message();
                       });
}

tls_channel::tls_channel(const tls_context& context, int descriptor, tls_port port)
    : tls_channel(context, descriptor) {
  if (final_) return;
  // Never destroyed: a node may outlive the static objects of its program.
  static auto* const of_ports = new std::array<handshakes, 3>();
  counted_in_ = &of_ports->at(static_cast<std::size_t>(port));
  // Unknown peers that keep all slots busy must not lock out a member.
  const auto stall_timeout =
      port == tls_port::peers ? std::chrono::seconds{0} : handshakes::stalled_after;
  if (!counted_in_->begin(descriptor, handshakes::clock::now(), stall_timeout,
                          remote_address_of(descriptor))) {
    final_ = tls_category::of(tls_category::crowded);
    return;
  }
  handshake_bytes_left_ = handshake_bytes_max;
  SSL_set_max_cert_list(connection_, handshake_bytes_max);
  SSL_set_accept_state(connection_);
  if (port == tls_port::peers) {
    SSL_set_verify(connection_, SSL_VERIFY_PEER, nullptr);
  } else {
    SSL_set_app_data(connection_, port == tls_port::grpc ? "h2" : "http/1.1");
  }
}

tls_channel::tls_channel(const tls_context& context, int descriptor, std::string_view host)
    : tls_channel(context, descriptor) {
  if (final_) return;
  SSL_set_connect_state(connection_);
  SSL_set_verify(connection_, SSL_VERIFY_PEER, nullptr);
  SSL_set_hostflags(connection_, pem::name_rules);
  const auto name = pem::certified_form(host);
  // An empty name would disable the check.
  const bool is_checked =
      pem::is_address(name)
          ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(connection_), name.c_str()) == 1
          : !name.empty() && SSL_set1_host(connection_, name.c_str()) == 1 &&
                SSL_set_tlsext_host_name(connection_, name.c_str()) == 1;
  if (!is_checked) final_ = tls_category::of(-X509_V_ERR_HOSTNAME_MISMATCH);
}

tls_channel::~tls_channel() {
  leave_handshakes();
  SSL_free(connection_);
}

void tls_channel::leave_handshakes() {
  if (counted_in_ != nullptr) std::exchange(counted_in_, nullptr)->end(descriptor_);
}

/// OpenSSL does not return from a read for as long as such messages keep coming.
void tls_channel::count_control_message() {
  constexpr std::uint32_t per_second_max = 32;
  if (!is_established_) return;
  const auto now = std::chrono::steady_clock::now();
  if (now - counted_since_ > std::chrono::seconds{1}) {
    counted_since_ = now;
    control_messages_ = 0;
  }
  if (++control_messages_ > per_second_max) final_ = tls_category::of(tls_category::chatty);
}

int tls_channel::receive(BIO* bio, char* to, int room) {
  auto& self = *static_cast<tls_channel*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (self.final_) return -1;
  auto wanted = static_cast<std::size_t>(room);
  if (!self.is_established_) wanted = std::min(wanted, self.handshake_bytes_left_);
  if (wanted == 0) {
    self.final_ = tls_category::of(tls_category::too_long);
    return -1;
  }
  const auto size = ::recv(self.descriptor_, to, wanted, MSG_DONTWAIT);
  if (size > 0) {
    if (!self.is_established_) self.handshake_bytes_left_ -= size;
  } else if (size == 0) {
    self.final_ = boost::asio::error::eof;
  } else if (errno == EAGAIN || errno == EINTR) {
    BIO_set_retry_read(bio);
  } else {
    self.final_.assign(errno, boost::system::system_category());
  }
  return static_cast<int>(size);
}

int tls_channel::send(BIO* bio, const char* from, int size) {
  auto& self = *static_cast<tls_channel*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  const auto sent = ::send(self.descriptor_, from, size, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent >= 0) return static_cast<int>(sent);
  if (errno == EAGAIN || errno == EINTR) {
    BIO_set_retry_write(bio);
  } else {
    self.final_.assign(errno, boost::system::system_category());
  }
  return -1;
}

template <class Call>
tls_channel::failure tls_channel::attempt(direction& awaited, Call call) {
  if (final_) return final_;
  // Errors that other code left on this thread would be mistaken for this call's.
  if (ERR_peek_error() != 0) ERR_clear_error();
  const int result = call();
  if (result == 1) return {};
  const int kind = SSL_get_error(connection_, result);
  if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE) {
    awaited = kind == SSL_ERROR_WANT_READ ? direction::in : direction::out;
    return boost::asio::error::would_block;
  }
  if (kind == SSL_ERROR_ZERO_RETURN && is_established_ && !final_) {
    has_read_all_ = true;
    return boost::asio::error::eof;
  }
  final_ = reason_of(kind);
  ERR_clear_error();
  return final_;
}

tls_channel::failure tls_channel::reason_of(int kind) const {
  const auto verified = static_cast<int>(SSL_get_verify_result(connection_));
  if (verified != X509_V_OK) return tls_category::of(-verified);
  const int reason = kind == SSL_ERROR_SSL ? ERR_GET_REASON(ERR_peek_last_error()) : 0;
  const bool is_unanswered = SSL_get_state(connection_) == TLS_ST_CW_CLNT_HELLO;
  if (is_unanswered && (reason == 0 || reason == SSL_R_WRONG_VERSION_NUMBER)) {
    return tls_category::of(tls_category::not_spoken);
  }
  if (final_) return final_;  // a socket error
  return reason != 0 ? tls_category::of(reason) : boost::asio::error::eof;
}

tls_channel::failure tls_channel::shake_hands() {
  const std::lock_guard lock(guard_);
  reading_awaits_ = direction::in;
  const auto failed = attempt(reading_awaits_, [this] { return SSL_do_handshake(connection_); });
  is_established_ = !failed;
  if (is_established_) leave_handshakes();
  is_starved_ = failed.failed();
  return failed;
}

std::size_t tls_channel::read(boost::asio::mutable_buffer to, failure& failed) {
  const std::lock_guard lock(guard_);
  reading_awaits_ = direction::in;
  const auto room = to.size();
  int records_left = 32;  // each may hold one byte; then yield to other connections
  do {
    std::size_t size = 0;
    failed = attempt(reading_awaits_,
                     [&] { return SSL_read_ex(connection_, to.data(), to.size(), &size); });
    if (!failed) to += size;
  } while (!failed && to.size() > 0 && --records_left > 0 && SSL_has_pending(connection_) == 1);
  is_starved_ = failed.failed();
  if (to.size() < room) failed = {};
  return room - to.size();
}

std::size_t tls_channel::write(std::span<const boost::asio::const_buffer> from, failure& failed) {
  const std::lock_guard lock(guard_);
  writing_awaits_ = direction::out;
  failed = {};
  std::size_t taken = 0;
  for (std::size_t skipped = 0; !from.empty();) {
    if (skipped >= from.front().size()) {
      skipped -= from.front().size();
      from = from.subspan(1);
      continue;
    }
    const auto record = next_record(from, skipped);
    std::size_t size = 0;
    failed = attempt(writing_awaits_, [&] {
      return SSL_write_ex(connection_, record.data(), record.size(), &size);
    });
    is_mid_write_ = failed.failed();
    if (failed) break;
    skipped += size;
    taken += size;
  }
  if (taken > 0) failed = {};
  return taken;
}

tls_channel::direction tls_channel::awaited_for(direction wanted) const {
  const std::lock_guard lock(guard_);
  return wanted == direction::in ? reading_awaits_ : writing_awaits_;
}

bool tls_channel::has_buffered() const {
  const std::lock_guard lock(guard_);
  return final_ || has_read_all_ || (!is_starved_ && SSL_has_pending(connection_) == 1);
}

bool tls_channel::has_ended() {
  const std::lock_guard lock(guard_);
  reading_awaits_ = direction::in;
  char next = 0;
  is_starved_ = attempt(reading_awaits_, [&] { return SSL_peek(connection_, &next, 1); }).failed();
  return final_ || has_read_all_;
}

void tls_channel::end_writing() {
  const std::lock_guard lock(guard_);
  if (final_ || !is_established_ || is_mid_write_) return;
  // Does not wait for the peer: every protocol above delimits its own messages.
  if ((SSL_get_shutdown(connection_) & SSL_SENT_SHUTDOWN) == 0) SSL_shutdown(connection_);
}

void tls_channel::close() {
  end_writing();
  const std::lock_guard lock(guard_);
  leave_handshakes();
  if (!final_) final_ = boost::asio::error::operation_aborted;
}

tls_channel::failure tls_channel::final_failure() const {
  const std::lock_guard lock(guard_);
  return final_;
}

bool tls_channel::peer_has_certificate() const {
  const std::lock_guard lock(guard_);
  return is_established_ && SSL_get0_peer_certificate(connection_) != nullptr;
}

bool tls_channel::peer_is(std::string_view host) const {
  const std::lock_guard lock(guard_);
  auto* const shown = is_established_ ? SSL_get0_peer_certificate(connection_) : nullptr;
  return shown != nullptr && pem::names(*shown, host);
}

}  // namespace troupe::actors
