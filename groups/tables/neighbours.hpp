// neighbours: peer RPC between a server component (a "part") and the same component on other nodes.
// Requests use the existing links, as codec::service_kind::part. A part's name starts with '#'.
// Independent of the payload.
//
// Thread-safe and non-blocking. A program without the part responds with unknown_group. Bounds:
// those of a link (actors/links/peer_link.hpp) and of a frame: 16 MiB per request or response.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/peer_links.hpp"
#include "groups/messages.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// Sends a request that the other node is to handle itself, without forwarding it.
void ask_node(const actors::peer_links& links, raft::node_id node, codec::request r,
              clock::time_point now, std::chrono::milliseconds timeout, completion done);

/// Sends a request to a part on another node; see neighbours::ask.
void ask_part(const actors::peer_links& links, raft::node_id node, std::string_view part,
              raft::bytes payload, clock::time_point now, std::chrono::milliseconds timeout,
              completion done);

class neighbours {
 public:
  /// Called on an I/O thread, so it must not block. `done` may be called later.
  using handler = std::function<void(raft::bytes payload, completion done)>;

  neighbours(std::shared_ptr<const node_facts> facts,
             std::shared_ptr<const actors::peer_links> links)
      : facts_(std::move(facts)), links_(std::move(links)) {}

  struct other {
    raft::node_id node;
    bool is_connected = false;  ///< our connection to it is up
  };
  /// All nodes of the cluster but this one.
  [[nodiscard]] std::vector<other> others() const;

  /// `done` is called once; `unreachable` means that the request was not delivered.
  void ask(raft::node_id node, std::string_view part, raft::bytes payload,
           std::chrono::milliseconds timeout, completion done) const;

  /// Registers `answer` as the handler of this part; null unregisters it.
  void serve(const std::string& part, handler answer);
  /// Unregisters all handlers. They own parts of the node, and some of those own this object.
  void stop_serving();
  /// Dispatches an incoming request.
  void answer(const std::string& part, raft::bytes payload, completion done) const;

 private:
  const std::shared_ptr<const node_facts> facts_;
  const std::shared_ptr<const actors::peer_links> links_;
  mutable std::mutex guard_;
  std::map<std::string, std::shared_ptr<const handler>> parts_;
};

}  // namespace troupe::groups
