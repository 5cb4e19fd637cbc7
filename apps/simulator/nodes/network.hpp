// network: the connections between simulated nodes, in place of peer_dialer and peer_listener. It
// carries the real frames, in order and after a random delay, and makes the real handshake.
// Independent of what the frames mean.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "actors/links/peer_dialer.hpp"
#include "actors/links/peer_listener.hpp"
#include "apps/simulator/nodes/node_world.hpp"

namespace troupe::simulated {

class network {
 public:
  explicit network(node_world& around) : world_(around) {}

  void listen(const codec::hello_reply& identity, std::shared_ptr<actors::peer_service> service);
  /// See peer_listener::review_members().
  void review_members(node_id at);
  std::unique_ptr<actors::link_socket> dial(actors::dialer_options options,
                                            actors::dialer_events events);

  /// The node's process has ended. If `is_silent`, its peers have to find that out by timeouts.
  void stop(node_id id, bool is_silent);
  /// Breaks the connections that the world has cut, and those of paused nodes.
  void links_changed();
  [[nodiscard]] std::uint64_t digest() const { return digest_; }

 private:
  struct dialer;
  struct connection;
  class socket;
  struct listener {
    codec::hello_reply identity;
    std::shared_ptr<actors::peer_service> service;
  };
  using dialer_ptr = std::shared_ptr<dialer>;
  using connection_ptr = std::shared_ptr<connection>;

  duration latency();
  [[nodiscard]] bool is_blocked(const codec::hello& link) const;
  void connect(const dialer_ptr& from);
  void greeted(const connection_ptr& line, const codec::hello_reply& reply);
  void carry(const connection_ptr& line, bool is_reply, std::string bytes);
  void receive(const connection_ptr& line, std::string_view frames);
  void break_line(const connection_ptr& line, bool is_silent);
  void closed(const connection_ptr& line);
  void retry(const dialer_ptr& from);

  node_world& world_;
  std::map<node_id, listener> listeners_;
  std::vector<connection_ptr> lines_;  ///< whose dialers have not seen them close
  std::uint64_t digest_ = 0;
};

}  // namespace troupe::simulated
