// peer_dialer: keeps one outgoing connection to a node alive: finds its addresses and tries them,
// each step within a limit, says hello, pings when idle, and dials again with backoff when the
// connection is gone. Knows nothing of actors, nor of what the frames carry.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "actors/links/backoff.hpp"
#include "actors/links/direct_line.hpp"
#include "actors/links/frame_connection.hpp"
#include "actors/links/name_lookup.hpp"
#include "actors/links/peer_proof.hpp"
#include "codec/address.hpp"
#include "codec/credentials.hpp"
#include "codec/hello.hpp"

namespace troupe::actors {

struct dialer_options {
  std::string host;
  std::string port;
  /// Another place where it may be: tried in turn with the first.
  std::optional<codec::host_port> or_at;
  codec::hello hello;
  codec::credentials credentials;                   ///< of a client
  std::chrono::milliseconds connect_timeout{1000};  ///< for the name, and for each address
  backoff_limits backoff;
  std::chrono::milliseconds ping_interval{1000};
  /// The other side is reported as silent when the pings of so long found no answer, and the
  /// connection closed after silence_max. Shorter than a ping's interval: it is not reported.
  std::chrono::milliseconds suspect_after{0};
  std::chrono::milliseconds silence_max{4000};
  std::shared_ptr<direct_line> line;  ///< when given: open while the connection is up
  /// One name, asked for at each dialing: a node may have moved.
  name_lookup_options names{1, 1, 1, std::chrono::milliseconds{0}, {}};
  /// Asked for each hello, as a node learns it while it runs; empty: that of `hello`.
  std::function<codec::lineage()> cluster_id{};
  std::function<codec::group_level()> level{};  ///< likewise
  tls_ptr tls{};  ///< the certificate of the other side has to name the host; null: no TLS
  /// Whether the node is known to be at `host` and `port`. While it is, `or_at` is not used: a
  /// process there is a copy of the node.
  std::function<bool()> is_address_confirmed = [] { return false; };
  std::shared_ptr<peer_guard> guard{};  ///< null for a client
};

/// Calls come from I/O threads, one after the other. `connection` counts up with each connection.
struct dialer_events {
  std::function<void(std::uint64_t connection, const codec::hello_reply& peer)> up;
  /// The other side accepted us; false: it is not who we want, and the connection is closed.
  std::function<bool(const codec::hello_reply& peer)> accept;
  /// The other side refused us.
  std::function<void(const codec::hello_reply& peer)> refused;
  std::function<void(std::uint64_t connection, const std::string& why)> down;
  std::function<void(std::uint64_t connection)> drained;
  /// Nothing was heard for `suspect_after`; once until something is.
  std::function<void()> silent;
  std::function<void(codec::frame_kind, raft::bytes)> frame;
  /// Connecting failed or the other side refused us; called for each attempt.
  std::function<void(const std::string& why)> failed;
  /// Before `failed`, where TLS or a missing proof is the reason; `why` names the address.
  std::function<void(const std::string& why)> tls_failed{};
  /// The other side responds, or no longer does. Silence is noticed late, so `since` may be past.
  std::function<void(bool is_up, std::chrono::steady_clock::time_point since)> contact{};
};

/// The socket side of a link; tests put one without sockets in the dialer's place.
class link_socket {
 public:
  link_socket() = default;
  link_socket(const link_socket&) = delete;
  link_socket& operator=(const link_socket&) = delete;
  virtual ~link_socket() = default;

  /// From any thread. Dropped unless `connection` is the one that is up.
  virtual void send(std::uint64_t connection, std::string frames) = 0;
};

class peer_dialer final : public link_socket {
 public:
  peer_dialer(boost::asio::io_context& io, dialer_options options, dialer_events events);
  /// Closes and forgets; no event follows once it returned control to the I/O thread.
  ~peer_dialer() override;

  void send(std::uint64_t connection, std::string frames) override;

 private:
  class attempt;
  std::shared_ptr<attempt> attempt_;
};

}  // namespace troupe::actors
