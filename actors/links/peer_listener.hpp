// peer_listener: accepts connections of other nodes and of native clients on one port, checks their
// hello, and hands on what they send. Knows nothing of groups' actors; a peer_service takes it from
// here. Garbage closes the connection and changes nothing.
//
// Clients cannot keep nodes out, because a node needs none of their slots (client_slots.hpp). Nor
// can they fill the memory: what they send, and what is answered and not read, counts in a budget.
// Beyond either limit the tenant that has the most gives way, or its requests are rejected.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/links/peer_proof.hpp"
#include "actors/queue_table.hpp"
#include "actors/tls/settings.hpp"
#include "codec/credentials.hpp"
#include "codec/hello.hpp"
#include "codec/raft_codec.hpp"
#include "codec/request_codec.hpp"

namespace troupe::actors {

class memory_budget;

/// Where the replies to one connection's requests go; safe from any thread, also when the
/// connection is gone.
class reply_sink {
 public:
  reply_sink() = default;
  reply_sink(const reply_sink&) = delete;
  reply_sink& operator=(const reply_sink&) = delete;
  virtual ~reply_sink() = default;
  virtual void reply(const codec::request_reply& r) = 0;
  /// Null for a node. For a client, the name that it signed in with, which may be empty.
  [[nodiscard]] virtual const std::string* client() const { return nullptr; }
  /// Not 0, and unique among the listener's connections; see peer_service::closed().
  [[nodiscard]] virtual std::uint64_t connection() const { return 0; }
};

/// What a node does with what arrives. Called from I/O threads; must not block.
class peer_service {
 public:
  peer_service() = default;
  peer_service(const peer_service&) = delete;
  peer_service& operator=(const peer_service&) = delete;
  virtual ~peer_service() = default;
  /// Whether a node that introduces itself belongs here; else unknown_peer or wiped_node, and why.
  [[nodiscard]] virtual error welcome(const codec::hello& said) = 0;
  /// A node that introduced itself was turned away before welcome() was asked.
  virtual void refused(const codec::hello& /*said*/, const std::string& /*why*/) {}
  /// For the response to a hello; none: that of listener_options::identity.
  [[nodiscard]] virtual std::optional<codec::lineage> cluster_id() const { return std::nullopt; }
  /// A frame has arrived from a node that was welcome. False closes the connection.
  [[nodiscard]] virtual bool heard(const codec::hello& /*from*/) { return true; }
  /// Removes the messages that are not to reach messages().
  virtual void filter(const codec::hello& /*from*/,
                      std::vector<codec::group_message>& /*arrived*/) {}
  virtual void messages(std::vector<codec::group_message> arrived) = 0;
  /// What one frame brought, or a part of it. Each request is answered exactly once through `sink`.
  virtual void requests(std::vector<codec::request> arrived,
                        const std::shared_ptr<reply_sink>& sink) = 0;
  /// Called once, without locks, after the last requests() of this reply_sink::connection().
  virtual void closed(std::uint64_t /*connection*/) {}
};

/// Whether a client at this address is who it says, and may come. `done` is called once, from any
/// thread, with code ok or why not.
using client_check = std::function<void(const codec::credentials& said, const std::string& address,
                                        std::function<void(error)> done)>;

struct listener_options {
  /// Clients leave so many places to the other nodes, or a quarter: else these could not come back.
  static constexpr std::size_t members_room_max = 64;

  std::string host;
  std::uint16_t port = 0;
  codec::hello_reply identity;  ///< what we answer a hello with
  /// Asked for each hello, as it may rise while a node runs; empty: that of `identity`.
  std::function<codec::group_level()> level{};
  /// Of nodes and clients; never more than persistence/descriptor_share.hpp allows.
  std::size_t connections_max = 4096;
  /// Of clients that have sent a request.
  std::size_t clients_max = 4096;
  client_check check_client;                     ///< empty: every client may come
  std::shared_ptr<memory_budget> client_memory;  ///< null: not counted
  /// Unanswered of one connection. Beyond it, those of the group that has the most are refused.
  std::size_t requests_max = 16384;
  std::uint32_t silence_max_ms = 60'000;  ///< clients ping more often than that
  /// A node that was heard within this time runs: a connection from an earlier start is refused.
  std::uint32_t member_silence_max_ms = 1'000;
  tls_ptr tls{};  ///< null: no TLS
  /// Where a member is known; nowhere for any other node. Its certificate has to name one of them.
  std::function<std::vector<std::string>(raft::node_id)> hosts_of{};
  /// hello_reply::rescue for a node of this cluster's name that is rejected.
  std::function<std::string(const codec::hello&)> rescue_notice_for{};
  std::shared_ptr<queue_table> queues = std::make_shared<queue_table>();
  std::shared_ptr<peer_guard> guard{};  ///< null: nodes need no proof, and get none
};

class peer_listener {
 public:
  peer_listener(boost::asio::io_context& io, listener_options options,
                std::shared_ptr<peer_service> service);
  ~peer_listener();  ///< stops accepting and closes every connection
  peer_listener(const peer_listener&) = delete;
  peer_listener& operator=(const peer_listener&) = delete;

  /// Binds and listens. Empty on success, else what failed, e.g. "Address already in use".
  [[nodiscard]] std::string start();
  /// Who belongs here may have changed: a moment later, so that what is being answered still is,
  /// the connections of members that are no longer welcome are closed at their next frame. They
  /// hear why when they return.
  void review_members();
  /// The bound port; differs from options.port when that was 0.
  [[nodiscard]] std::uint16_t port() const;

 private:
  class acceptor;
  std::shared_ptr<acceptor> acceptor_;
};

}  // namespace troupe::actors
