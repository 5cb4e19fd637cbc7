#include "actors/links/peer_listener.hpp"

#include <algorithm>
#include <atomic>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <mutex>
#include <set>

#include "actors/contained.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/links/client_slots.hpp"
#include "actors/links/frame_batch.hpp"
#include "actors/links/frame_connection.hpp"
#include "actors/links/listening.hpp"
#include "actors/links/memory_budget.hpp"
#include "actors/links/pending_requests.hpp"
#include "actors/links/request_backlog.hpp"
#include "actors/logging.hpp"
#include "codec/address.hpp"
#include "codec/cluster_name.hpp"
#include "codec/group_name.hpp"
#include "codec/session_errors.hpp"
#include "persistence/descriptor_share.hpp"

namespace troupe::actors {

using boost::asio::ip::tcp;

namespace {

class session;

/// Code ok, or why this connection of a member is refused.
using admission = std::function<error(const codec::hello&, const std::shared_ptr<session>&)>;

constexpr std::string_view no_memory =
    "the memory limit for client requests and responses is reached";
constexpr std::string_view no_slot =
    "the limit of native clients is reached, and this tenant has the most connections";

codec::request_reply refusal(std::uint64_t id, error_code code, std::string why) {
  codec::request_reply refused;
  refused.id = id;
  refused.code = code;
  refused.message = std::move(why);
  return refused;
}

// One accepted connection: first a hello, then messages or requests until it closes.
class session : public reply_sink, public std::enable_shared_from_this<session> {
 public:
  session(std::uint64_t arrival, tcp_socket socket, const listener_options& options,
          std::shared_ptr<peer_service> service, admission admit, client_slots& slots)
      : number(arrival),
        connection_(std::make_shared<frame_connection>(
            std::move(socket), frame_limits{stranger_body_bytes_max, hello_timeout,
                                            std::chrono::steady_clock::now() + hello_timeout})),
        options_(options),
        service_(std::move(service)),
        admit_(std::move(admit)),
        slot_(slots.open(address())),
        pending_(options.requests_max) {}

  const std::uint64_t number;  ///< of all that were accepted

  void start(std::function<void()> gone) {
    frame_connection::events on{
        [self = shared_from_this()](codec::frame_kind kind, raft::bytes body) {
          self->on_frame(kind, std::move(body));
        },
        [self = shared_from_this()] { self->on_drained(); },
        [self = shared_from_this(), gone = std::move(gone)](const std::string& why) {
          log_debug("connection from {} closed: {}", self->connection_->remote(), why);
          if (!self->greeted_ && self->connection_->stream().has_tls_failed()) {
            self->log_refusal(why);
          }
          self->slot_->close();
          self->backlog_.clear();
          gone();
          if (self->greeted_) self->service_->closed(self->number);
        },
    };
    slot_->give_way = [weak = weak_from_this()](shortage of) {
      if (const auto self = weak.lock())
        self->connection_->post([self, of] { self->give_way(of); });
    };
    connection_->start(std::move(on), [tls = options_.tls, slot = slot_](byte_stream& stream,
                                                                         byte_stream::ready done) {
      slot->set_activity(connection_activity::idle);
      stream.accept(tls, tls_port::peers, std::move(done));
    });
  }

  void close(const std::string& why) { connection_->close(why); }

  /// Not at once, because welcoming records the peer's storage ID. That of a dead process would
  /// lock out the node that has just been added in its place.
  void review_at_next_frame() { needs_review_ = true; }

  [[nodiscard]] bool was_heard_within(std::chrono::milliseconds time) const {
    return std::chrono::steady_clock::now() - heard_at_.load() < time;
  }

  /// From within the events of the connection.
  [[nodiscard]] bool is_client() const { return greeted_ && peer_.is_none(); }
  [[nodiscard]] bool is_node() const { return greeted_ && !peer_.is_none(); }

  [[nodiscard]] const std::string* client() const override {
    return is_client() ? &user_ : nullptr;
  }

  [[nodiscard]] std::uint64_t connection() const override { return number; }

