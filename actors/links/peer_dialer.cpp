#include "actors/links/peer_dialer.hpp"

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <charconv>
#include <utility>

namespace troupe::actors {

using boost::asio::ip::tcp;
using strand = boost::asio::strand<boost::asio::io_context::executor_type>;
using strand_timer =
    boost::asio::basic_waitable_timer<std::chrono::steady_clock,
                                      boost::asio::wait_traits<std::chrono::steady_clock>, strand>;

namespace {

/// A node that restarts empty must hear from its cluster before it founds a new one.
constexpr std::chrono::milliseconds closed_port_pause_max{150};

std::uint16_t port_of(const std::string& digits) {
  std::uint16_t port = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), port);
  return port;
}

bool connected_to_itself(const tcp_socket& socket) {
  boost::system::error_code failed;
  const auto here = socket.local_endpoint(failed);
  return !failed && here == socket.remote_endpoint(failed) && !failed;
}

}  // namespace

// One dialer's life on its strand: locating -> connecting -> greeting -> up -> (down) -> waiting ->
// locating …
class peer_dialer::attempt : public std::enable_shared_from_this<peer_dialer::attempt> {
 public:
  attempt(boost::asio::io_context& io, dialer_options options, dialer_events events)
      : strand_(boost::asio::make_strand(io)),
        timer_(strand_),
        names_(io, std::move(options.names)),
        options_(std::move(options)),
        events_(std::move(events)),
        backoff_(options_.backoff) {}

  void start() {
    boost::asio::post(strand_, [self = shared_from_this()] { self->dial(); });
  }

  void send(std::uint64_t connection, std::string frames) {
    boost::asio::dispatch(
        strand_, [self = shared_from_this(), connection, frames = std::move(frames)]() mutable {
          if (!self->up_ || self->number_ != connection) return;
          self->connection_->send_at_once(std::move(frames));
        });
  }

  void stop() {
    names_.stop();
    boost::asio::post(strand_, [self = shared_from_this()] {
      self->stopped_ = true;
      self->events_ = {};
      self->timer_.cancel();
      boost::system::error_code ignored;
      if (self->socket_) self->socket_->close(ignored);
      if (self->connection_) self->connection_->close("stopped");
    });
  }

 private:
  void dial() {
    if (stopped_) return;
    names_.resolve(options_.host, options_.connect_timeout,
                   [self = shared_from_this()](const host_addresses& at) {
                     boost::asio::dispatch(self->strand_, [self, at] { self->located(at); });
                   });
  }

  void located(const host_addresses& at) {
    if (stopped_) return;
    if (at.found.empty()) return retry_later(at.why);
    addresses_ = at.found;
    connect(0);
  }

  /// One after the other: an address that swallows everything must not hide the next.
  void connect(std::size_t number) {
    socket_ = std::make_shared<tcp_socket>(strand_);
    timer_.expires_after(options_.connect_timeout);
    timer_.async_wait([socket = socket_](auto cancelled) {
      boost::system::error_code ignored;
      if (!cancelled) socket->close(ignored);
    });
    const tcp::endpoint to(addresses_[number], port_of(options_.port));
    socket_->async_connect(to, [self = shared_from_this(), socket = socket_, number](auto failed) {
      self->timer_.cancel();
      if (self->stopped_) return;
      if (!failed) return self->connected(*socket);
      if (number + 1 < self->addresses_.size()) return self->connect(number + 1);
      self->retry_later(self->reason_of(failed), failed == boost::asio::error::connection_refused);
    });
  }

  [[nodiscard]] std::string reason_of(const boost::system::error_code& failed) const {
    if (failed != boost::asio::error::operation_aborted) return failed.message();
    return "no connection within " + std::to_string(options_.connect_timeout.count()) + " ms";
  }

  void connected(tcp_socket& socket) {
    if (connected_to_itself(socket)) {
      // On loopback, to a port that nobody listens on but that the kernel may give away: keeping
      // it would take the port from the node that is to come back.
      boost::system::error_code ignored;
      socket.close(ignored);
      return retry_later("connection refused");
    }
    greet(std::move(socket));
  }

