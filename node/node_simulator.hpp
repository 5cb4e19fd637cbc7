// node_simulator: what a simulation provides in place of a node's threads, sockets and log files.
// The rest of the node is assembled as usual.
#pragma once

#include <memory>

#include "actors/links/peer_dialer.hpp"
#include "actors/links/peer_listener.hpp"
#include "persistence/status.hpp"

namespace caf {
class actor_system;
class actor_system_config;
}  // namespace caf

namespace rocksdb {
class Env;
}

namespace troupe {

class node_simulator {
 public:
  node_simulator() = default;
  node_simulator(const node_simulator&) = delete;
  node_simulator& operator=(const node_simulator&) = delete;
  virtual ~node_simulator() = default;

  /// Selects a scheduler that is stepped by hand.
  virtual void configure(caf::actor_system_config& config) = 0;
  virtual void attach(caf::actor_system& system) = 0;
  /// Runs the node's actors until none has a message. The node calls it before it waits for one.
  virtual void run_actors() = 0;

  /// In place of a peer_listener.
  virtual void listen(codec::hello_reply identity,
                      std::shared_ptr<actors::peer_service> service) = 0;
  virtual void review_members() = 0;
  /// In place of a peer_dialer.
  virtual std::unique_ptr<actors::link_socket> dial(actors::dialer_options options,
                                                    actors::dialer_events events) = 0;
  virtual rocksdb::Env& log_files() = 0;
  /// In place of persistence::probe_write().
  virtual persistence::status probe_disk() { return {}; }
};

}  // namespace troupe