  /// Whether a client's answer of this size may wait beside the others until it is read.
  [[nodiscard]] bool has_room_for(std::size_t answer_bytes) {
    if (answer_bytes <= early_bytes) return true;
    const std::lock_guard lock(replying_);
    return answers_memory_.grow_to(sending_bytes_ + replies_.bytes() + answer_bytes);
  }

  /// Where a request was counted: nowhere, in `pending_`, or also in `writes_`.
  enum class counted : std::uint8_t { no, as_pending, as_write };

  void reply(const codec::request_reply& r) override { reply(r, counted::as_pending); }

  void reply(const codec::request_reply& r, counted how) {
    auto early =
        r.data.size() > codec::payload_bytes_max ? collect(too_large(r), how) : collect(r, how);
    if (!early.empty()) connection_->send_at_once(std::move(early), [this] { --early_sends_; });
  }

 private:
  [[nodiscard]] std::string address() const {
    const auto with_port = connection_->remote();
    return with_port.substr(0, with_port.rfind(':'));
  }

  /// A client loses its connection, but not the response to a write.
  void give_way(shortage of) {
    if (!peer_.is_none()) return;
    std::unique_lock lock(replying_);
    // Memory that is moving frees itself, and the frames behind it would get an unknown outcome.
    const bool is_stalled = std::chrono::steady_clock::now() - moved_at_ > stalled_after;
    if (of == shortage::memory && (!is_stalled || has_writes_)) return;
    is_leaving_ = true;
    if (has_writes_) return;
    lock.unlock();
    connection_->close("its tenant has the most connections or memory");
  }

  /// Frames that are to be sent now, if any.
  std::string collect(const codec::request_reply& r, counted how) {
    std::lock_guard lock(replying_);
    if (how != counted::no) pending_.remove(r.id);
    if (how == counted::as_write) {
      --writes_;
      has_queued_result_ = true;
    }
    if (replies_.bytes() > replies_bytes_max) {
      connection_->close("the peer is not reading its replies");
      return {};
    }
    codec::append_reply(r, replies_.open());
    if (!std::exchange(is_due_, true)) connection_->send_soon();
    if (replies_.bytes() < early_bytes) return {};
    if (is_sending_) {
      answers_memory_.hold(sending_bytes_ + replies_.bytes());
      return {};
    }
    is_sending_ = true;
    ++early_sends_;
    return take_replies();
  }

  /// With the guard held. Few bytes are not counted: they are gone sooner than it is done.
  std::string take_replies() {
    auto frames = replies_.take_frames();
    is_sending_result_ = std::exchange(has_queued_result_, false);
    sending_bytes_ = frames.size();
    answers_memory_.hold(sending_bytes_ < early_bytes ? 0 : sending_bytes_);
    return frames;
  }

  static codec::request_reply too_large(const codec::request_reply& r) {
    const auto why = "the response has " + std::to_string(r.data.size()) + " bytes, at most " +
                     std::to_string(codec::payload_bytes_max) + " are allowed";
    // Only the response to a command has a term.
    if (r.term.is_none()) return refusal(r.id, error_code::too_large, why);
    auto lost = refusal(r.id, error_code::outcome_unknown,
                        std::string(codec::applied_without_reply) + ", but " + why);
    lost.reason = error_reason::reply_lost;
    return lost;
  }

  static constexpr std::chrono::milliseconds hello_timeout{5000};
  static constexpr std::chrono::seconds stalled_after{1};
  static constexpr std::size_t replies_bytes_max = 32U << 20U;
  /// So much leaves before the rest is there: whoever asked then works beside us, not after us.
  static constexpr std::size_t early_bytes = 16U << 10U;

  void on_drained() {
    std::unique_lock lock(replying_);
    auto frames = take_replies();
    is_due_ = is_sending_ = !frames.empty();
    moved_at_ = std::chrono::steady_clock::now();
    if (has_writes_ && writes_ == 0 && !is_sending_result_ && early_sends_ == 0) {
      has_writes_ = false;
      slot_->set_activity(connection_activity::attached);
    }
    // Only once the client's last requests have been rejected, so that it knows their outcome.
    const bool is_done = is_leaving_ && !has_writes_ && frames.empty();
    lock.unlock();
    if (!frames.empty()) connection_->send_at_once(std::move(frames));
    if (is_done) connection_->close("its tenant has the most connections");
  }

