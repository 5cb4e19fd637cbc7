#include "nacos/grpc/wire/connection.hpp"

#include <algorithm>
#include <atomic>
#include <boost/asio/post.hpp>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "actors/contained.hpp"
#include "actors/held_thread.hpp"
#include "actors/links/memory_budget.hpp"
#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "http/wire/moving_deadline.hpp"
#include "nacos/grpc/wire/error_response.hpp"
#include "nacos/grpc/wire/h2_session.hpp"
#include "nacos/grpc/wire/message_framing.hpp"
#include "nacos/grpc/wire/outbox.hpp"
#include "persistence/descriptor_share.hpp"

namespace troupe::grpc {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr std::size_t read_bytes = 64U << 10U;
constexpr std::size_t write_bytes = 64U << 10U;
/// After this many writes the connection yields to others.
constexpr int writes_max = 16;
/// The interval between checks of per-call timeouts.
constexpr std::chrono::seconds calls_checked_after{1};

/// The default receive limit of gRPC libraries.
constexpr std::size_t answer_bytes_usual = 4U << 20U;

/// Formats an IPv4-mapped address of a dual-stack socket as IPv4.
std::string text_of(const asio::ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address.to_string();
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
}

/// Sanitizes a message type for the log: a client can send arbitrary bytes.
std::string printable(const std::string& type) {
  auto text = type.substr(0, 100);
  std::replace_if(
      text.begin(), text.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

std::shared_ptr<actors::client_slots> slots_for(const server_options& o) {
  const auto files = persistence::descriptor_share(persistence::descriptor_use::grpc_connections);
  const auto most = std::min(o.connections_max, files + o.spare_descriptors);
  return std::make_shared<actors::client_slots>(
      actors::client_slots::limits{"gRPC connections", most, actors::spare_slots_for(most, files)},
      o.client_memory);
}

}  // namespace

connection_parts::connection_parts(server_options o, std::shared_ptr<link_events> e)
    : options(std::move(o)), events(std::move(e)), slots(slots_for(options)) {}

class connection final : public client_link, public std::enable_shared_from_this<connection> {
 public:
  connection(actors::tcp_socket socket, const asio::ip::tcp::endpoint& remote,
             std::shared_ptr<connection_parts> parts)
      : parts_(std::move(parts)),
        remote_ip_(text_of(remote.address())),
        remote_port_(remote.port()),
        id_(make_id()),
        slot_(parts_->slots->open(remote_ip_)),
        incoming_(options().incoming_bytes_max, slot_->memory()),
        outgoing_(options().outgoing_bytes_max, slot_->memory()),
        session_(options().calls, incoming_),
        stream_(std::move(socket)),
        deadline_(stream_.get_executor()) {}
  ~connection() override {
    slot_->close();
    parts_->open.remove(this);
  }

  void start() {
    parts_->open.add(shared_from_this());
    slot_->give_way = [weak = weak_from_this()](actors::shortage of) {
      // Its instances would go with the connection. Its memory has limits of size and time instead.
      const auto self = of == actors::shortage::slots ? weak.lock() : nullptr;
      if (self) self->on_strand([c = self.get()] { c->give_way(); });
    };
    on_strand([this] {
      slot_->set_activity(actors::connection_activity::idle);
      expect_bytes_within(options().first_bytes_timeout);
      stream_.accept(options().tls, actors::tls_port::grpc,
                     [self = shared_from_this()](error_code failure) {
                       if (!self->is_closed_) self->guarded([&] { self->accepted(failure); });
                     });
    });
  }

  [[nodiscard]] const std::string& id() const override { return id_; }
  [[nodiscard]] const std::string& remote_ip() const override { return remote_ip_; }
  [[nodiscard]] std::uint16_t remote_port() const override { return remote_port_; }

  bool push(const message& m) override {
    if (!has_stream_) return false;
    client_claim memory(outgoing_);
    auto bytes = encode_message(m);
    if (!memory.grow_to(bytes.size())) return false;
    put({0, {std::move(bytes), std::move(memory), clock::now()}});
    return true;
  }

  void end() override {
    on_strand([this] { leave(); });
  }

  [[nodiscard]] bool take_slot(std::string_view account, std::string_view namespace_id) override {
    const std::lock_guard lock(slot_mutex_);
    const auto subject = namespace_id.empty() || namespace_id == "public"
                             ? actors::tenant_hash(remote_ip_) + 1
                             : actors::tenant_hash(namespace_id);
    slot_->set_tenant({actors::tenant_hash(account), subject});
    return slot_->take();
  }

 private:
  using clock = std::chrono::steady_clock;
  class request;

  void give_way() {
    if (!is_accepted_) return close("its address has the most connections");
    has_lost_slot_ = true;
    settle();
  }

  /// A flood of silent connections from its address then does not displace it, nor the reverse.
  void leave_the_strangers() {
    const std::lock_guard lock(slot_mutex_);
    const actors::tenant_key stranger{0, actors::tenant_hash(remote_ip_)};
    if (slot_->tenant() == stranger) slot_->set_tenant({0, stranger.subject + 1});
  }

  /// Any call may be a write, so a connection gives way only once all have their responses.
  void note_calls() {
    using enum actors::connection_activity;
    if (has_lost_slot_ && calls_ == 0 && !is_blocked_ && !goes_on_) {
      return close("its tenant has the most connections");
    }
    const auto without_calls = has_stream_ ? attached : idle;
    const auto now = calls_ > 0 ? writing : without_calls;
    if (now != slot_->activity) slot_->set_activity(now);
  }

  [[nodiscard]] const server_options& options() const { return parts_->options; }

  [[nodiscard]] std::string make_id() const {
    const auto now_ms = options().now_ms ? options().now_ms() : system_now_ms();
    return std::to_string(now_ms) + '_' + remote_ip_ + '_' + std::to_string(remote_port_) + '_' +
           std::to_string(options().node.value());
  }

  template <class Work>
  void on_strand(Work work) {
    asio::post(stream_.get_executor(), [self = shared_from_this(), work = std::move(work)] {
      if (!self->is_closed_) self->guarded(work);
    });
  }

  /// An exception closes only this connection.
  template <class Work>
  void guarded(const Work& work) {
    if (!actors::contained(remote_ip_, work)) close("internal error");
  }

  /// Wraps a continuation that keeps the connection alive and is skipped once it is closed.
  template <class Step>
  auto then(Step step) {
    return [self = shared_from_this(), step](error_code) {
      if (!self->is_closed_) self->guarded([&] { (self.get()->*step)(); });
    };
  }

  void accepted(error_code failure) {
    if (actors::is_tls_failure(failure)) return refuse(failure.message());
    if (failure) return close("closed by the client");
    if (stream_.tls() == nullptr && actors::is_at_least(options().tls, actors::tls_mode::all)) {
      return refuse("clients need TLS");
    }
    is_accepted_ = true;
    await_bytes();
  }

  void refuse(const std::string& why) {
    actors::log_warning("refused {} at the gRPC port: {}", remote_ip_, why);
    close(why);
  }

  void await_bytes() { stream_.wait_to_read(then(&connection::read)); }

  void read() {
    // An idle connection needs no buffer, and an array would take this memory in every thread.
    static thread_local std::vector<char> buffer(read_bytes);
    error_code failure;
    const auto size = stream_.read_some(asio::buffer(buffer), failure);
    if (failure && failure != asio::error::would_block) return close("closed by the client");
    const auto now = clock::now();
    if (size > 0) {
      note_activity();
      if (!is_silent_) session_.receive({buffer.data(), size}, now);
    }
    if (!keeps_time(now)) return close("timed out sending or receiving a message");
    settle();
    if (!is_closed_) await_bytes();
  }

  void note_activity() {
    has_spoken_ = true;
    is_pinged_ = false;
    if (!is_leaving_) expect_bytes_within(options().silence_max);
  }

  [[nodiscard]] bool keeps_time(clock::time_point now) {
    if (now - calls_checked_ < calls_checked_after) return true;
    calls_checked_ = now;
    return session_.keep_time(now);
  }

  void expect_bytes_within(std::chrono::milliseconds limit) {
    deadline_.expires_after(limit, [self = shared_from_this()] {
      if (!self->is_closed_) self->guarded([&self] { self->idle_timeout(); });
    });
  }

  void idle_timeout() {
    if (is_leaving_) return close("the client did not read the end of its stream");
    // The delay may have been this thread's rather than the client's.
    if (stream_.has_more()) return expect_bytes_within(options().silence_max);
    if (!has_spoken_) return close("the client sent no data");
    if (is_pinged_) return close("the client did not respond to a ping");
    is_pinged_ = true;
    session_.ping();
    expect_bytes_within(options().silence_max);
    settle();
  }

  /// Runs after every event: dispatches received messages, then writes pending output.
  void settle() {
    outbox_.take_care();
    bool is_more = true;
    while (is_more && !is_closed_) {
      is_more = hand_out();
      is_more = take_outbox() || is_more;
      write();
    }
    if (!is_closed_) note_calls();
    if (is_closed_) return;
    if (session_.is_spent() || session_.is_over()) leave();
  }

  bool hand_out() {
    auto arrived = session_.take_arrivals();
    for (auto& one : arrived) hand_out(one);
    return !arrived.empty();
  }
  void hand_out(arrival& one);
  void hand_out_request(arrival& asked);

  bool take_outbox() {
    auto items = outbox_.take();
    for (auto& item : items) {
      if (item.answers == 0) {
        session_.push(std::move(item.said));
      } else {
        --calls_;
        session_.answer(item.answers, std::move(item.said));
      }
    }
    return !items.empty();
  }

  void put(outbox::item one) {
    if (!outbox_.put(std::move(one))) return;
    asio::post(stream_.get_executor(), [self = shared_from_this()] {
      if (self->is_closed_) return self->drop_outbox();
      self->guarded([&self] { self->settle(); });
    });
  }

  void drop_outbox() {
    while (!outbox_.take().empty()) {
    }
  }

  void answer(call_id call, message m);
  void warn_about_size(const message& m, std::size_t bytes);

  void write() {
    static thread_local std::string buffer;
    for (int i = 0; i < writes_max && !is_blocked_; ++i) {
      const auto rest = std::exchange(unwritten_, {});
      buffer.assign(rest);
      if (buffer.empty()) session_.write_to(buffer, write_bytes);
      if (buffer.empty()) return all_written();
      error_code failure;
      const auto size = stream_.write_some(asio::buffer(std::as_const(buffer)), failure);
      if (failure && failure != asio::error::would_block) return close("closed by the client");
      if (size < buffer.size()) {
        unwritten_ = buffer.substr(size);
        return await_room();
      }
    }
    if (is_blocked_ || std::exchange(goes_on_, true)) return;
    on_strand([this] {
      goes_on_ = false;
      settle();
    });
  }

  void await_room() {
    is_blocked_ = true;
    stream_.wait_to_write(then(&connection::on_writable));
  }

  /// The client has read some data, which also shows that it is alive.
  void on_writable() {
    is_blocked_ = false;
    note_activity();
    settle();
  }

  void all_written() {
    if (is_leaving_ && !std::exchange(is_silent_, true)) stream_.end_writing();
  }

  /// Lets the client read the data in flight first: closing the socket would discard it.
  void leave() {
    if (!is_accepted_) return close("closed before the handshake");
    if (std::exchange(is_leaving_, true)) return;
    session_.end_stream(call_status::unavailable);
    expect_bytes_within(options().leave_timeout);
    settle();
  }

  void close(std::string_view why) {
    if (std::exchange(is_closed_, true)) return;
    actors::log_debug("gRPC client {}: connection closed: {}", id_, why);
    stream_.close();
    slot_->close();
    deadline_.cancel();
    session_.end_stream(call_status::unavailable);
    while (hand_out()) {
    }
    drop_outbox();
  }

  const std::shared_ptr<connection_parts> parts_;
  const std::string remote_ip_;
  const std::uint16_t remote_port_;
  const std::string id_;
  const std::shared_ptr<actors::client_slot> slot_;
  client_memory incoming_;
  client_memory outgoing_;
  outbox outbox_;
  std::atomic<bool> has_stream_{false};
  std::mutex slot_mutex_;  ///< calls reach take_slot() on several threads

  // On the strand.
  h2_session session_;
  actors::byte_stream stream_;
  http::moving_deadline<actors::byte_stream::executor> deadline_;
  std::string unwritten_;  ///< the rest of a partial write
  clock::time_point calls_checked_;
  std::size_t calls_ = 0;  ///< without a response
  bool has_lost_slot_ = false;
  bool is_accepted_ = false;  ///< nothing is written until it is known whether TLS is used
  bool has_spoken_ = false;
  bool is_pinged_ = false;
  bool is_blocked_ = false;  ///< until the socket is writable again
  bool goes_on_ = false;     ///< writing resumes after yielding
  bool is_leaving_ = false;
  bool is_silent_ = false;  ///< nothing more will be written
  bool is_closed_ = false;
};

/// A unary call that awaits its response.
class connection::request {
 public:
  request(std::shared_ptr<connection> from, call_id call, client_claim memory)
      : from_(std::move(from)), call_(call), memory_(std::move(memory)) {}
  ~request() {  // NOLINT(bugprone-exception-escape): only if out of memory
    if (!is_answered_) from_->answer(call_, error_response("the handler sent no response"));
  }
  request(const request&) = delete;
  request& operator=(const request&) = delete;

  void answer(message m) {
    if (!is_answered_.exchange(true)) from_->answer(call_, std::move(m));
  }

 private:
  const std::shared_ptr<connection> from_;
  const call_id call_;
  const client_claim memory_;
  std::atomic<bool> is_answered_{false};
};

void connection::hand_out(arrival& one) {
  const actors::held_thread watched([type = one.said.type] { return "gRPC " + printable(type); });
  const auto self = shared_from_this();
  actors::contained(remote_ip_, [&] {
    switch (one.what) {
      case arrival::kind::streamed:
        if (!has_stream_.exchange(true)) leave_the_strangers();
        return parts_->events->streamed(self, std::move(one.said));
      case arrival::kind::stream_ended:
        has_stream_ = false;
        return parts_->events->stream_ended(self);
      case arrival::kind::requested:
        return hand_out_request(one);
    }
  });
}

void connection::hand_out_request(arrival& asked) {
  const auto call =
      std::make_shared<request>(shared_from_this(), asked.call, std::move(asked.memory));
  ++calls_;
  if (has_lost_slot_) return call->answer(error_response("the connection is being closed"));
  if (outgoing_.is_full()) {
    return call->answer(error_response("the client has too much unread data"));
  }
  parts_->events->requested(shared_from_this(), std::move(asked.said),
                            [call](message m) { call->answer(std::move(m)); });
}

void connection::answer(call_id call, message m) {
  auto head = encode_message_head(m);
  const auto bytes = head.size() + m.body.size();
  if (bytes > answer_bytes_usual) warn_about_size(m, bytes);
  client_claim memory(outgoing_);
  // A small response may confirm a write, so it is always sent.
  if (bytes > actors::memory_budget::small_bytes_max && !memory.grow_to(bytes)) {
    head = encode_message(error_response("unread responses exceed the memory limit"));
    std::string().swap(m.body);
  }
  memory.hold(head.size() + m.body.size());
  put({call, {std::move(head), std::move(memory), clock::now(), std::move(m.body)}});
}

void connection::warn_about_size(const message& m, std::size_t bytes) {
  const auto now =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock::now().time_since_epoch());
  if (!parts_->warnings.passes(static_cast<std::uint64_t>(now.count()))) return;
  actors::log_warning(
      "{}: {} of {} MiB exceeds the {} MiB that C# and Rust clients accept by default; "
      "raise their receive limit",
      id_, printable(m.type), bytes >> 20U, answer_bytes_usual >> 20U);
}

void serve_client(actors::tcp_socket socket, const std::shared_ptr<connection_parts>& parts) {
  error_code failure;
  const auto remote = socket.remote_endpoint(failure);
  if (failure) return;
  actors::contained("a new gRPC client", [&] {
    std::make_shared<connection>(std::move(socket), remote, parts)->start();
  });
}

}  // namespace troupe::grpc