  void greet(tcp_socket socket) {
    // Until it has answered our hello the other side may send nothing large.
    connection_ = std::make_shared<frame_connection>(
        std::move(socket),
        frame_limits{codec::hello_body_bytes_max, options_.connect_timeout * 2, std::nullopt});
    ++number_;
    frame_connection::events on{
        [self = shared_from_this()](codec::frame_kind kind, raft::bytes body) {
          self->on_frame(kind, std::move(body));
        },
        [self = shared_from_this(), number = number_] {
          if (self->up_ && self->events_.drained) self->events_.drained(number);
        },
        [self = shared_from_this()](const std::string& why) { self->on_closed(why); },
    };
    connection_->start(std::move(on), [self = shared_from_this(), to = connection_](
                                          byte_stream& stream, byte_stream::ready done) {
      stream.connect(self->options_.tls, self->options_.host,
                     [self, to, done = std::move(done)](auto failed) {
                       if (!failed) self->say_hello(*to);
                       done(failed);
                     });
    });
  }

  void say_hello(frame_connection& to) {
    auto hello = options_.hello;
    if (options_.cluster_id) hello.lineage = options_.cluster_id();
    if (options_.level) hello.level = options_.level();
    const bool has_secret = options_.guard && !options_.guard->secrets().empty();
    if (options_.guard) hello.challenge = has_secret ? new_challenge() : std::string();
    auto body = codec::encode(hello, options_.credentials);
    to.send(codec::encode_frame(codec::frame_kind::hello, body));
    proof_ = proof_result::unsupported;
    transcript_.reset();
    if (has_secret) transcript_ = proof_transcript{std::move(body), {}};
  }

  /// First the listener's challenge, then its digests.
  void on_proof(const raft::bytes& body) {
    const auto received = codec::decode_proof(body.view());
    if (!received) return connection_->close("bad proof: " + received.error().what);
    if (!transcript_ || received->challenge.empty() == transcript_->challenge.empty()) {
      return connection_->close("unexpected proof");
    }
    if (transcript_->challenge.empty()) {
      transcript_->challenge = received->challenge;
      proof_ = proof_result::missing;
      const auto own = make_proof(*options_.guard, prover::dialer, *transcript_);
      return connection_->send(codec::encode_frame(codec::frame_kind::proof, codec::encode(own)));
    }
    if (is_valid_proof(*received, *options_.guard, prover::listener, *transcript_)) {
      proof_ = proof_result::given;
      proved_level_ = received->level;
    }
    transcript_.reset();
  }

  [[nodiscard]] bool is_trusted() const {
    return !options_.guard || options_.guard->accepts(proof_);
  }

  /// The response is only reported. As a rejection, it could fence this node or raise its level.
  void distrust(const codec::hello_reply& response) {
    const auto why = response.code == error_code::ok ? proof_advice() : response.message;
    if (response.code == error_code::refused && events_.refused) {
      codec::hello_reply plain;
      plain.code = response.code;
      plain.message = why;
      plain.cluster = response.cluster;
      events_.refused(plain);
    } else if (events_.tls_failed) {
      events_.tls_failed("cannot connect to " + codec::join_address(options_.host, options_.port) +
                         ": " + why);
    }
    connection_->close(why);
  }

  void on_frame(codec::frame_kind kind, raft::bytes body) {
    unanswered_ = 0;
    heard_at_ = std::chrono::steady_clock::now();
    if (std::exchange(suspected_, false) && up_) report_contact(true, heard_at_);
    if (up_) {
      if (!is_trusted()) return connection_->close(proof_advice());
      if (kind != codec::frame_kind::pong && events_.frame) events_.frame(kind, std::move(body));
      return;
    }
    if (kind == codec::frame_kind::proof) return on_proof(body);
    if (kind != codec::frame_kind::hello_reply) return connection_->close("no hello reply");
    const auto answer = codec::decode_hello_reply(body.view());
    if (!answer) return connection_->close("bad hello reply: " + answer.error().what);
    if (!is_trusted()) return distrust(*answer);
    if (answer->code != error_code::ok) {
      if (events_.refused) events_.refused(*answer);
      return connection_->close("rejected: " + answer->message);
    }
    if (events_.accept && !events_.accept(*answer))
      return connection_->close("unexpected node identity");
    if (proof_ == proof_result::given) options_.guard->proved(options_.hello.target, proved_level_);
    up_ = true;
    was_reached_ = true;
    backoff_.reset();
    connection_->set_limits({codec::frame_body_bytes_max, options_.silence_max, std::nullopt});
    unanswered_ = 0;
    ping_later();
    if (options_.line) options_.line->open(connection_);
    report_contact(true, heard_at_);
    if (events_.up) events_.up(number_, *answer);
  }