  void on_frame(codec::frame_kind kind, const raft::bytes& body) {
    heard_at_ = std::chrono::steady_clock::now();
    if (!greeted_) return transcript_ ? on_proof(kind, body) : on_hello(kind, body);
    if (needs_review_ && needs_review_.exchange(false)) {
      auto said = hello_;
      said.level = codec::newest_group_level;  // it may have risen since the hello
      const auto refused = service_->welcome(said);
      if (refused.code != error_code::ok) return connection_->close(refused.message);
    }
    if (!peer_.is_none() && (!is_trusted() || !service_->heard(hello_))) {
      return connection_->close("this process is no longer accepted");
    }
    switch (kind) {
      case codec::frame_kind::raft_messages:
        return on_messages(body);
      case codec::frame_kind::requests:
        return on_requests(body);
      case codec::frame_kind::ping:
        return connection_->send(codec::encode_frame(codec::frame_kind::pong, {}));
      default:
        return connection_->close("unexpected frame");
    }
  }

  void on_hello(codec::frame_kind kind, const raft::bytes& body) {
    if (std::exchange(has_spoken_, true))
      return connection_->close("unexpected frame after the hello");
    if (kind != codec::frame_kind::hello) return connection_->close("no hello");
    const auto said = codec::decode_hello(body.view());
    if (!said) return connection_->close("bad hello: " + said.error().what);
    protocol_ = std::min(said->protocol, codec::protocol_version);
    if (const auto why = tls_objection_to(*said); !why.empty()) {
      return turn_away(said->node, error_code::refused, why);
    }
    if (!said->node.is_none()) return on_node_hello(*said, body);
    if (const auto mismatch = mismatch_of(*said); !mismatch.empty()) {
      return greet(*said, {error_code::invalid_argument, mismatch, {}});
    }
    if (!options_.check_client) return greet(*said, {});
    const auto by = codec::decode_credentials(body.view());
    if (!by) return connection_->close("bad hello: " + by.error().what);
    user_ = by->user;  // used only if the check succeeds
    options_.check_client(
        *by, address(), [self = shared_from_this(), said = *said](const error& refused) {
          self->connection_->post([self, said, refused] {
            const bool names_user = refused.code == error_code::ok && !refused.message.empty();
            if (names_user) self->user_ = refused.message;
            self->greet(said, names_user ? error{} : refused);
          });
        });
  }

  void on_node_hello(const codec::hello& said, const raft::bytes& body) {
    if (!said.challenge || !options_.guard) return greet_node(said);
    proof_ = proof_result::missing;
    if (said.challenge->empty()) return greet_node(said);
    hello_ = said;
    transcript_ = proof_transcript{std::string(body.view()), new_challenge()};
    send_proof({.challenge = transcript_->challenge});
  }

  /// The dialer proves first, so that a stranger gets no digest against which to guess the secret.
  void on_proof(codec::frame_kind kind, const raft::bytes& body) {
    const auto transcript = std::exchange(transcript_, std::nullopt).value_or(proof_transcript{});
    if (kind != codec::frame_kind::proof) return connection_->close("no proof");
    const auto received = codec::decode_proof(body.view());
    if (!received) return connection_->close("bad proof: " + received.error().what);
    auto& guard = *options_.guard;
    if (is_valid_proof(*received, guard, prover::dialer, transcript)) {
      proof_ = proof_result::given;
      send_proof(make_proof(guard, prover::listener, transcript));
    }
    greet_node(codec::hello(hello_));
    if (greeted_ && proof_ == proof_result::given) guard.proved(peer_, received->level);
  }

  void send_proof(const codec::proof& own) {
    connection_->send(codec::encode_frame(codec::frame_kind::proof, codec::encode(own)));
  }

  [[nodiscard]] bool is_trusted() const {
    return !options_.guard || options_.guard->accepts(proof_);
  }

