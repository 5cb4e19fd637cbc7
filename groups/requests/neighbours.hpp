// neighbours: how a part of a server talks to the same part on the other nodes: it asks, and serves
// what others ask. Questions travel as requests over the links that nodes have anyway, to a group
// that cannot be: the name of a part begins with '#'. Knows nothing of what is said.
//
// From any thread; waits for nothing. A program that does not have the part answers unknown_group.
// Bounds: those of a link (actors/links/peer_link.hpp) and of a frame: 16 MiB a question or answer.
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
              clock::time_point now, std::chrono::milliseconds patience, completion done);

/// Asks a part of another node; see neighbours::ask.
void ask_part(const actors::peer_links& links, raft::node_id node, std::string_view part,
              raft::bytes question, clock::time_point now, std::chrono::milliseconds patience,
              completion done);

class neighbours {
 public:
  /// Called on a thread that serves sockets: it must not wait. `done` may be called later.
  using handler = std::function<void(raft::bytes question, completion done)>;

  neighbours(std::shared_ptr<const node_facts> facts,
             std::shared_ptr<const actors::peer_links> links)
      : facts_(std::move(facts)), links_(std::move(links)) {}

  struct other {
    raft::node_id node;
    bool is_connected = false;  ///< our connection to it stands
  };
  /// All nodes of the cluster but this one.
  [[nodiscard]] std::vector<other> others() const;

  /// `done` is called once: unreachable when the question surely was not heard.
  void ask(raft::node_id node, std::string_view part, raft::bytes question,
           std::chrono::milliseconds patience, completion done) const;

  /// From now on `answer` gets what others ask this part; null: nobody does any more.
  void serve(const std::string& part, handler answer);
  /// Somebody asks.
  void answer(const std::string& part, raft::bytes question, completion done) const;

 private:
  const std::shared_ptr<const node_facts> facts_;
  const std::shared_ptr<const actors::peer_links> links_;
  mutable std::mutex guard_;
  std::map<std::string, std::shared_ptr<const handler>> parts_;
};

}  // namespace troupe::groups