  void report_contact(bool is_up, std::chrono::steady_clock::time_point since) const {
    if (events_.contact) events_.contact(is_up, since);
  }

  void on_closed(const std::string& why) {
    const bool was_up = std::exchange(up_, false);
    if (options_.line) options_.line->close(connection_);
    if (!was_up && events_.tls_failed && connection_->stream().has_tls_failed()) {
      events_.tls_failed("cannot connect to " + codec::join_address(options_.host, options_.port) +
                         ": " + why);
    }
    connection_.reset();
    timer_.cancel();
    if (stopped_) return;
    const auto now = std::chrono::steady_clock::now();
    if (was_up) report_contact(false, now - heard_at_ < options_.silence_max ? now : heard_at_);
    if (was_up && events_.down) events_.down(number_, why);
    retry_later(why);
  }

  void retry_later(const std::string& why, bool is_port_closed = false) {
    if (stopped_) return;
    if (events_.failed) events_.failed(why);
    if (!std::exchange(was_reached_, false)) look_elsewhere();
    const auto pause = backoff_.next();
    const bool awaits_node = is_port_closed && !options_.hello.node.is_none();
    timer_.expires_after(awaits_node ? std::min(pause, closed_port_pause_max) : pause);
    timer_.async_wait([self = shared_from_this()](auto cancelled) {
      if (!cancelled) self->dial();
    });
  }

  void look_elsewhere() {
    if (!options_.or_at || (!is_elsewhere_ && options_.is_address_confirmed())) return;
    is_elsewhere_ = !is_elsewhere_;
    std::swap(options_.host, options_.or_at->host);
    std::swap(options_.port, options_.or_at->port);
  }

  void ping_later() {
    timer_.expires_after(options_.ping_interval);
    timer_.async_wait([self = shared_from_this()](auto cancelled) {
      if (cancelled || !self->up_) return;
      if (self->is_elsewhere_ && self->options_.is_address_confirmed()) {
        self->was_reached_ = false;
        return self->connection_->close("the node is at its configured address");
      }
      self->suspect_if_silent();
      self->connection_->send(codec::encode_frame(codec::frame_kind::ping, {}));
      ++self->unanswered_;
      self->ping_later();
    });
  }

  /// Counts what was asked, not the time: when this process stood still itself, all that the others
  /// said meanwhile has yet to be read.
  void suspect_if_silent() {
    const auto limit = options_.suspect_after / options_.ping_interval;
    if (limit == 0 || unanswered_ < limit || std::exchange(suspected_, true)) return;
    report_contact(false, heard_at_);
    if (events_.silent) events_.silent();
  }

  strand strand_;
  strand_timer timer_;  ///< of the phase: connect limit, backoff, or next ping
  name_lookup names_;
  dialer_options options_;
  dialer_events events_;
  backoff backoff_;
  std::vector<boost::asio::ip::address> addresses_;
  std::shared_ptr<tcp_socket> socket_;
  std::shared_ptr<frame_connection> connection_;
  std::uint64_t number_ = 0;
  std::optional<proof_transcript> transcript_;  ///< while a proof is expected
  proof_result proof_ = proof_result::unsupported;
  codec::group_level proved_level_ = codec::group_level::level_0;
  std::chrono::milliseconds::rep unanswered_ = 0;  ///< pings since anything was heard
  std::chrono::steady_clock::time_point heard_at_;
  bool suspected_ = false;
  bool up_ = false;
  bool was_reached_ = false;   ///< by the last dialing: the next one goes to the same place
  bool is_elsewhere_ = false;  ///< the address in use is the original `or_at`
  bool stopped_ = false;
};

peer_dialer::peer_dialer(boost::asio::io_context& io, dialer_options options, dialer_events events)
    : attempt_(std::make_shared<attempt>(io, std::move(options), std::move(events))) {
  attempt_->start();
}

peer_dialer::~peer_dialer() {
  attempt_->stop();
}

void peer_dialer::send(std::uint64_t connection, std::string frames) {
  attempt_->send(connection, std::move(frames));
}

}  // namespace troupe::actors