  void greet_node(const codec::hello& said) {
    // Not `refused`: with TLS, a leader that gets that code transfers its leadership.
    if (!is_trusted()) return turn_away(said.node, error_code::invalid_argument, proof_advice());
    const auto mismatch = mismatch_of(said);
    if (mismatch.empty()) return greet(said, {});
    service_->refused(said, mismatch);
    greet(said, {error_code::invalid_argument, mismatch, {}});
  }

  /// Answers a hello: with `refused`, unless that has code ok and nobody else objects.
  void greet(const codec::hello& said, const error& refused) {
    auto answer = options_.identity;
    const auto level = options_.level ? options_.level() : answer.level;
    answer.level = level;
    answer.protocol = protocol_;
    answer.lineage = service_->cluster_id().value_or(answer.lineage);
    const auto objection =
        refused.code == error_code::ok ? admit_(said, shared_from_this()) : refused;
    if (said.node.is_none()) answer = without_identity();
    if (objection.code == error_code::ok) {
      answer.incarnation = options_.identity.incarnation;
      answer.level = level;
    } else if (refused.code == error_code::ok && options_.rescue_notice_for) {
      answer.rescue = options_.rescue_notice_for(said);
    }
    answer.code = objection.code;
    answer.message = objection.message;
    connection_->send(codec::encode_frame(codec::frame_kind::hello_reply, codec::encode(answer)));
    if (answer.code != error_code::ok) {
      // Clients that find the node busy may be many, and they come again.
      if (answer.code != error_code::overloaded) log_refusal(answer.message);
      return connection_->close(answer.message);
    }
    greeted_ = true;
    peer_ = said.node;
    hello_ = said;
    if (is_client()) {
      // What follows a NUL is not part of the name. Greeted clients are not a crowd of strangers.
      slot_->set_tenant(
          {tenant_hash(user_.substr(0, user_.find('\0'))), tenant_hash(address()) + 1});
    } else {
      slot_->close();
    }
    const auto memory = is_client() ? slot_->memory() : memory_source();
    const auto body_bytes_max = memory.budget == nullptr
                                    ? codec::frame_body_bytes_max
                                    : std::min<std::uint64_t>(codec::frame_body_bytes_max,
                                                              memory.budget->claim_bytes_max());
    answers_memory_ = memory_claim(memory);
    connection_->set_limits({static_cast<std::uint32_t>(body_bytes_max),
                             std::chrono::milliseconds(options_.silence_max_ms), std::nullopt,
                             memory});
  }

  /// Whoever knows birth and lineage can pass for this node where plain nodes are still accepted.
  [[nodiscard]] codec::hello_reply without_identity() const {
    codec::hello_reply answer;
    answer.cluster = options_.identity.cluster;
    answer.node = options_.identity.node;
    answer.protocol = protocol_;
    return answer;
  }

  /// It may be anybody: none of its words reach the log or an operator.
  void turn_away(raft::node_id claimed, error_code code, const std::string& why) {
    auto answer = without_identity();
    answer.code = code;
    answer.message = why;
    connection_->send(codec::encode_frame(codec::frame_kind::hello_reply, codec::encode(answer)));
    log_refusal(why);
    if (!hosts_of(claimed).empty()) {
      codec::hello member;
      member.node = claimed;
      service_->refused(member, why);
    }
    connection_->close(why);
  }

  [[nodiscard]] std::vector<std::string> hosts_of(raft::node_id node) const {
    return options_.hosts_of ? options_.hosts_of(node) : std::vector<std::string>();
  }

  void log_refusal(const std::string& why) const {
    // Without its port, which differs each time: so it is told once.
    const auto from = codec::split_address(connection_->remote());
    log_warning("rejected {}: {}", from ? from->host : connection_->remote(), why);
  }

  [[nodiscard]] std::string tls_objection_to(const codec::hello& said) const {
    const auto* const tls = connection_->stream().tls();
    if (said.node.is_none()) {
      return tls == nullptr && is_at_least(options_.tls, tls_mode::all) ? "clients must use TLS"
                                                                        : "";
    }
    if (tls == nullptr) {
      return is_at_least(options_.tls, tls_mode::nodes) ? std::string(tls_demand) : "";
    }
    if (!tls->peer_has_certificate()) return "nodes must present a certificate";
    // By the address in its hello alone, any certificate of the authority would do for any node.
    const auto known = hosts_of(said.node);
    const auto of_node = "the certificate of node " + to_string(said.node) + " does not name ";
    if (!known.empty() && std::none_of(known.begin(), known.end(),
                                       [tls](const auto& host) { return tls->peer_is(host); })) {
      return of_node + known.front() + ", that node's known host";
    }
    const auto claimed = codec::split_address(said.address);
    return claimed && tls->peer_is(claimed->host) ? "" : of_node + "the host in its hello";
  }

  [[nodiscard]] std::string mismatch_of(const codec::hello& said) const {
    const auto& us = options_.identity;
    if (said.protocol != codec::protocol_version) {
      return "protocol " + std::to_string(said.protocol) + " is not supported, only " +
             std::to_string(codec::protocol_version) + "; upgrade the older program";
    }
    const bool is_node = !said.node.is_none();
    const bool suits_client =
        said.cluster.empty() || said.cluster == codec::without_variant(us.cluster);
    if (said.cluster != us.cluster && (is_node || !suits_client)) {
      return "this is cluster '" + us.cluster + "', not '" + said.cluster + "'";
    }
    if (!said.target.is_none() && said.target != us.node) {
      return "this is node " + to_string(us.node) + ", not " + to_string(said.target);
    }
    return {};
  }

  void on_messages(const raft::bytes& body) {
    if (peer_.is_none()) return connection_->close("a client sent Raft messages");
    auto arrived = codec::decode_messages(body);
    if (!arrived) return connection_->close("bad messages: " + arrived.error().what);
    for (const auto& m : *arrived) {
      if (m.message.from != peer_ || m.message.to != options_.identity.node) {
        return connection_->close("a message's sender or recipient does not match the hello");
      }
    }
    service_->filter(hello_, *arrived);
    service_->messages(std::move(*arrived));
  }

  void on_requests(const raft::bytes& body) {
    auto arrived = codec::decode_requests(body);
    if (!arrived) return connection_->close("bad requests: " + arrived.error().what);
    const auto from_client = [this](const codec::request& r) {
      return r.kind == codec::request_kind::snapshot && peer_.is_none();
    };
    if (std::any_of(arrived->begin(), arrived->end(), from_client)) {
      return connection_->close("a client sent a snapshot chunk");
    }
    const bool has_slot = !is_client() || take_slot_for(*arrived);
    auto memory = connection_->take_memory();
    const bool has_memory = has_slot && memory.grow_to(body.size());
    const auto refused = count(*arrived, has_memory);
    if (is_client()) refuse_questions_of_nodes(*arrived);
    if (!arrived->empty()) {
      auto answers = answers_to(*arrived, std::move(memory));
      backlog_.add(std::move(*arrived), std::move(answers));
      serve_backlog();
    }
    if (refused.empty()) return;
    // After `overloaded` a client would try no other node.
    const auto code = has_slot ? error_code::overloaded : error_code::unreachable;
    const auto why = has_memory ? "more than " + std::to_string(options_.requests_max) +
                                      " pending requests on one connection"
                                : std::string(has_slot ? no_memory : no_slot);
    for (const auto id : refused) reply(refusal(id, code, why), counted::no);
  }

  void serve_backlog() {
    if (!backlog_.serve(*service_)) return;
    connection_->post([self = shared_from_this()] {
      const serves_woken actors;
      self->backlog_.next_turn();
      self->serve_backlog();
    });
  }

  /// The connection counts for the group that it has addressed last.
  [[nodiscard]] bool take_slot_for(const std::vector<codec::request>& asked) {
    if (!asked.empty() && !asked.back().group.empty()) {
      slot_->set_tenant({slot_->account, tenant_hash(asked.back().group)});
    }
    if (is_leaving_ || !slot_->take()) return false;
    const std::lock_guard lock(replying_);
    if (!is_sending_) moved_at_ = heard_at_;
    if (!has_writes_) slot_->set_activity(connection_activity::attached);
    return true;
  }

  /// Removes the requests that may not wait for an answer, and returns their IDs.
  std::vector<std::uint64_t> count(std::vector<codec::request>& asked, bool has_room) {
    std::vector<std::uint64_t> refused;
    const std::lock_guard lock(replying_);
    std::erase_if(asked, [&](const codec::request& r) {
      const bool is_taken = has_room && pending_.add(r.id, r.group);
      if (!is_taken) refused.push_back(r.id);
      return !is_taken;
    });
    return refused;
  }

  /// For a client there are groups only, as over HTTP.
  void refuse_questions_of_nodes(std::vector<codec::request>& asked) {
    std::erase_if(asked, [this](const codec::request& r) {
      if (!codec::is_for_nodes(r)) return false;
      reply(refusal(r.id, error_code::unknown_group,
                    "names that begin with '#' are reserved for nodes"));
      return true;
    });
  }

  std::shared_ptr<reply_sink> answers_to(const std::vector<codec::request>& asked,
                                         memory_claim memory);

  std::shared_ptr<frame_connection> connection_;
  const listener_options& options_;
  std::shared_ptr<peer_service> service_;
  admission admit_;
  const std::shared_ptr<client_slot> slot_;  ///< a node closes it with its hello
  bool is_leaving_ = false;                  ///< it has lost its slot
  bool has_spoken_ = false;                  ///< nothing more is decoded until it is greeted
  bool greeted_ = false;
  /// Of the reply to the hello. An earlier protocol gets a rejection in the form that it reads.
  std::uint32_t protocol_ = codec::protocol_version;
  raft::node_id peer_;
  codec::hello hello_;
  std::optional<proof_transcript> transcript_;  ///< while the dialer's proof is expected
  proof_result proof_ = proof_result::unsupported;
  std::string user_;
  std::atomic<std::chrono::steady_clock::time_point> heard_at_{};
  std::atomic<bool> needs_review_ = false;
  request_backlog backlog_;

  std::mutex replying_;
  frame_batch replies_{codec::frame_kind::replies};
  bool is_due_ = false;      ///< `drained` will be called
  bool is_sending_ = false;  ///< frames are with the connection
  pending_requests pending_;
  std::size_t writes_ = 0;           ///< of a client, without a reply
  bool has_queued_result_ = false;   ///< `replies_` has the reply to one
  bool is_sending_result_ = false;   ///< the connection has
  bool has_writes_ = false;          ///< any of these three
  std::atomic<int> early_sends_{0};  ///< frames on their way from another thread to the connection
  /// When a frame of requests last arrived while the client was reading, or replies left.
  std::chrono::steady_clock::time_point moved_at_ = std::chrono::steady_clock::now();
  std::size_t sending_bytes_ = 0;  ///< with the connection, which may not have sent them yet
  memory_claim answers_memory_;
};

// Where the answers to one frame of a client go: the frame counts until the last is there.
class client_frame_sink : public reply_sink {
 public:
  /// `reads`: the sorted IDs of the requests that change nothing.
  client_frame_sink(std::shared_ptr<session> to, memory_claim memory,
                    std::vector<std::uint64_t> reads)
      : to_(std::move(to)), memory_(std::move(memory)), reads_(std::move(reads)) {}

  void reply(const codec::request_reply& r) override {
    const bool is_read = std::ranges::binary_search(reads_, r.id);
    // Only of what changed nothing may it be said that nothing was done.
    if (is_read && !to_->has_room_for(r.data.size())) {
      return to_->reply(refusal(r.id, error_code::overloaded, std::string(no_memory)));
    }
    to_->reply(r, is_read ? session::counted::as_pending : session::counted::as_write);
  }
  [[nodiscard]] const std::string* client() const override { return to_->client(); }
  [[nodiscard]] std::uint64_t connection() const override { return to_->connection(); }

 private:
  std::shared_ptr<session> to_;
  memory_claim memory_;
  std::vector<std::uint64_t> reads_;
};

std::shared_ptr<reply_sink> session::answers_to(const std::vector<codec::request>& asked,
                                                memory_claim memory) {
  if (!is_client()) return shared_from_this();
  std::vector<std::uint64_t> reads;
  for (const auto& r : asked) {
    if (r.kind == codec::request_kind::query || r.kind == codec::request_kind::query_local) {
      reads.push_back(r.id);
    }
  }
  std::ranges::sort(reads);
  // As the sink will see them, even if the client has used an ID twice.
  const auto writes = std::ranges::count_if(
      asked, [&reads](const auto& r) { return !std::ranges::binary_search(reads, r.id); });
  if (writes > 0) {
    const std::lock_guard lock(replying_);
    writes_ += static_cast<std::size_t>(writes);
    if (!std::exchange(has_writes_, true)) slot_->set_activity(connection_activity::writing);
  }
  return std::make_shared<client_frame_sink>(shared_from_this(), std::move(memory),
                                             std::move(reads));
}

}  // namespace

class peer_listener::acceptor : public std::enable_shared_from_this<acceptor> {
 public:
  acceptor(boost::asio::io_context& io, listener_options options,
           std::shared_ptr<peer_service> service)
      : io_(io),
        options_(std::move(options)),
        connections_max_(
            std::min(options_.connections_max,
                     persistence::descriptor_share(persistence::descriptor_use::peer_connections))),
        clients_max_(std::min(
            options_.clients_max,
            connections_max_ - std::min(listener_options::members_room_max, connections_max_ / 4))),
        slots_(std::make_shared<client_slots>(
            client_slots::limits{"native clients", clients_max_, connections_max_ - clients_max_},
            options_.client_memory)),
        service_(std::move(service)) {}

  std::string start() {
    auto opened = listen_everywhere(io_.get_executor(), options_.host, options_.port);
    if (!opened) {
      const auto& [unresolved, why] = opened.error();
      if (unresolved.empty()) return why.message();
      return "'" + options_.host + "' cannot be resolved (" + unresolved + ")";
    }
    sockets_ = std::move(*opened);
    for (auto& socket : sockets_) accept_next(socket);
    return {};
  }

  [[nodiscard]] std::uint16_t port() const {
    boost::system::error_code ignored;
    return sockets_.empty() ? 0 : sockets_.front().local_endpoint(ignored).port();
  }

  void review_members() {
    auto moment = std::make_shared<boost::asio::steady_timer>(io_, review_after);
    moment->async_wait([self = shared_from_this(), moment](auto failed) {
      if (!failed) self->mark_for_review();
    });
  }

  void stop() {
    std::set<std::shared_ptr<session>> open;
    {
      std::lock_guard lock(guard_);
      stopped_ = true;
      open.swap(sessions_);
      boost::system::error_code ignored;
      for (auto& socket : sockets_) socket.close(ignored);
    }
    for (const auto& s : open) s->close("the node is stopping");
  }

 private:
  void accept_after(std::chrono::milliseconds time, tcp::acceptor& from) {
    const auto pause = std::make_shared<boost::asio::steady_timer>(io_, time);
    pause->async_wait([self = shared_from_this(), pause, &from](auto) { self->accept_next(from); });
  }

  void accept_next(tcp::acceptor& from) {
    const bool has_room = slots_->make_room();
    std::lock_guard lock(guard_);
    if (stopped_) return;
    if (!has_room) return accept_after(client_slots::pause, from);
    auto socket = std::make_shared<tcp_socket>(boost::asio::make_strand(io_));
    from.async_accept(*socket, [self = shared_from_this(), socket, &from](auto failed) {
      self->on_accept(failed, std::move(*socket), from);
    });
  }

  void on_accept(boost::system::error_code failed, tcp_socket socket, tcp::acceptor& from) {
    if (failed == boost::asio::error::operation_aborted) return;
    if (failed) {
      // Out of descriptors, most likely: spinning on it would not bring them back.
      log_warning("accepting a connection failed: {}", failed.message());
      return accept_after(std::chrono::milliseconds(100), from);
    }
    contained("a new connection", [&] { welcome(std::move(socket)); });
    accept_next(from);
  }

  void welcome(tcp_socket socket) {
    const auto fresh = std::make_shared<session>(
        ++arrivals_, std::move(socket), options_, service_,
        [self = shared_from_this()](const auto& said, const auto& from) {
          return self->admit(said, from);
        },
        *slots_);
    {
      std::lock_guard lock(guard_);
      if (stopped_) return;
      sessions_.insert(fresh);
    }
    std::weak_ptr<session> who = fresh;
    fresh->start([self = shared_from_this(), who] {
      std::lock_guard lock(self->guard_);
      const auto gone = who.lock();
      if (!gone) return;
      self->sessions_.erase(gone);
      if (gone->is_client()) --*self->clients_;
      if (gone->is_node()) --self->nodes_;
    });
  }

  /// A node that started again replaces its older connection; what is left of an earlier start of
  /// it is refused. Starts are counted in the data directory: one that is new, or was put back, has
  /// a lower count, and nobody else is connected then.
  error admit(const codec::hello& said, const std::shared_ptr<session>& from) {
    if (said.node.is_none()) {
      ++*clients_;
      return {};
    }
    if (auto stale = refuse_earlier_start(said); stale.code != error_code::ok) {
      service_->refused(said, stale.message);
      return stale;
    }
    if (auto refused = service_->welcome(said); refused.code != error_code::ok) return refused;
    std::shared_ptr<session> replaced;
    {
      std::lock_guard lock(guard_);
      auto& last = last_starts_[said.node];
      const auto running = last.connection.lock();
      const bool is_same_start = said.incarnation == last.said.incarnation &&
                                 said.birth == last.said.birth && said.address == last.said.address;
      // Nodes have their own slots, and may also use those that clients leave free.
      if (nodes_ >= listener_options::members_room_max && sessions_.size() > connections_max_) {
        return {error_code::overloaded, "too many connections of nodes are open", {}};
      }
      ++nodes_;
      if (!is_same_start) replaced = running;
      last = {from, said};
    }
    if (replaced) replaced->close("the node has restarted");
    return {};
  }

  [[nodiscard]] bool is_heard(const std::shared_ptr<session>& member) const {
    const std::chrono::milliseconds silence_max{options_.member_silence_max_ms};
    return member && member->was_heard_within(silence_max);
  }

  error refuse_earlier_start(const codec::hello& said) {
    std::lock_guard lock(guard_);
    const auto last = last_starts_.find(said.node);
    if (last == last_starts_.end()) return {};
    const auto& newest = last->second.said;
    const bool is_earlier = said.birth == newest.birth && said.address == newest.address &&
                            said.incarnation < newest.incarnation;
    if (!is_earlier || !is_heard(last->second.connection.lock())) return {};
    return {error_code::invalid_argument,
            "node " + to_string(said.node) + " has restarted since this hello was sent",
            {}};
  }

  struct last_start {
    std::weak_ptr<session> connection;
    codec::hello said;
  };

  void mark_for_review() {
    std::unique_lock lock(guard_);
    const auto members = last_starts_;
    lock.unlock();
    for (const auto& [node, last] : members) {
      if (const auto connection = last.connection.lock()) connection->review_at_next_frame();
    }
  }

  static constexpr std::chrono::seconds review_after{1};

  boost::asio::io_context& io_;
  listening_sockets sockets_;  ///< constant once accepting has begun
  const listener_options options_;
  const std::size_t connections_max_;
  const std::size_t clients_max_;
  const std::shared_ptr<client_slots> slots_;
  std::shared_ptr<peer_service> service_;
  std::atomic<std::uint64_t> arrivals_ = 0;
  std::mutex guard_;
  std::set<std::shared_ptr<session>> sessions_;
  std::size_t nodes_ = 0;  ///< connections of nodes
  const queue_length clients_ = options_.queues->add("native_clients", clients_max_);
  std::map<raft::node_id, last_start> last_starts_;  ///< of members only
  bool stopped_ = false;
};

peer_listener::peer_listener(boost::asio::io_context& io, listener_options options,
                             std::shared_ptr<peer_service> service)
    : acceptor_(std::make_shared<acceptor>(io, std::move(options), std::move(service))) {}

peer_listener::~peer_listener() {
  acceptor_->stop();
}

std::string peer_listener::start() {
  return acceptor_->start();
}

void peer_listener::review_members() {
  acceptor_->review_members();
}

std::uint16_t peer_listener::port() const {
  return acceptor_->port();
}

}  // namespace troupe::actors
